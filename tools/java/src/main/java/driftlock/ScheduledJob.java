package driftlock;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** The lock of one run of a job; see {@link ScheduledLocks}. */
final class ScheduledJob {
  private static final Duration PAUSE = Duration.ofMillis(500);
  private static final Duration KEPT_MAX = Duration.ofDays(30);

  private final Session session;
  private final Lease lease;
  private final Duration atLeast;
  private final Duration atMost;
  private final long beganNanos = System.nanoTime();
  private final AtomicBoolean isUnlocked = new AtomicBoolean();
  private final String handle;
  private final Future<?> expiry;

  private ScheduledJob(Session session, Lease lease, Duration atLeast, Duration atMost) {
    this.session = session;
    this.lease = lease;
    this.atLeast = atLeast;
    this.atMost = atMost.compareTo(atLeast) > 0 ? atMost : atLeast;
    handle = keep();
    expiry = later(restOf(atMost), lease::release);
  }

  /** Returns what unlocks, unless the job must not begin. */
  static Optional<Runnable> begin(Session session, Lease lease, Duration atLeast, Duration atMost) {
    ScheduledJob job = null;
    try {
      job = lease.beginWork(0, false) ? new ScheduledJob(session, lease, atLeast, atMost) : null;
      return job == null ? Optional.empty() : Optional.of(job::unlock);
    } finally {
      if (job == null) {
        lease.decline();
      }
    }
  }

  /** Throws if the namespace's longest hold is too short: the job would go on without its lock. */
  private String keep() {
    return lease.keep(atMost.compareTo(KEPT_MAX) > 0 ? KEPT_MAX : atMost);
  }

  /** A kept lock cannot be shortened. So the keeping ends and begins anew, while the lease holds the lock. */
  private void unlock() {
    if (isUnlocked.getAndSet(true)) {
      return;
    }
    expiry.cancel(false);
    try {
      if (!restOf(atMost).isZero()) {
        keepForLeastTime(); // throws if the lease is lost
        endKeeping();
        keepForLeastTime();
      }
      lease.release();
    } catch (DriftlockException | IllegalStateException unreachable) {
      finishLater();
    }
  }

  /** After an outage, the lock ends once its least time is over and a node answers. */
  private void finishLater() {
    if (session.isClosed() || restOf(atMost).isZero()) {
      lease.release();
      return;
    }
    later(PAUSE, () -> {
      if (!restOf(atLeast).isZero()) {
        finishLater();
        return;
      }
      try {
        lease.release();
        endKeeping();
      } catch (DriftlockException error) {
        finishLater();
      }
    });
  }

  private void keepForLeastTime() {
    Duration rest = restOf(atLeast);
    if (!rest.isZero()) {
      lease.keep(rest);
    }
  }

  private void endKeeping() {
    try {
      session.useWhileClosing(client -> Native.releaseKept(client, Arguments.text("the handle", handle)));
    } catch (DriftlockException error) {
      if (!"not_held".equals(error.code())) {
        throw error;
      }
    }
  }

  private Duration restOf(Duration time) {
    Duration rest = time.minusNanos(System.nanoTime() - beganNanos);
    return rest.isNegative() ? Duration.ZERO : rest;
  }

  private static Future<?> later(Duration delay, Runnable call) {
    return Threads.TIMER.schedule(() -> Threads.POOL.execute(call), Arguments.waitNanos(delay), TimeUnit.NANOSECONDS);
  }
}
