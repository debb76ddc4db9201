package driftlock;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import java.util.function.Supplier;

/**
 * The threads of this package, which never keep a JVM alive, and the ways to block in the library. A virtual thread
 * would pin its carrier there, so it lets a thread of the pool make the call.
 *
 * <p>Every thread ends after an idle second. Otherwise it would keep the class loader of an undeployed application.
 */
final class Threads {
  static final Executor POOL =
      new ThreadPoolExecutor(0, Integer.MAX_VALUE, 1, TimeUnit.SECONDS, new SynchronousQueue<>(), daemons("driftlock"));
  /** For work that neither blocks nor runs the program's code. */
  static final ScheduledThreadPoolExecutor TIMER = new ScheduledThreadPoolExecutor(1, daemons("driftlock-timer"));
  private static final ThreadPoolExecutor FEW =
      new ThreadPoolExecutor(8, 8, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), daemons("driftlock-call"));
  private static final long HAND_OVER_MILLIS = 100;
  private static final MethodHandle IS_VIRTUAL = findIsVirtual();

  static {
    TIMER.setKeepAliveTime(1, TimeUnit.SECONDS);
    TIMER.allowCoreThreadTimeOut(true);
    TIMER.setRemoveOnCancelPolicy(true);
    FEW.allowCoreThreadTimeOut(true);
  }

  private Threads() {}

  /**
   * Makes a short call on one of a few threads. The program's code, which may block, gets the result on the pool. The
   * caller waits briefly for that code, so that a burst of results does not start a thread for each.
   */
  static CompletableFuture<Void> runQueued(Runnable call) {
    CompletableFuture<Void> result = new CompletableFuture<>();
    FEW.execute(() -> {
      CountDownLatch passed = new CountDownLatch(1);
      CompletableFuture.runAsync(call, Runnable::run).handleAsync(
          (nothing, error) -> error == null ? result.complete(null) : result.completeExceptionally(error), POOL)
          .thenRun(passed::countDown);
      try {
        passed.await(HAND_OVER_MILLIS, TimeUnit.MILLISECONDS);
      } catch (InterruptedException interrupt) {
        Thread.currentThread().interrupt();
      }
    });
    return result;
  }

  static boolean isVirtual() {
    try {
      return IS_VIRTUAL != null && (boolean) IS_VIRTUAL.invokeExact(Thread.currentThread());
    } catch (Throwable error) {
      throw unchecked(error);
    }
  }

  /** Makes a call that an interrupt does not end. */
  static <T> T call(Supplier<T> call) {
    return isVirtual() ? join(CompletableFuture.supplyAsync(call, POOL)) : call.get();
  }

  static void run(Runnable call) {
    call(() -> {
      call.run();
      return null;
    });
  }

  /** Makes a call with a stop, which an interrupt requests. The thread keeps its interrupt status. */
  static <T> T callInterruptibly(LongFunction<T> call) {
    Stop stop = new Stop();
    if (!isVirtual()) {
      return stop.useOnInterrupt(call);
    }
    return await(CompletableFuture.supplyAsync(() -> stop.use(call), POOL), stop::request);
  }

  /** Waits for the result. At an interrupt it runs {@code hurry}, which must lead to a result soon. */
  static <T> T await(CompletableFuture<T> result, Runnable hurry) {
    try {
      return result.get();
    } catch (ExecutionException error) {
      throw unchecked(error.getCause());
    } catch (InterruptedException interrupt) {
      hurry.run();
      Thread.currentThread().interrupt();
      return join(result);
    }
  }

  static <T> T join(CompletableFuture<T> result) {
    try {
      return result.join();
    } catch (CompletionException error) {
      throw unchecked(error.getCause());
    }
  }

  static void throwIfInterrupted() throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
  }

  private static RuntimeException unchecked(Throwable thrown) {
    if (thrown instanceof Error) {
      throw (Error) thrown;
    }
    return thrown instanceof RuntimeException ? (RuntimeException) thrown : new IllegalStateException(thrown);
  }

  private static ThreadFactory daemons(String name) {
    return work -> {
      Thread thread = new Thread(null, work, name, 0, false);
      thread.setDaemon(true);
      return thread;
    };
  }

  private static MethodHandle findIsVirtual() {
    try {
      return MethodHandles.publicLookup().findVirtual(Thread.class, "isVirtual", MethodType.methodType(boolean.class));
    } catch (ReflectiveOperationException beforeJava21) {
      return null;
    }
  }
}
