package driftlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.LongFunction;

/**
 * A granted lock. It belongs to this object and not to a thread: any thread may use and close it. A native thread
 * renews it until then.
 */
public final class Lease implements AutoCloseable {
  // A revocation or a failover can end a hold before its lease.
  private static final long CHECK_EVERY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  // Written before a release and read after a grant, so that the one happens before the other in this JVM.
  private static final AtomicLong RELEASES = new AtomicLong();

  private final Session session;
  private final String name;
  private final boolean isLeader;
  // The write lock is never held during a call that blocks, so the timer may take the read lock.
  private final ReentrantReadWriteLock guard = new ReentrantReadWriteLock();
  // Read-locked by calls that block; write-locked by those that change or free the library's lock.
  private final ReentrantReadWriteLock calls = new ReentrantReadWriteLock();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final AtomicBoolean isChecked = new AtomicBoolean();
  private final long token;
  private long lock; // 0 after its release

  private Lease(Session session, String name, boolean isLeader, long lock) {
    this.session = session;
    this.name = name;
    this.isLeader = isLeader;
    this.lock = lock;
    token = Native.token(lock);
    session.share();
    RELEASES.get();
  }

  /** The caller has entered the session. */
  static Optional<Lease> of(Session session, String name, LockOptions options, long lock) {
    return lock == 0 ? Optional.empty() : Optional.of(new Lease(session, name, options.isCandidate(), lock));
  }

  /** Returns the lock's name. */
  public String name() {
    return name;
  }

  /** Returns the fencing token, which rises with every grant. Pass it to what the lock guards. */
  public long token() {
    return token;
  }

  /**
   * Returns false from the moment at which a node might grant the lock to another client, and for a leader that is
   * asked to step down. It makes no system call.
   */
  public boolean isHeld() {
    return !session.isClosed()
        && read(held -> Native.isHeld(held) && !(isLeader && Native.shouldStepDown(held)), false);
  }

  /** Returns how long the lock is sure to be held without another renewal. */
  public Duration remaining() {
    return Duration.ofNanos(isHeld() ? read(Native::remainingNanos, 0L) : 0);
  }

  /** Returns whether a node expects this program to fail soon, and another client waits for the lock. */
  public boolean shouldStepDown() {
    return read(Native::shouldStepDown, false);
  }

  /** Starts {@link LockOptions#holdMax} anew, without a request. Returns false if the lock is lost. */
  public boolean extend() {
    return read(Native::extend, false);
  }

  /** Returns a future that completes when {@link #isHeld} becomes false, by a loss or by the release. */
  public CompletableFuture<Void> ended() {
    if (isChecked.compareAndSet(false, true)) {
      checkUntilEnd();
    }
    return ended.copy();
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
    return CompletableFuture.runAsync(this::close, Threads.POOL);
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
      return Threads.call(() -> Native.release(held)) && !session.isClosed();
    } finally {
      session.leave();
    }
  }

  /** Returns a shared lease in place of this one, which ends. If that fails, the lock is released. */
  Lease downgrade() {
    long held = detach();
    if (held == 0) {
      throw new LockLostException(name, token);
    }
    try {
      Threads.run(() -> Native.downgrade(held));
      return new Lease(session, name, false, held);
    } catch (DriftlockException error) {
      Threads.call(() -> Native.release(held));
      throw lostBy(error);
    } finally {
      session.leave();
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
    } finally {
      guard.writeLock().unlock();
      calls.writeLock().unlock();
    }
    RELEASES.incrementAndGet();
    return held;
  }

  private <T> T read(LongFunction<T> question, T afterRelease) {
    guard.readLock().lock();
    try {
      return lock == 0 ? afterRelease : question.apply(lock);
    } finally {
      guard.readLock().unlock();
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
    }
  }

  private DriftlockException lostBy(DriftlockException cause) {
    return (DriftlockException) new LockLostException(name, token).initCause(cause);
  }

  private void checkUntilEnd() {
    if (isHeld()) {
      long nanos = Math.min(remaining().toNanos(), CHECK_EVERY_NANOS);
      Threads.TIMER.schedule(this::checkUntilEnd, nanos, TimeUnit.NANOSECONDS);
    } else {
      ended.completeAsync(() -> null, Threads.POOL);
    }
  }
}
