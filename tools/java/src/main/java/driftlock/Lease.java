package driftlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.ref.Reference;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.LongFunction;

/**
 * A granted lock. It belongs to this object and not to a thread: any thread may use and close it. A native thread
 * renews it until then.
 */
public final class Lease implements AutoCloseable {
  // A revocation or a failover can end a hold before its lease.
  private static final long CHECK_EVERY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long RESUME_POLL_MILLIS = 2;
  // Written before a release and read after a grant, so that the one happens before the other in this JVM.
  private static final AtomicLong RELEASES = new AtomicLong();

  private final Session session;
  private final String name;
  private final Forgotten forgotten;
  // The write lock is never held during a call that blocks, so the timer may take the read lock.
  private final ReentrantReadWriteLock guard = new ReentrantReadWriteLock();
  // Read-locked by calls that block; write-locked by those that change or free the library's lock.
  private final ReentrantReadWriteLock calls = new ReentrantReadWriteLock();
  private final AtomicReference<CompletableFuture<Void>> ended = new AtomicReference<>(); // null if no timer checks
  private volatile long token;
  private volatile Thread worker; // null unless work runs under this lease
  private long lock; // 0 after its release

  private Lease(Session session, String name, long lock) {
    this.session = session;
    this.name = name;
    this.lock = lock;
    token = Native.token(lock);
    session.share();
    forgotten = new Forgotten(this, session, name, lock);
    RELEASES.get();
  }

  /** The caller has entered the session. Empty if there is no lock, or if a close may have missed it. */
  static Optional<Lease> of(Session session, String name, long lock) {
    if (lock == 0) {
      return Optional.empty();
    }
    Lease lease = new Lease(session, name, lock);
    if (session.isClosed()) {
      lease.decline();
      return Optional.empty();
    }
    return Optional.of(lease);
  }

  /** Returns the lock's name. */
  public String name() {
    return name;
  }

  /** Returns the lock's item, if it is of a pool and not released yet. Otherwise the text is empty. */
  public String item() {
    return read(held -> new String(Native.item(held), UTF_8), "");
  }

  /** Returns the fencing token, which rises with every grant. Pass it to what the lock guards. */
  public long token() {
    setUnseen(false);
    forgotten.noteCheck();
    return token;
  }

  /**
   * Returns false from a grace before a node might grant the lock to another client, and once the client closes. It
   * makes no system call.
   */
  public boolean isHeld() {
    forgotten.noteCheck();
    return mayBeginStep();
  }

  private boolean mayBeginStep() {
    return !session.isClosed() && read(Native::isHeld, false);
  }

  /** Waits while the lock is suspended. Returns true if it is held, with the same token, and false if it is lost. */
  public boolean awaitResume() throws InterruptedException {
    while (!session.isClosed() && read(Native::tryResume, false)) {
      if (isHeld()) {
        return true;
      }
      Thread.sleep(RESUME_POLL_MILLIS);
    }
    return false;
  }

  /** Returns how long {@link #isHeld} is sure to be true without another renewal. */
  public Duration remaining() {
    return Duration.ofNanos(isHeld() ? read(Native::remainingNanos, 0L) : 0);
  }

  /** Returns whether a waiter of a higher priority asks for the lock, or a node expects this program to fail soon. */
  public boolean shouldStepDown() {
    return read(Native::shouldStepDown, false);
  }

  /** Starts {@link LockOptions#holdMax} anew, without a request. Returns false if the lock is lost. */
  public boolean extend() {
    return read(Native::extend, false);
  }

  /** Returns a future that completes when {@link #isHeld} becomes false: by a loss, a suspension or the release. */
  public CompletableFuture<Void> ended() {
    if (!isHeld()) {
      return CompletableFuture.completedFuture(null);
    }
    CompletableFuture<Void> fresh = new CompletableFuture<>();
    CompletableFuture<Void> checked = ended.compareAndExchange(null, fresh);
    if (checked != null) {
      return checked.copy();
    }
    checkUntilEnd();
    return fresh.copy();
  }

  /** Keeps the lock taken for this time, whatever becomes of the program or the nodes. Returns its handle. */
  public String keep(Duration time) {
    long nanos = Arguments.nanos("the time to keep a lock", time);
    return new String(call(held -> Native.keep(held, nanos)), UTF_8);
  }

  /** Sets up to 1,024 bytes that queries and watchers get, for as long as this hold lasts. */
  public void setValue(byte[] value) {
    byte[] copy = value.clone();
    call(held -> {
      Native.setValue(held, copy);
      return null;
    });
  }

  /**
   * Makes a shared lock exclusive, with a new token. Returns false if other holders remain after that time; the lock is
   * then held as before. Other calls that block, and {@link #close}, wait for this one.
   */
  public boolean tryUpgrade(Duration wait) throws InterruptedException {
    Threads.throwIfInterrupted();
    long nanos = Arguments.waitNanos(wait);
    if (convert(held -> Threads.callInterruptibly(
        stop -> Native.convert(held, LockOptions.EXCLUSIVE.mode(), nanos, stop)))) {
      return true;
    }
    Threads.throwIfInterrupted();
    return false;
  }

  /**
   * Makes an exclusive lock shared.
   *
   * @throws LockLostException if that fails; the lock is then released
   */
  public void downgrade() {
    RELEASES.incrementAndGet();
    try {
      if (!convert(held -> Threads.call(() -> Native.convert(held, LockOptions.SHARED.mode(), 0, 0)))) {
        throw Client.endedWait(name);
      }
    } catch (DriftlockException error) {
      release();
      throw lostBy(error);
    }
  }

  /**
   * Releases the lock. Later calls do nothing.
   *
   * @throws LockLostException if the lock was lost before
   */
  @Override
  public void close() {
    if (!release()) {
      throw new LockLostException(name, token);
    }
  }

  /** Like {@link #close}, without blocking. */
  public CompletableFuture<Void> closeAsync() {
    return Threads.runQueued(this::close);
  }

  @Override
  public String toString() {
    return "Lease[" + name + ", token " + Long.toUnsignedString(token) + "]";
  }

  /** Returns false if this call found the lock lost. */
  boolean release() {
    long held = detach();
    if (held == 0) {
      return true;
    }
    try {
      return Threads.call(() -> Native.release(held));
    } finally {
      session.leave(forgotten);
    }
  }

  /** Releases a lease under which no work has begun. Its least hold ends too. */
  void decline() {
    long held = detach();
    if (held != 0) {
      Native.decline(held);
      session.leave(forgotten);
    }
  }

  /** Returns false if this thread must not begin its work. Otherwise a close of the client waits for the release. */
  boolean beginWork(long graceNanos, boolean stepsDown) {
    forgotten.setTaker(null);
    worker = Thread.currentThread();
    session.workers.add(worker);
    return read(held -> Native.beginWork(held, graceNanos, stepsDown), false) && !session.isClosed();
  }

  /** A close by this thread then releases the lock, unless another thread checks it or reads its token. */
  void setTaker() {
    forgotten.setTaker(Thread.currentThread());
  }

  void setUnseen(boolean isSo) {
    forgotten.setUnseen(isSo);
  }

  private boolean convert(LongFunction<Boolean> conversion) {
    calls.writeLock().lock();
    try {
      if (lock == 0) {
        throw new LockLostException(name, token);
      }
      boolean isConverted = conversion.apply(lock);
      token = Native.token(lock);
      RELEASES.get();
      return isConverted;
    } catch (DriftlockException error) {
      throw isHeld() ? error : lostBy(error);
    } finally {
      calls.writeLock().unlock();
    }
  }

  /** Takes the library's lock from this object, once no call uses it. */
  private long detach() {
    long held;
    calls.writeLock().lock();
    guard.writeLock().lock();
    try {
      held = lock;
      lock = 0;
      forgotten.dismiss();
      session.workers.remove(worker);
      worker = null;
    } finally {
      guard.writeLock().unlock();
      calls.writeLock().unlock();
    }
    RELEASES.incrementAndGet();
    Reference.reachabilityFence(this);
    return held;
  }

  private <T> T read(LongFunction<T> question, T afterRelease) {
    setUnseen(false);
    guard.readLock().lock();
    try {
      return lock == 0 ? afterRelease : question.apply(lock);
    } finally {
      guard.readLock().unlock();
      Reference.reachabilityFence(this);
    }
  }

  private <T> T call(LongFunction<T> call) {
    calls.readLock().lock();
    try {
      long held = lock;
      if (held == 0) {
        throw new IllegalStateException("the lock " + name + " was released");
      }
      return Threads.call(() -> call.apply(held));
    } catch (DriftlockException error) {
      throw "not_held".equals(error.code()) ? lostBy(error) : error;
    } finally {
      calls.readLock().unlock();
      Reference.reachabilityFence(this);
    }
  }

  private DriftlockException lostBy(DriftlockException cause) {
    return (DriftlockException) new LockLostException(name, token).initCause(cause);
  }

  private void checkUntilEnd() {
    if (mayBeginStep()) {
      long nanos = Math.min(read(Native::remainingNanos, 0L), CHECK_EVERY_NANOS);
      Threads.TIMER.schedule(this::checkUntilEnd, nanos, TimeUnit.NANOSECONDS);
    } else {
      ended.getAndSet(null).completeAsync(() -> null, Threads.POOL);
    }
  }
}
