package driftlock;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReadWriteLock;
import org.junit.jupiter.api.Test;

/** The interfaces of java.util.concurrent.locks, and threads that compete. */
final class LockTest extends WithNode {
  private final AtomicInteger inside = new AtomicInteger();
  private long lastToken; // guarded by the lock under test

  @Test
  void aHoldBelongsToItsThread() throws Exception {
    new Task<>(() -> {
      Lock lock = client.lock(name);
      lock.lock();
      assertTrue(client.lock(name).tryLock());
      assertFalse(new Task<>(() -> lock.tryLock() || lock.tryLock(20, MILLISECONDS)).get());
      new Task<>(() -> assertThrows(IllegalMonitorStateException.class, lock::unlock)).get();
      lock.unlock();
      assertFalse(isFree());
      lock.unlock();
      assertTrue(isFree());
      return assertThrows(IllegalMonitorStateException.class, lock::unlock);
    }).get();
  }

  @Test
  void aWriterDowngradesAndAReaderCannotUpgrade() throws Exception {
    ReadWriteLock both = client.readWriteLock(name);
    both.writeLock().lock();
    both.readLock().lock();
    assertFalse(isFree(name, LockOptions.SHARED));
    both.writeLock().unlock();
    assertTrue(isFree(name, LockOptions.SHARED));
    assertFalse(isFree());
    assertFalse(both.writeLock().tryLock());
    assertThrows(IllegalMonitorStateException.class, both.writeLock()::lock);
    both.readLock().unlock();
    assertTrue(isFree());
  }

  @Test
  void anInterruptEndsOnlyAnInterruptibleWait() throws Exception {
    Lease held = other.acquire(name);
    Lock lock = client.lock(name);
    Task<?> leaves = new Task<>(() -> assertThrows(InterruptedException.class, lock::lockInterruptibly));
    Task<Boolean> stays = new Task<>(() -> {
      lock.lock();
      lock.unlock();
      return Thread.interrupted();
    });
    awaitWaiters(2);
    stays.thread.interrupt();
    leaves.thread.interrupt();
    leaves.get();
    awaitWaiters(1);
    held.close();
    assertTrue(stays.get());
    assertTrue(isFree());
  }

  @Test
  void aLostLockIsNotEnteredAgain() throws Exception {
    DistributedLock lock = client.lock(name);
    lock.lock();
    forceRelease();
    lock.lease().ended().get();
    assertThrows(LockLostException.class, lock::lock);
    assertThrows(LockLostException.class, lock::unlock);
    assertTrue(lock.tryLock());
    lock.unlock();
  }

  @Test
  void aThousandThreadsWithRandomInterruptsNeverOverlap() throws Exception {
    DistributedLock lock = client.lock(name);
    List<Task<Boolean>> tasks = new ArrayList<>();
    Lease gate = other.acquire(name);
    for (int i = 0; i < 1000; i++) {
      tasks.add(new Task<>(() -> {
        try {
          lock.lockInterruptibly();
        } catch (InterruptedException interrupt) {
          return false;
        }
        work(lock.lease());
        lock.unlock();
        return true;
      }));
    }
    awaitWaiters(1000);
    tasks.get(0).thread.interrupt();
    assertFalse(tasks.get(0).get());
    gate.close();
    for (int i = 2; i < 1000; i += 2) {
      LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(200_000));
      tasks.get(i).thread.interrupt();
    }
    for (int i = 0; i < 1000; i++) {
      assertTrue(tasks.get(i).get() || i % 2 == 0);
    }
    awaitNoClaims();
  }

  @Test
  void aThousandFuturesWithRandomCancellationsNeverOverlap() throws Exception {
    List<CompletableFuture<Lease>> asked = new ArrayList<>();
    List<CompletableFuture<Void>> done = new ArrayList<>();
    Lease gate = other.acquire(name);
    for (int i = 0; i < 1000; i++) {
      asked.add(client.acquireAsync(name, LockOptions.EXCLUSIVE));
      done.add(asked.get(i).thenCompose(lease -> {
        work(lease);
        return lease.closeAsync();
      }));
    }
    assertTrue(asked.get(0).cancel(false));
    gate.close();
    for (int i = 2; i < 1000; i += 2) {
      LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(200_000));
      asked.get(i).cancel(false);
    }
    for (int i = 0; i < 1000; i++) {
      if (!asked.get(i).isCancelled()) {
        done.get(i).get();
      }
    }
    awaitNoClaims();
  }

  @Test
  void closingAClientEndsItsWaitsAndLocks() throws Exception {
    Lease held = client.acquire(name);
    Task<DriftlockException> blocked =
        new Task<>(() -> assertThrows(DriftlockException.class, client.lock(name)::lock));
    CompletableFuture<Lease> future = client.acquireAsync(name, LockOptions.SHARED);
    Watch watch = client.watch(name, state -> { });
    awaitWaiters(2);
    client.close();
    watch.ended().get();
    assertFalse(held.isHeld());
    assertThrows(LockLostException.class, held::close);
    assertEquals("closed", blocked.get().code());
    Throwable failure = assertThrows(ExecutionException.class, future::get).getCause();
    assertEquals("closed", assertInstanceOf(DriftlockException.class, failure).code());
    assertEquals("closed", assertThrows(DriftlockException.class, () -> client.query(name)).code());
    awaitNoClaims();
  }

  private void work(Lease lease) {
    assertEquals(1, inside.incrementAndGet());
    assertTrue(lease.isHeld() && lease.token() > lastToken);
    lastToken = lease.token();
    Thread.yield();
    inside.decrementAndGet();
  }

  private void awaitNoClaims() throws InterruptedException {
    awaitWaiters(0);
    until(this::isFree);
  }
}
