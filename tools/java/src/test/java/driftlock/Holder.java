package driftlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Holds the locks that its arguments name. After each line of input it tells how many it still has. {@code pause MS}
 * causes one collection of that length, {@code leak} fills the heap until the JVM dies, and {@code unlock} ends it.
 * {@code lead} makes it a leader whose progress is overdue.
 */
final class Holder {
  private static final int PIECE = 16 << 10;
  private static volatile Object garbage;

  private Holder() {}

  public static void main(String[] names) throws Exception {
    try (Client client = Client.connect()) {
      List<Lease> leases = new ArrayList<>();
      for (String name : names) {
        leases.add(client.acquire(name));
      }
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
      for (String line = input.readLine(); line != null && !line.equals("unlock"); line = input.readLine()) {
        if (line.startsWith("pause ")) {
          pause(Long.parseLong(line.substring("pause ".length())));
        } else if (line.equals("lead")) {
          client.lead("boss", Holder::lead);
        }
        System.out.println("held " + leases.stream().filter(Lease::isHeld).count());
        if (line.equals("leak")) {
          leak();
        }
      }
      System.out.println("released " + leases.stream().filter(Lease::release).count());
    }
  }

  private static void lead(Lease lease) {
    Reports.progress(Duration.ofSeconds(1));
    System.out.println("leads");
    lease.ended().join();
    System.out.println(lease.shouldStepDown() ? "steps down" : "is lost");
  }

  /** Adds objects that refer to each other at random, until a full collection takes that long. */
  private static void pause(long millis) {
    List<Object[]> graph = new ArrayList<>();
    Random random = new Random(1);
    for (long took = 0; took < millis; ) {
      for (int more = graph.size() / 2 + 1_000_000; more > 0; more--) {
        graph.add(new Object[] {graph.isEmpty() ? null : graph.get(random.nextInt(graph.size()))});
      }
      long before = collectionMillis();
      System.gc();
      took = collectionMillis() - before;
      System.out.println("paused for " + took + " ms with " + graph.size() + " objects");
    }
  }

  private static long collectionMillis() {
    return ManagementFactory.getGarbageCollectorMXBeans().stream()
        .mapToLong(GarbageCollectorMXBean::getCollectionTime).sum();
  }

  private static void leak() throws InterruptedException {
    List<byte[]> leaked = new ArrayList<>();
    while (true) {
      for (int i = 0; i < 16; i++) {
        leaked.add(new byte[PIECE]);
      }
      for (int i = 0; i < 100; i++) {
        garbage = new byte[PIECE];
      }
      Thread.sleep(100);
    }
  }
}
