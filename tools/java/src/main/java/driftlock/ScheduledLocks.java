package driftlock;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/** Locks for scheduled jobs that are to run on one host, with the rules of ShedLock. */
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
    LockOptions options = LockOptions.EXCLUSIVE
        .holdMax(Duration.between(now, atMostUntil))
        .holdMin(atLeastUntil.isAfter(now) ? Duration.between(now, atLeastUntil) : Duration.ZERO);
    return client.tryAcquire(name, options).map(lease -> lease::release);
  }
}
