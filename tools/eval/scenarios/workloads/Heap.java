import com.sun.management.GarbageCollectorMXBean;
import com.sun.management.GcInfo;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.util.ArrayDeque;

/**
 * Heap SHARE SECONDS [DRIFTLOCK]: a cache that grows to a share of the heap, among garbage. With
 * DRIFTLOCK, it reports its heap after each collection by that command.
 */
public final class Heap {
  private static final int PIECE = 16 << 10;
  private static volatile byte[] garbage;

  private static long usedAfterCollection() {
    GcInfo last = null;
    for (GarbageCollectorMXBean each : ManagementFactory.getPlatformMXBeans(GarbageCollectorMXBean.class)) {
      GcInfo info = each.getLastGcInfo();
      if (info != null && (last == null || info.getEndTime() > last.getEndTime())) last = info;
    }
    long used = 0;
    for (MemoryPoolMXBean pool : ManagementFactory.getMemoryPoolMXBeans()) {
      if (last != null && pool.getType() == MemoryType.HEAP)
        used += last.getMemoryUsageAfterGc().get(pool.getName()).getUsed();
    }
    return used;
  }

  public static void main(String[] words) throws Exception {
    long limit = Runtime.getRuntime().maxMemory();
    double pieces = Double.parseDouble(words[0]) * limit / PIECE;
    double seconds = Double.parseDouble(words[1]);
    ArrayDeque<byte[]> cache = new ArrayDeque<>();
    long began = System.nanoTime();
    long reported = 0;
    for (boolean serves = false; ; Thread.sleep(100)) {
      double at = (System.nanoTime() - began) / 1e9;
      for (int i = 0; i < 8; ++i) cache.pollFirst();
      while (cache.size() < pieces * Math.min(at / seconds, 1)) cache.addLast(new byte[PIECE]);
      for (int i = 0; i < 100; ++i) garbage = new byte[PIECE];
      long used = words.length > 2 ? usedAfterCollection() : 0;
      if (used != reported) {
        new ProcessBuilder(words[2], "report", "heap", "" + used, "" + limit).inheritIO().start();
        reported = used;
        Thread.sleep(500);
      }
      if (!serves && at > seconds + 8) {
        System.out.println("serves");
        serves = true;
      }
    }
  }
}
