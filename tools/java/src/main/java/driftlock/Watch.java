package driftlock;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Reports the changes of a lock, on a thread of its own, until it or its client is closed. */
public final class Watch implements AutoCloseable {
  private final Stop stop;
  private final CompletableFuture<Void> ended;

  Watch(Session session, byte[] name, Consumer<Optional<LockState>> listener) {
    long client = session.enter();
    stop = new Stop();
    ended = CompletableFuture.supplyAsync(() -> stop.use(token -> {
      try {
        Native.watch(client, name, listener, token);
        return null;
      } catch (RuntimeException error) {
        Session.LOG.log(System.Logger.Level.WARNING, "a watch has ended", error);
        throw error;
      } finally {
        session.leave();
      }
    }), Threads.POOL);
  }

  /** Returns a future that completes after the last report. If the listener throws, the watch ends with that. */
  public CompletableFuture<Void> ended() {
    return ended.copy();
  }

  /** Ends the watch without waiting: a report that is under way may still arrive. */
  @Override
  public void close() {
    stop.request();
  }
}
