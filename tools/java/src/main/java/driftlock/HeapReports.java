package driftlock;

import com.sun.management.GarbageCollectorMXBean;
import com.sun.management.GcInfo;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** Reports the heap that the latest collection has left, once a second. It needs the module jdk.management. */
final class HeapReports {
  private static final AtomicBoolean STARTED = new AtomicBoolean();

  private HeapReports() {}

  static void start() {
    if (!STARTED.getAndSet(true) && ModuleLayer.boot().findModule("jdk.management").isPresent()) {
      Threads.TIMER.scheduleWithFixedDelay(HeapReports::report, 1, 1, TimeUnit.SECONDS);
    }
  }

  private static void report() {
    long used = 0;
    long endedAt = -1;
    for (GarbageCollectorMXBean collector : ManagementFactory.getPlatformMXBeans(GarbageCollectorMXBean.class)) {
      GcInfo latest = collector.getLastGcInfo();
      long left = latest == null ? 0 : heapAfter(latest);
      if (left > 0 && latest.getEndTime() >= endedAt) { // the pauses of a concurrent collector state no sizes
        used = latest.getEndTime() == endedAt ? Math.min(used, left) : left;
        endedAt = latest.getEndTime();
      }
    }
    if (used > 0) {
      Reports.usage("heap", used, Runtime.getRuntime().maxMemory());
    }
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
