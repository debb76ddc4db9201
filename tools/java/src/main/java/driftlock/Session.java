package driftlock;

import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;

/** The library's client. It is freed once it is closed, and no call or lease uses it. */
final class Session {
  static final System.Logger LOG = System.getLogger("driftlock");

  /** The threads that run work, for which a close waits. */
  final Queue<Thread> workers = new ConcurrentLinkedQueue<>();
  final Set<Forgotten> leases = ConcurrentHashMap.newKeySet();
  private final boolean reportsHeap;
  private final long client;
  private final AtomicLong users = new AtomicLong(1);
  private final AtomicBoolean closed = new AtomicBoolean();

  Session(long client, boolean reportsHeap) {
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

  void close() {
    boolean isFirst = closed.compareAndSet(false, true);
    Runnable close = () -> {
      useWhileClosing(Native::close);
      if (isFirst) {
        leases.forEach(Forgotten::dismiss);
        leave();
      }
    };
    if (isFirst && reportsHeap) {
      HeapReports.removeClient();
    }
    if (workers.contains(Thread.currentThread())) {
      Threads.POOL.execute(close);
    } else {
      close.run();
    }
  }

  private boolean tryToShare() {
    return users.getAndUpdate(count -> count == 0 ? 0 : count + 1) != 0;
  }
}
