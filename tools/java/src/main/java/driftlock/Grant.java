package driftlock;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * The future of an acquire. A timeout of {@code get}, or of a dependent future, does not end the wait, because the
 * program may ask again. If it does not, the lease is unseen, and is released once this future is collected.
 */
final class Grant<T> extends CompletableFuture<T> {
  private final List<CompletableFuture<?>> dependents = new ArrayList<>(); // guards all fields
  private Lease lease;
  private int callers; // those that wait for the result, or have got it
  private boolean hasTimedOut;

  /** If the program completes or cancels this future, {@code endWait} runs. */
  Grant(Runnable endWait) {
    whenComplete((result, error) -> endWait.run());
  }

  /** Completes this future with a result that contains the lease, or declines the lease. */
  void deliver(T result, Lease granted) {
    synchronized (dependents) {
      lease = granted;
      // A dependent that is done will not run, but is still counted. The constructor has added one.
      long done = dependents.stream().filter(CompletableFuture::isDone).count();
      boolean isAwaited = callers > 0 || Math.max(dependents.size(), getNumberOfDependents()) > done + 1;
      lease.setUnseen((hasTimedOut || done > 0) && !isAwaited);
      dependents.clear();
    }
    if (!complete(result)) {
      granted.decline();
    }
  }

  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    CompletableFuture<U> dependent = new CompletableFuture<>();
    synchronized (dependents) {
      if (lease == null) {
        dependents.add(dependent);
      } else {
        lease.setUnseen(false);
      }
    }
    return dependent;
  }

  @Override
  public T get(long time, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
    addCaller();
    try {
      return taken(super.get(time, unit));
    } catch (InterruptedException | TimeoutException error) {
      synchronized (dependents) {
        if (lease == null) {
          callers--;
          hasTimedOut = true;
          throw error;
        }
      }
      if (error instanceof InterruptedException) {
        Thread.currentThread().interrupt();
      }
      return taken(super.join()); // the grant has come first, and counts as seen
    }
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    try {
      return get(Arguments.FOREVER, TimeUnit.NANOSECONDS);
    } catch (TimeoutException afterCenturies) {
      throw new ExecutionException(afterCenturies);
    }
  }

  @Override
  public T join() {
    addCaller();
    return taken(super.join());
  }

  @Override
  public T getNow(T absent) {
    return isDone() ? join() : absent;
  }

  /** The only thread that has waited for the result counts as the one that took the lease. */
  private T taken(T result) {
    synchronized (dependents) {
      if (lease != null && callers == 1) {
        lease.setTaker();
      }
    }
    return result;
  }

  private void addCaller() {
    synchronized (dependents) {
      callers++;
      if (lease != null) {
        lease.setUnseen(false);
      }
    }
  }
}
