package driftlock;

import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;

/** The library's client. It is freed once it is closed, and no call or lease uses it. */
final class Session {
  static final System.Logger LOG = System.getLogger("driftlock");
  private static final long USUAL_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** The threads that run work, for which a close waits. */
  final Queue<Thread> workers = new ConcurrentLinkedQueue<>();
  final Set<Forgotten> leases = ConcurrentHashMap.newKeySet();
  /** After the close: the leases under which work may still run. */
  private final Set<Forgotten> inUse = ConcurrentHashMap.newKeySet();
  private final CompletableFuture<Void> released = new CompletableFuture<>();
  private final long timeoutNanos;
  private final boolean reportsHeap;
  private final long client;
  private final AtomicLong users = new AtomicLong(1);
  private final AtomicBoolean closed = new AtomicBoolean();
  private volatile boolean knowsUse; // the close has filled inUse

  Session(long client, boolean reportsHeap, long timeoutNanos) {
    this.timeoutNanos = timeoutNanos > 0 ? timeoutNanos : USUAL_TIMEOUT_NANOS;
    this.client = client;
    this.reportsHeap = reportsHeap;
    if (reportsHeap) {
      HeapReports.addClient();
    }
  }

  static DriftlockException closedError() {
    return new DriftlockException("closed", "this client is closed");
  }

  /** Gives the library's client, which is valid until {@link #leave}. */
  long enter() {
    if (closed.get() || !tryToShare()) {
      throw closedError();
    }
    return client;
  }

  /** For one who has entered already; it needs another {@link #leave}. */
  void share() {
    users.incrementAndGet();
  }

  void leave() {
    if (users.decrementAndGet() == 0) {
      Native.disconnect(client);
    }
  }

  <T> T use(LongFunction<T> call) {
    enter();
    try {
      return call.apply(client);
    } catch (DriftlockException error) {
      throw isClosed() ? closedError() : error;
    } finally {
      leave();
    }
  }

  boolean isClosed() {
    return closed.get();
  }

  /** Makes a call that belongs to the end of work, and so is allowed while the client closes. */
  void useWhileClosing(LongConsumer call) {
    if (tryToShare()) {
      try {
        Threads.run(() -> call.accept(client));
      } finally {
        leave();
      }
    }
  }

  /** Call it after the library has had the release of a lease. */
  void leave(Forgotten lease) {
    leases.remove(lease);
    inUse.remove(lease);
    releaseIfUnused();
    leave();
  }

  void close(boolean abandons) {
    boolean isFirst = closed.compareAndSet(false, true);
    if (isFirst) {
      leases.stream().filter(Forgotten::mayBeInUse).forEach(inUse::add);
      inUse.retainAll(leases); // some may have ended meanwhile
      knowsUse = true;
      if (reportsHeap) {
        HeapReports.removeClient();
      }
    }
    if (abandons) {
      inUse.clear();
    }
    releaseIfUnused();
    if (workers.contains(Thread.currentThread()) && !abandons) {
      Threads.POOL.execute(() -> awaitClose(isFirst));
    } else {
      awaitClose(isFirst);
    }
  }

  private void awaitClose(boolean isFirst) {
    CompletableFuture<Void> limited = released.copy();
    Future<?> limit = Threads.TIMER.schedule(() -> limited.complete(null), timeoutNanos, TimeUnit.NANOSECONDS);
    useWhileClosing(Native::close); // ends the waits, and waits for work
    limited.join();
    limit.cancel(false);
    if (released.isDone()) {
      useWhileClosing(Native::close);
    }
    if (isFirst) {
      leave();
    }
  }

  private void releaseIfUnused() {
    if (knowsUse && inUse.isEmpty() && !released.isDone()) {
      useWhileClosing(Native::abandon);
      leases.forEach(Forgotten::dismiss);
      released.complete(null);
    }
  }

  private boolean tryToShare() {
    return users.getAndUpdate(count -> count == 0 ? 0 : count + 1) != 0;
  }
}
