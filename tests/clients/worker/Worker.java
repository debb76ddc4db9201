import driftlock.Client;
import driftlock.ClientBuilder;
import driftlock.DriftlockException;
import driftlock.Lease;
import driftlock.LockOptions;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;

/** The program of ../workers.py for the JVM. An instance is one command. */
final class Worker {
  private static final Map<String, Client> CLIENTS = new ConcurrentHashMap<>();
  static volatile byte[] garbage;

  private final String[] words;
  private final Client client;

  private Worker(String line) {
    words = line.split(" ");
    client = CLIENTS.get(words[1]);
  }

  public static void main(String[] arguments) {
    new BufferedReader(new InputStreamReader(System.in)).lines()
        .forEach(line -> new Thread(new Worker(line)::obey).start());
    System.exit(0);
  }

  private void obey() {
    switch (words[0]) {
      case "open" -> open();
      case "lead" -> lead();
      case "wait" -> client.tryAcquireAsync(words[2], LockOptions.EXCLUSIVE.holdMin(time(1)), time(0))
          .thenAccept(lease -> lease.orElseThrow().close())
          .whenComplete((nothing, error) -> say(error == null ? "granted" : "over"));
      case "hold" -> hold();
      case "drop" -> drop();
      case "busy" -> busy();
      case "abandon" -> {
        client.abandon();
        say("closed");
      }
      default -> close();
    }
  }

  private void open() {
    ClientBuilder builder = Client.builder().term(time(0)).timeout(time(1)).resumeWithin(time(2));
    Optional.of(words[2]).filter(server -> !server.equals("-")).ifPresent(builder::server);
    Optional.ofNullable(System.getenv("CODE_KEY_FILE")).map(Path::of).ifPresent(builder::keyFile);
    Optional.ofNullable(System.getenv("CODE_CLIENT_ID")).map(Long::valueOf).ifPresent(builder::clientId);
    Optional.ofNullable(System.getenv("CODE_NAMESPACE")).map(Integer::valueOf).ifPresent(builder::namespace);
    try {
      CLIENTS.put(words[1], builder.connect());
      say("opened");
    } catch (DriftlockException | IllegalArgumentException error) {
      System.err.println(error.getMessage());
      say("refused");
    }
  }

  private void hold() {
    try (Lease lease = client.acquire(words[2])) {
      work(lease);
    } catch (DriftlockException | InterruptedException lost) {
      System.err.println(lost.getMessage());
    }
    say("over");
  }

  private void drop() {
    long token = client.acquireAsync(words[2], LockOptions.EXCLUSIVE).join().token();
    System.gc();
    say(token != 0 ? "granted" : "over");
  }

  private void lead() {
    LockOptions options = LockOptions.EXCLUSIVE.holdMax(time(2));
    try {
      client.lead(words[2], time(1).isZero() ? options : options.grace(time(1)), this::work);
    } catch (DriftlockException | InterruptedException closed) {
      say("over");
    }
  }

  private void work(Lease lease) throws InterruptedException {
    say("begin");
    if (!time(3).isZero()) {
      close();
    }
    lease.ended().join();
    say("told");
    Thread.sleep(time(0).toMillis());
    say("end");
  }

  /** Fills the common pool, and keeps the garbage collector at work. */
  private void busy() {
    long end = System.nanoTime() + time(0).toNanos();
    IntStream.range(0, 100).parallel().forEach(task -> {
      while (System.nanoTime() < end) {
        garbage = new byte[1 << 16];
      }
    });
    say("idle");
  }

  private void close() {
    client.close();
    say("closed");
  }

  private Duration time(int index) {
    return Duration.ofMillis(Long.parseLong(words[3 + index]));
  }

  private void say(String word) {
    System.out.print(words[1] + " " + word + "\n");
  }
}
