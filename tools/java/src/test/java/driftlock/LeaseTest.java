package driftlock;

import static driftlock.LockOptions.EXCLUSIVE;
import static driftlock.LockOptions.SHARED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Leases, and the calls of a client that give them. */
final class LeaseTest extends WithNode {
  private static final Duration LONG = Duration.ofMinutes(10);
  private static final Duration SHORT = Duration.ofMillis(20);

  @Test
  void aHigherPriorityGetsTheItemOfALowerOne() throws Exception {
    LockOptions gpus = LockOptions.anyOf(List.of("gpu9", "gpu10"));
    try (Lease low = client.acquire(name, gpus); Lease high = client.acquire(name, gpus.priority(9))) {
      String item = low.item();
      assertEquals(List.of("gpu10", "gpu9"), List.of(item, high.item()).stream().sorted().toList());
      assertTrue(other.tryAcquire(name, gpus).isEmpty());
      CompletableFuture<Lease> next = other.acquireAsync(name, gpus.priority(5).askingToYield());
      while (!low.shouldStepDown()) {
        Thread.sleep(10);
      }
      assertFalse(high.shouldStepDown());
      low.closeAsync().get();
      assertEquals(item, next.get().item());
      next.get().close();
    }
    assertThrows(DriftlockException.class, () -> client.acquireAsync(name, LockOptions.anyOf(List.of("a,b"))));
  }

  @Test
  void anyThreadClosesALease() throws Exception {
    Lease lease = new Task<>(() -> client.acquire(name)).get();
    assertTrue(lease.isHeld() && lease.extend() && !lease.shouldStepDown() && !lease.remaining().isZero());
    assertTrue(client.tryAcquire(name, EXCLUSIVE, SHORT).isEmpty());
    assertTrue(client.tryAcquireAsync(name, SHARED, SHORT).get().isEmpty());
    CompletableFuture<Void> ended = lease.ended();
    lease.close();
    lease.close();
    ended.get();
    assertFalse(lease.isHeld() || lease.extend());
    assertThrows(IllegalStateException.class, () -> lease.keep(LONG));
    try (Lease next = other.tryAcquire(name, EXCLUSIVE).orElseThrow()) {
      assertTrue(next.token() > lease.token());
      assertTrue(client.query(name).who().contains("the other"));
    }
  }

  @Test
  void aFutureThatTimesOutLeavesTheQueue() throws Exception {
    Lease held = other.acquire(name);
    CompletableFuture<Lease> future = client.acquireAsync(name, EXCLUSIVE);
    awaitWaiters(1);
    assertThrows(ExecutionException.class, future.orTimeout(1, TimeUnit.MILLISECONDS)::get);
    awaitWaiters(0);
    held.close();
  }

  @Test
  void aSemaphoreCounts() throws Exception {
    Lease two = client.acquire(name, LockOptions.semaphore(2, 3));
    assertTrue(isFree(name, LockOptions.semaphore(1, 3)));
    assertFalse(isFree(name, LockOptions.semaphore(2, 3)));
    assertFails(DriftlockException.class, "semaphore of size 3", this::isFree);
    Throwable refusal = assertThrows(ExecutionException.class, other.acquireAsync(name, SHARED)::get).getCause();
    assertEquals("mode_conflict", assertInstanceOf(DriftlockException.class, refusal).code());
    two.close();
  }

  @Test
  void aReaderUpgradesAndASemaphoreIsResized() throws Exception {
    try (Lease lease = client.acquire(name, SHARED)) {
      Lease second = other.acquire(name, SHARED);
      assertFalse(lease.tryUpgrade(SHORT));
      second.close();
      assertTrue(lease.tryUpgrade(LONG) && lease.token() > second.token() && !isFree(name, SHARED));
      assertEquals(List.of(new LockInUse(name, 1, 0, lease.token(), false)), other.list(name));
    }
    try (Lease only = client.acquire(name, LockOptions.semaphore(1, 1))) {
      assertTrue(isFree(only.name(), LockOptions.semaphore(1, 2).resizing()));
    }
  }

  @Test
  void aGroupIsAllOrNothing() throws Exception {
    String second = name + " too";
    try (LeaseGroup group = client.tryAcquireAll(List.of(name), List.of(second), LONG).orElseThrow()) {
      assertTrue(group.isHeld() && !isFree() && isFree(second, SHARED) && !isFree(second, EXCLUSIVE));
      assertTrue(other.tryAcquireAll(List.of(name), List.of(), SHORT).isEmpty());
      Task<?> waiter = new Task<>(() -> assertThrows(InterruptedException.class, () -> other.acquireAll(name, second)));
      awaitWaiters(1);
      waiter.thread.interrupt();
      waiter.get();
      awaitWaiters(0);
    }
    assertTrue(isFree() && isFree(second, EXCLUSIVE));
  }

  @Test
  void aKeptLockOutlastsItsClient() throws Exception {
    String handle;
    try (Lease lease = client.acquire(name)) {
      handle = lease.keep(LONG);
    }
    client.close();
    assertTrue(!isFree() && other.query(name).kept());
    other.extendKept(handle, LONG.multipliedBy(2));
    other.releaseKept(handle);
    assertTrue(isFree());
  }

  @Test
  void aCloseReleasesWhatOnlyTheCallerUses() throws Exception {
    Lease lease = client.acquireAsync(name, EXCLUSIVE).get();
    client.close();
    assertTrue(!lease.isHeld() && isFree());
  }

  @Test
  void aCloseWaitsForAThreadThatHasReadTheToken() throws Exception {
    Lease lease = client.acquire(name);
    CountDownLatch hasRead = new CountDownLatch(1);
    Task<Boolean> worker = new Task<>(() -> {
      try (lease) {
        assertTrue(lease.token() != 0);
        hasRead.countDown();
        Thread.sleep(300);
        return isFree();
      }
    });
    hasRead.await();
    client.close();
    assertFalse(worker.get());
    assertTrue(isFree());
  }

  @Test
  void aLongestHoldEndsAHang() throws Exception {
    Lease lease = client.acquire(name, EXCLUSIVE.holdMax(SHORT));
    other.acquire(name).close();
    assertFalse(lease.isHeld() || lease.extend());
    assertThrows(LockLostException.class, lease::close);
  }

  @Test
  void aLeaderCompetesAgainAndAWatcherSeesIt() throws Exception {
    BlockingQueue<LockState> seen = new LinkedBlockingQueue<>();
    BlockingQueue<Long> terms = new LinkedBlockingQueue<>();
    Watch watch = other.watch(name, state -> state.ifPresent(seen::add));
    assertEquals(0, seen.take().holders());
    Task<?> candidate = new Task<>(() -> assertThrows(InterruptedException.class, () -> client.lead(name, lease -> {
      lease.setValue("192.0.2.7:80".getBytes(UTF_8));
      terms.add(lease.token());
      until(() -> !lease.isHeld());
    })));
    for (int round = 0; round < 2; round++) {
      if (round > 0) {
        forceRelease();
      }
      long token = terms.take();
      LockState state = seen.take();
      while (state.token() != token || state.value().length == 0) {
        state = seen.take();
      }
      assertEquals("192.0.2.7:80", new String(state.value(), UTF_8));
    }
    candidate.thread.interrupt();
    candidate.get();
    client.lead(name, lease -> assertFalse(isFree()));
    assertTrue(isFree());
    watch.close();
    watch.ended().get();
  }

  @Test
  void aLeaderWhoseCallFindsTheLockLostCompetesAgain() throws Exception {
    BlockingQueue<Lease> terms = new LinkedBlockingQueue<>();
    CountDownLatch forced = new CountDownLatch(1);
    final Task<?> candidate = new Task<>(() -> {
      client.lead(name, lease -> {
        terms.add(lease);
        forced.await();
        lease.setValue(new byte[1]);
      });
      return null;
    });
    long first = terms.take().token();
    forceRelease();
    forced.countDown();
    candidate.get();
    assertTrue(terms.take().token() > first);
  }

  @Test
  void theShortestWaitGetsAFreeLock() throws Exception {
    for (int round = 0; round < 50; round++) {
      client.tryAcquire(name + round, EXCLUSIVE, Duration.ofNanos(1)).orElseThrow().close();
    }
  }

  @Test
  void aListenerThatThrowsEndsItsWatch() {
    Watch watch = client.watch(name, state -> {
      throw new ArithmeticException();
    });
    assertInstanceOf(ArithmeticException.class, assertThrows(ExecutionException.class, watch.ended()::get).getCause());
  }

  @Test
  void aScheduledLockLastsBetweenItsTwoTimes() throws Exception {
    ScheduledLocks locks = new ScheduledLocks(client);
    Instant now = Instant.EPOCH;
    Instant late = now.plus(LONG);
    assertTrue(locks.tryLock(name, now, now, now).isEmpty());
    Runnable release = locks.tryLock(name, now.minusSeconds(1), late, now).orElseThrow();
    assertTrue(locks.tryLock(name, now, late, now).isEmpty());
    assertTrue(other.query(name).kept(), "it does not end with the lease");
    release.run();
    Runnable overdue = locks.tryLock(name, now, now.plus(SHORT), now).orElseThrow();
    try (Lease next = other.acquire(name)) {
      overdue.run();
      assertEquals(next.token(), other.query(name).token());
    }
    locks.tryLock(name, now.plusSeconds(1), late, now).orElseThrow().run();
    other.acquire(name).close();
    locks.tryLock(name, late, late, now).orElseThrow().run();
    assertFalse(isFree());
  }

  @Test
  void aScheduledJobDoesNotStartIfItCouldOutlastItsNamespacesLongestHold() {
    try (Client limited = Client.builder().namespace(60).connect()) {
      ScheduledLocks locks = new ScheduledLocks(limited);
      Instant now = Instant.EPOCH;
      Executable twoHours = () -> locks.tryLock(name, now, now.plusSeconds(7200), now);
      assertEquals("too_long", assertThrows(DriftlockException.class, twoHours).code());
    }
  }

  @Test
  void badInputNamesItsCause() {
    assertFails(IllegalArgumentException.class, "1 to 1024 bytes, not 0", () -> client.lock(""));
    assertFails(IllegalArgumentException.class, "not 1026", () -> client.acquireAsync("é".repeat(513), SHARED));
    assertFails(IllegalArgumentException.class, "surrogate", () -> client.query(String.valueOf((char) 0xd800)));
    assertFails(IllegalArgumentException.class, "permits must be 1 to 2", () -> LockOptions.semaphore(3, 2));
    assertFails(IllegalArgumentException.class, "holdMin is negative", () -> SHARED.holdMin(SHORT.negated()));
    assertFails(IllegalArgumentException.class, "namespace", () -> Client.builder().namespace(-1));
    assertFails(DriftlockException.class, "1 to 16 locks", client::acquireAll);
    assertFails(DriftlockException.class, "twice", () -> client.acquireAll(name, name));
    assertFails(DriftlockException.class, "handle", () -> client.releaseKept("nonsense"));
    assertFails(DriftlockException.class, "such.key", Client.builder().keyFile(Path.of("/no/such.key"))::connect);
    assertFails(DriftlockException.class, "127.0.0.1:9",
        Client.builder().server("127.0.0.1:9").timeout(SHORT)::connect);
    Executable misspelt = Client.builder().server("node:port")::connect;
    assertEquals("invalid", assertThrows(DriftlockException.class, misspelt).code());
    assertFails(DriftlockException.class, "above 0", () -> Reports.usage("pool", 1, 0));
    assertFails(DriftlockException.class, "from 1 s", () -> Reports.progress(SHORT));
  }

  private static void assertFails(Class<? extends Exception> type, String cause, Executable call) {
    String message = assertThrows(type, call).getMessage();
    assertTrue(message.contains(cause), message);
  }
}
