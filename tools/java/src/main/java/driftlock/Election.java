package driftlock;

import java.util.Set;

/** Leader election: the holder of a lock leads. */
final class Election {
  private static final long PAUSE_MILLIS = 250;
  // Another try would fail in the same way.
  private static final Set<String> FINAL =
      Set.of("closed", "invalid", "denied", "bad_request", "bad_version", "mode_conflict");

  private Election() {}

  static void run(Client client, String name, LockOptions options, Leader leader) throws InterruptedException {
    for (boolean isDone = false; !isDone; ) {
      Lease lease = win(client, name, options.asCandidate());
      try {
        leader.lead(lease);
        isDone = lease.isHeld();
      } finally {
        lease.release();
      }
    }
  }

  private static Lease win(Client client, String name, LockOptions options) throws InterruptedException {
    while (true) {
      try {
        return client.acquire(name, options);
      } catch (DriftlockException error) {
        if (FINAL.contains(error.code())) {
          throw error;
        }
        Thread.sleep(PAUSE_MILLIS);
      }
    }
  }
}
