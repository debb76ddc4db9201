package driftlock;

import java.lang.ref.Cleaner;

/**
 * What becomes of a lock whose {@link Lease} the collector has taken. If the program has had that lease, its work may
 * still run, so the lock stays held.
 */
final class Forgotten implements Runnable {
  private static final Cleaner CLEANER = Cleaner.create();

  private final Session session;
  private final String name;
  private final Cleaner.Cleanable registration;
  private volatile long lock; // 0 after its release
  private volatile boolean isUnseen;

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

  /** Call it at the release, and when the client closes: a registration keeps this package's class loader. */
  void dismiss() {
    lock = 0;
    registration.clean();
  }

  @Override
  public void run() {
    long held = lock;
    session.leases.remove(this);
    if (held == 0) {
      return;
    }
    if (isUnseen) {
      Native.decline(held);
      session.leave();
    } else if (Native.tryResume(held)) {
      Session.LOG.log(System.Logger.Level.WARNING,
          "the lock {0} was forgotten without close(); it stays held until its client is closed", name);
    } else {
      Native.release(held);
      session.leave();
    }
  }
}
