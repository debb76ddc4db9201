package driftlock;

import java.lang.ref.Cleaner;

/**
 * What becomes of a lock whose {@link Lease} the program does not close: the collector takes the lease, or its client
 * closes. If the program has had that lease, its work may still run, so the lock stays held.
 */
final class Forgotten implements Runnable {
  private static final Cleaner CLEANER = Cleaner.create();

  private final Session session;
  private final String name;
  private final Cleaner.Cleanable registration;
  private volatile long lock; // 0 after its release
  private volatile boolean isUnseen;
  private volatile boolean isCollected;
  private volatile Thread taker; // null if it is not known, or if the lease is a work's
  private volatile Thread checker; // the last other thread that has checked the lock; may be null

  Forgotten(Lease lease, Session session, String name, long lock) {
    this.session = session;
    this.name = name;
    this.lock = lock;
    registration = CLEANER.register(lease, this);
    session.leases.add(this);
  }

  void setUnseen(boolean isSo) {
    if (isUnseen != isSo) {
      isUnseen = isSo;
    }
  }

  void setTaker(Thread thread) {
    taker = thread;
  }

  void noteCheck() {
    if (Thread.currentThread() != taker) {
      checker = Thread.currentThread();
    }
  }

  /** Whether another thread than the caller may be working under the lock. */
  boolean mayBeInUse() {
    return !isCollected && !isUnseen && (taker == null || isAnother(taker) || isAnother(checker));
  }

  private static boolean isAnother(Thread thread) {
    return thread != null && thread != Thread.currentThread() && thread.isAlive();
  }

  /** Call it at the release, and when the client closes: a registration keeps this package's class loader. */
  void dismiss() {
    lock = 0;
    registration.clean();
  }

  @Override
  public void run() {
    long held = lock;
    if (held == 0) {
      return;
    }
    isCollected = true;
    if (isUnseen) {
      Native.decline(held);
      session.leave(this);
    } else if (Native.tryResume(held)) {
      Session.LOG.log(System.Logger.Level.WARNING,
          "the lock {0} was forgotten without close(); it stays held until its client is closed", name);
    } else {
      Native.release(held);
      session.leave(this);
    }
  }
}
