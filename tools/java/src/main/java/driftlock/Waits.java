package driftlock;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;

/** The acquires of a session that wait without a thread. While there are any, one thread receives their outcomes. */
final class Waits {
  /** One acquire. Its result is completed on the receiving thread, so no code of the program may depend on it. */
  final class Wait {
    final CompletableFuture<Optional<Lease>> result = new CompletableFuture<>();
    private final String name;
    private long operation;

    private Wait(String name) {
      this.name = name;
    }

    /** The result follows: empty, or a grant that came first. */
    void cancel() {
      guard.lock();
      try {
        if (open.containsKey(operation)) { // then the receiver keeps the client valid
          Native.cancel(client, operation);
        }
      } finally {
        guard.unlock();
      }
    }
  }

  private final Session session;
  private final ReentrantLock guard = new ReentrantLock();
  private final Map<Long, Wait> open = new HashMap<>();
  private long client;

  Waits(Session session) {
    this.session = session;
  }

  Wait start(String name, LockOptions options, long waitNanos) {
    byte[] key = Arguments.name(name);
    Wait wait = new Wait(name);
    return session.use(entered -> {
      guard.lock();
      try {
        client = entered;
        wait.operation = Native.startAcquire(client, key, options.numbers(waitNanos), options.items());
        if (wait.operation == 0) {
          throw Session.closedError();
        }
        open.put(wait.operation, wait);
        if (open.size() == 1) {
          session.share();
          Threads.POOL.execute(() -> receive(entered));
        }
        return wait;
      } finally {
        guard.unlock();
      }
    });
  }

  private void receive(long entered) {
    long[] operation = new long[1];
    for (boolean isLast = false; !isLast; ) {
      long lock = 0;
      DriftlockException failure = null;
      try {
        lock = Native.next(entered, operation);
      } catch (DriftlockException error) {
        failure = error;
      }
      Wait wait;
      guard.lock();
      try {
        wait = open.remove(operation[0]);
        isLast = open.isEmpty();
      } finally {
        guard.unlock();
      }
      finish(wait, lock, failure);
    }
    session.leave();
  }

  private void finish(Wait wait, long lock, DriftlockException failure) {
    if (session.isClosed()) {
      Native.decline(lock);
      wait.result.completeExceptionally(Session.closedError());
    } else if (failure != null) {
      wait.result.completeExceptionally(failure);
    } else {
      wait.result.complete(Lease.of(session, wait.name, lock));
    }
  }
}
