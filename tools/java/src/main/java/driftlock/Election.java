package driftlock;

import java.util.Set;

/** Leader election: the holder of a lock leads. */
final class Election {
  private static final long PAUSE_MILLIS = 250;
  // Another try would fail in the same way.
  private static final Set<String> FINAL =
      Set.of("closed", "invalid", "denied", "bad_request", "bad_version", "mode_conflict", "too_long");

  private Election() {}

  static void run(Client client, String name, LockOptions options, Leader leader) throws InterruptedException {
    for (boolean isDone = false; !isDone; ) {
      Lease lease = win(client, name, options.asCandidate());
      try {
        do {
          leader.lead(lease);
          isDone = lease.isHeld();
        } while (!isDone && lease.awaitResume());
      } catch (LockLostException lost) {
        if (!lost.concerns(lease)) {
          throw lost;
        }
      } finally {
        lease.release();
      }
    }
  }

  private static Lease win(Client client, String name, LockOptions options) throws InterruptedException {
    for (boolean isFirst = true; ; isFirst = false) {
      try {
        Lease lease = client.acquire(name, options);
        if (lease.beginWork(options.graceNanos(), true)) {
          return lease;
        }
        lease.decline();
      } catch (DriftlockException error) {
        if (FINAL.contains(error.code())) {
          throw error;
        }
        if (isFirst) {
          Session.LOG.log(System.Logger.Level.WARNING, "the election for {0} goes on after an error: {1}",
              name, error.getMessage());
        }
      }
      Thread.sleep(PAUSE_MILLIS);
    }
  }
}
