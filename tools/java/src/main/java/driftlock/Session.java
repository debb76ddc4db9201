package driftlock;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongFunction;

/** The library's client. It is freed once it is closed, and no call or lease uses it. */
final class Session {
  private final long client;
  private final AtomicLong users = new AtomicLong(1);
  private final AtomicBoolean closed = new AtomicBoolean();

  Session(long client) {
    this.client = client;
  }

  static DriftlockException closedError() {
    return new DriftlockException("closed", "this client is closed");
  }

  /** Gives the library's client, which is valid until {@link #leave}. */
  long enter() {
    if (closed.get() || users.getAndUpdate(count -> count == 0 ? 0 : count + 1) == 0) {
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

  void close() {
    if (closed.compareAndSet(false, true)) {
      try {
        Threads.run(() -> Native.close(client));
      } finally {
        leave();
      }
    }
  }
}
