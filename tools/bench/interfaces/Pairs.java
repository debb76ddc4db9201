import driftlock.Client;
import driftlock.Lease;
import driftlock.LockOptions;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/** Acquire and release from Java, beside a bare socket to Redis for each thread. ../interfaces.py has the protocol. */
final class Pairs {
  private static final AtomicLong NUMBER = new AtomicLong();
  private static final String PREFIX = ProcessHandle.current().pid() + "/";
  private static final Client CLIENT = Client.connect();
  private static final ExecutorService THREADS = Executors.newCachedThreadPool();

  private final AtomicLong pairs = new AtomicLong();
  private final long endNs;

  private Pairs(long endNs) {
    this.endNs = endNs;
  }

  private boolean goesOn() {
    return System.nanoTime() < endNs;
  }

  private Void inRedis(Supplier<String> names) throws IOException {
    try (Socket socket = new Socket("127.0.0.1", 6379)) {
      socket.setTcpNoDelay(true);
      BufferedReader answers =
          new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
      String unlock = "EVALSHA " + System.getenv("UNLOCK_SCRIPT") + " 1 ";
      for (; goesOn(); pairs.incrementAndGet()) {
        String claim = names.get() + " " + PREFIX;
        for (String request : List.of("SET " + claim + " NX PX 30000\r\n", unlock + claim + "\r\n")) {
          socket.getOutputStream().write(request.getBytes(StandardCharsets.UTF_8));
          String answer = answers.readLine();
          if (!answer.equals("+OK") && !answer.equals(":1")) {
            throw new IOException(answer);
          }
        }
      }
    }
    return null;
  }

  private Void blocking(Supplier<String> names) throws InterruptedException {
    for (; goesOn(); pairs.incrementAndGet()) {
      CLIENT.acquire(names.get()).close();
    }
    return null;
  }

  private CompletableFuture<Void> chained(Supplier<String> names, CompletableFuture<Void> ended) {
    CompletableFuture<Lease> granted = CLIENT.acquireAsync(names.get(), LockOptions.EXCLUSIVE);
    granted.thenCompose(Lease::closeAsync).whenComplete((none, error) -> {
      pairs.incrementAndGet();
      if (error != null) {
        ended.completeExceptionally(error);
      } else if (goesOn()) {
        chained(names, ended);
      } else {
        ended.complete(null);
      }
    });
    return ended;
  }

  private Future<Void> start(String how, Supplier<String> names) {
    return switch (how) {
      case "redis" -> THREADS.submit(() -> inRedis(names));
      case "blocking" -> THREADS.submit(() -> blocking(names));
      default -> chained(names, new CompletableFuture<>());
    };
  }

  public static void main(String[] style) throws Exception {
    BufferedReader orders = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = orders.readLine(); line != null; line = orders.readLine()) {
      String[] words = line.split(" ");
      long beganNs = System.nanoTime();
      Pairs round = new Pairs(beganNs + (long) (1e9 * Double.parseDouble(words[3])));
      List<Future<Void>> workers = new ArrayList<>();
      for (int worker = 0; worker < Integer.parseInt(words[1]); worker++) {
        String own = "worker/" + worker;
        Supplier<String> names = words[2].equals("new") ? () -> PREFIX + NUMBER.incrementAndGet() : () -> own;
        workers.add(round.start(words[0].equals("redis") ? "redis" : style[0], names));
      }
      for (Future<Void> worker : workers) {
        worker.get();
      }
      System.out.println(1e9 * round.pairs.get() / (System.nanoTime() - beganNs));
    }
    THREADS.shutdown();
  }
}
