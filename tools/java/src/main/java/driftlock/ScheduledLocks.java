package driftlock;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * Locks for scheduled jobs that are to run on one host, with the rules of ShedLock. Such a job cannot be told to stop,
 * so its lock is kept until it is released or its time is over, whatever becomes of the host or the network.
 */
public final class ScheduledLocks {
  private final Client client;

  /** Takes its locks through that client. */
  public ScheduledLocks(Client client) {
    this.client = client;
  }

  /**
   * Takes the lock if it is free, and returns what releases it. That does nothing if the lock has ended by then.
   *
   * @param atLeastUntil the lock stays taken until then, even if it is released or the program dies
   * @param atMostUntil the lock ends then, even if the job still runs
   * @param now the present time by the clock of the other two
   */
  public Optional<Runnable> tryLock(String name, Instant atLeastUntil, Instant atMostUntil, Instant now) {
    if (!atMostUntil.isAfter(now)) {
      return Optional.empty(); // the job would run without a lock
    }
    return client.tryAcquire(name, LockOptions.EXCLUSIVE).flatMap(lease -> ScheduledJob.begin(
        client.session, lease, Duration.between(now, atLeastUntil), Duration.between(now, atMostUntil)));
  }
}
