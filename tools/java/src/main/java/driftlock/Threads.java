package driftlock;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.function.LongFunction;
import java.util.function.Supplier;

/**
 * The threads of this package, which never keep a JVM alive, and the ways to block in the library. A virtual thread
 * would pin its carrier there, so it lets a thread of the pool make the call.
 */
final class Threads {
  static final Executor POOL = Executors.newCachedThreadPool(daemons("driftlock"));
  /** For work that neither blocks nor runs the program's code. */
  static final ScheduledExecutorService TIMER = Executors.newSingleThreadScheduledExecutor(daemons("driftlock-timer"));
  private static final MethodHandle IS_VIRTUAL = findIsVirtual();

  private Threads() {}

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
