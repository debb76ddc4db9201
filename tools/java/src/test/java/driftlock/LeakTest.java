package driftlock;

import static driftlock.LockOptions.EXCLUSIVE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

/** What the collector may end, and what must not pile up. */
final class LeakTest extends WithNode {
  @Test
  void aGrantThatNobodyAwaitsIsReleased() throws Exception {
    Lease first = other.acquire(name);
    LockOptions kept = EXCLUSIVE.holdMin(Duration.ofHours(1));
    assertThrows(TimeoutException.class, () -> client.acquireAsync(name, kept).get(1, TimeUnit.MILLISECONDS));
    client.acquireAsync(name, EXCLUSIVE).thenAccept(Lease::close).cancel(false);
    awaitWaiters(2);
    first.close();
    collectUntil(this::isFree);
  }

  @Test
  void aLeaseThatTheProgramHasHadStaysHeld() throws Exception {
    AtomicBoolean isLogged = new AtomicBoolean();
    Logger log = Logger.getLogger("driftlock");
    log.setFilter(line -> !(line.getMessage().contains("forgotten") && name.equals(line.getParameters()[0])
        && !isLogged.getAndSet(true)));
    askTwice();
    collectUntil(isLogged::get);
    log.setFilter(null);
    assertFalse(isFree());
  }

  @Test
  void manyReleasesShareAFewThreads() throws Exception {
    List<Lease> leases = new ArrayList<>();
    for (int i = 0; i < 300; i++) {
      leases.add(client.acquire(name + i));
    }
    int before = Thread.activeCount();
    CompletableFuture.allOf(leases.stream().map(Lease::closeAsync).toArray(CompletableFuture<?>[]::new)).get();
    assertTrue(Thread.activeCount() < before + 100);
    assertEquals(List.of(), other.list(name));
  }

  @Test
  void aClosedClientLetsItsClassLoaderGo() throws Exception {
    WeakReference<ClassLoader> loader = deploy();
    collectUntil(() -> loader.refersTo(null));
  }

  private void askTwice() throws Exception {
    Lease first = other.acquire(name);
    CompletableFuture<Lease> future = client.acquireAsync(name, EXCLUSIVE);
    assertThrows(TimeoutException.class, () -> future.get(1, TimeUnit.MILLISECONDS));
    first.close();
    until(future::isDone);
    future.get();
  }

  private WeakReference<ClassLoader> deploy() throws Exception {
    URL[] jar = {Client.class.getProtectionDomain().getCodeSource().getLocation()};
    try (URLClassLoader loader = new URLClassLoader(jar, ClassLoader.getPlatformClassLoader());
        AutoCloseable own = (AutoCloseable) loader.loadClass("driftlock.Client").getMethod("connect").invoke(null)) {
      Object lease = own.getClass().getMethod("acquire", String.class).invoke(own, name);
      lease.getClass().getMethod("ended").invoke(lease);
      return new WeakReference<>(loader);
    }
  }

  private static void collectUntil(BooleanSupplier check) throws InterruptedException {
    while (!check.getAsBoolean()) {
      System.gc();
      Thread.sleep(300);
    }
  }
}
