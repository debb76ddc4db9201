package driftlock;

import java.time.Duration;

/** Tells the host's agent what the kernel cannot see. The calls never block, and do nothing without an agent. */
public final class Reports {
  private Reports() {}

  /** Reports the use and the limit of one of the program's own resources, whose name has up to 15 bytes. */
  public static void usage(String name, double used, double limit) {
    Native.reportUsage(Arguments.text("the name", name), used, limit);
  }

  /** Reports that the program makes progress, and will say so again within that time. Zero lets the agent learn it. */
  public static void progress(Duration within) {
    Native.reportProgress(Arguments.nanos("within", within));
  }
}
