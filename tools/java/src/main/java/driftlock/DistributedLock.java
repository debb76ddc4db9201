package driftlock;

import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;

/**
 * One side of a reentrant read-write lock. A hold belongs to the thread that took it, virtual or not, through whichever
 * object of the same client and name. A writer may take the read lock too, and so downgrade. A reader cannot upgrade.
 * Every method throws {@link DriftlockException} if no node answers, or if the node refuses.
 */
public final class DistributedLock implements Lock {
  record Owner(Thread thread, String name) {}

  /** Only its thread uses it. */
  static final class Hold {
    private Lease lease;
    private long reads;
    private long writes;
  }

  private final Client client;
  private final Map<Owner, Hold> holds;
  private final String name;
  private final boolean isWriter;

  DistributedLock(Client client, Map<Owner, Hold> holds, String name, boolean isWriter) {
    Arguments.name(name);
    this.client = client;
    this.holds = holds;
    this.name = name;
    this.isWriter = isWriter;
  }

  @Override
  public void lock() {
    if (!take(Arguments.FOREVER, false)) {
      throw Client.endedWait(name);
    }
  }

  @Override
  public void lockInterruptibly() throws InterruptedException {
    if (!tryLock(Arguments.FOREVER, TimeUnit.NANOSECONDS)) {
      throw Client.endedWait(name);
    }
  }

  @Override
  public boolean tryLock() {
    return take(0, false);
  }

  @Override
  public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
    Threads.throwIfInterrupted();
    if (take(Math.max(0, unit.toNanos(time)), true)) {
      return true;
    }
    Threads.throwIfInterrupted();
    return false;
  }

  /**
   * Gives up one hold of this thread.
   *
   * @throws LockLostException if that ends the thread's hold, and the lock was lost before
   */
  @Override
  public void unlock() {
    Hold hold = ownHold();
    count(hold, -1);
    if (hold.reads + hold.writes == 0) {
      holds.remove(owner());
      hold.lease.close();
    } else if (isWriter && hold.writes == 0) {
      hold.lease.downgrade();
    }
  }

  /** Returns the lease of this thread's hold, for its token and its state. Do not close it. */
  public Lease lease() {
    return ownHold().lease;
  }

  /** Conditions are not supported. */
  @Override
  public Condition newCondition() {
    throw new UnsupportedOperationException("a distributed lock has no conditions");
  }

  private boolean take(long waitNanos, boolean isInterruptible) {
    Hold hold = holds.get(owner());
    if (hold == null) {
      LockOptions options = isWriter ? LockOptions.EXCLUSIVE : LockOptions.SHARED;
      Optional<Lease> lease = client.take(name, options, waitNanos, isInterruptible);
      if (lease.isEmpty()) {
        return false;
      }
      hold = new Hold();
      hold.lease = lease.get();
      holds.put(owner(), hold);
    } else if (!hold.lease.isHeld()) {
      throw new LockLostException(name, hold.lease.token());
    } else if (isWriter && hold.writes == 0) {
      if (waitNanos != Arguments.FOREVER) {
        return false;
      }
      throw new IllegalMonitorStateException("this thread reads " + name + ", and would wait for itself to write");
    }
    count(hold, 1);
    return true;
  }

  private void count(Hold hold, int change) {
    if (isWriter) {
      hold.writes += change;
    } else {
      hold.reads += change;
    }
  }

  private Hold ownHold() {
    Hold hold = holds.get(owner());
    if (hold == null || (isWriter ? hold.writes : hold.reads) == 0) {
      throw new IllegalMonitorStateException("this thread does not hold " + name);
    }
    return hold;
  }

  private Owner owner() {
    return new Owner(Thread.currentThread(), name);
  }
}
