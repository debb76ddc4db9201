package driftlock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;

/** Two clients of the node that tests/clients/runtimes_test.py starts, and names in the environment. */
@Timeout(200)
abstract class WithNode {
  final Client client = Client.connect();
  final Client other = Client.builder().description("the other").connect();
  final String name = UUID.randomUUID().toString();

  /** A thread and its result. It is virtual if the property {@code virtual} is true, which needs Java 21. */
  static final class Task<T> extends FutureTask<T> {
    final Thread thread;

    Task(Callable<T> work) throws ReflectiveOperationException {
      super(work);
      if (Boolean.getBoolean("virtual")) {
        thread = (Thread) Thread.class.getMethod("startVirtualThread", Runnable.class).invoke(null, this);
      } else {
        thread = new Thread(this);
        thread.start();
      }
    }
  }

  @AfterEach
  void closeClients() {
    client.close();
    other.close();
  }

  boolean isFree(String lock, LockOptions options) {
    Optional<Lease> lease = other.tryAcquire(lock, options);
    lease.ifPresent(Lease::close);
    return lease.isPresent();
  }

  boolean isFree() {
    return isFree(name, LockOptions.EXCLUSIVE);
  }

  void awaitWaiters(int count) throws InterruptedException {
    until(() -> other.query(name).waiters() == count);
  }

  void forceRelease() throws Exception {
    String[] command = (System.getenv("ADMIN_COMMAND") + " force-release --now " + name).split(" ");
    assertEquals(0, new ProcessBuilder(command).start().waitFor());
  }

  static void until(BooleanSupplier check) throws InterruptedException {
    while (!check.getAsBoolean()) {
      Thread.sleep(10);
    }
  }
}
