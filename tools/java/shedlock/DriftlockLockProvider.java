package driftlock.shedlock;

import driftlock.Client;
import driftlock.ScheduledLocks;
import java.util.Optional;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;

/** ShedLock's locks from driftlock. */
public final class DriftlockLockProvider implements LockProvider {
  private final ScheduledLocks locks;

  /** Takes its locks through that client. */
  public DriftlockLockProvider(Client client) {
    locks = new ScheduledLocks(client);
  }

  @Override
  public Optional<SimpleLock> lock(LockConfiguration job) {
    return locks.tryLock(job.getName(), job.getLockAtLeastUntil(), job.getLockAtMostUntil(), ClockProvider.now())
        .map(release -> new AbstractSimpleLock(job) {
          @Override
          protected void doUnlock() {
            release.run();
          }
        });
  }
}
