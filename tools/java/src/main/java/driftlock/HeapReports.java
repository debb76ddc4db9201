package driftlock;

import com.sun.management.GarbageCollectorMXBean;
import com.sun.management.GcInfo;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Reports the heap that the latest collection has left, once a second. It needs the module jdk.management. */
final class HeapReports {
  // These collect only young objects, and nothing frees old garbage until the heap is full.
  private static final Set<String> YOUNG_ONLY = Set.of("Copy", "PS Scavenge", "ZGC Minor Cycles");

  private static int clients;
  private static Future<?> reports;

  private HeapReports() {}

  static synchronized void addClient() {
    if (clients++ == 0 && ModuleLayer.boot().findModule("jdk.management").isPresent()) {
      reports = Threads.TIMER.scheduleWithFixedDelay(HeapReports::report, 1, 1, TimeUnit.SECONDS);
    }
  }

  static synchronized void removeClient() {
    if (--clients == 0 && reports != null) {
      reports.cancel(false);
    }
  }

  private static void report() {
    long used = 0;
    long endedAt = -1;
    for (GarbageCollectorMXBean collector : ManagementFactory.getPlatformMXBeans(GarbageCollectorMXBean.class)) {
      GcInfo latest = collector.getLastGcInfo();
      long left = latest == null || YOUNG_ONLY.contains(collector.getName()) ? 0 : heapAfter(latest);
      if (left > 0 && latest.getEndTime() >= endedAt) { // the pauses of a concurrent collector state no sizes
        used = latest.getEndTime() == endedAt ? Math.min(used, left) : left;
        endedAt = latest.getEndTime();
      }
    }
    if (used > 0) {
      Reports.usage("heap", used, usableHeap());
    }
  }

  /** The parallel collector fails with its survivor space empty, and Shenandoah keeps a twentieth for copying. */
  private static long usableHeap() {
    long usable = 0;
    for (MemoryPoolMXBean pool : ManagementFactory.getMemoryPoolMXBeans()) {
      usable += switch (pool.getName()) {
        case "PS Eden Space", "PS Old Gen" -> pool.getUsage().getMax();
        case "Shenandoah" -> pool.getUsage().getMax() / 20 * 19;
        default -> 0;
      };
    }
    return usable > 0 ? usable : Runtime.getRuntime().maxMemory();
  }

  private static long heapAfter(GcInfo collection) {
    long used = 0;
    for (MemoryPoolMXBean pool : ManagementFactory.getMemoryPoolMXBeans()) {
      if (pool.getType() == MemoryType.HEAP && collection.getMemoryUsageAfterGc().containsKey(pool.getName())) {
        used += collection.getMemoryUsageAfterGc().get(pool.getName()).getUsed();
      }
    }
    return used;
  }
}
