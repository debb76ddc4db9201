package driftlock;

import java.time.Duration;

/** How a lock is taken. Instances are immutable. */
public final class LockOptions {
  /** One holder. */
  public static final LockOptions EXCLUSIVE = new LockOptions(0, 0, 0, 0, 0, false);
  /** Any number of holders, while nobody holds the lock exclusively. */
  public static final LockOptions SHARED = new LockOptions(1, 0, 0, 0, 0, false);
  private static final int SEMAPHORE = 2;
  private static final int SIZE_MAX = 65_535;

  private final int mode;
  private final int permits;
  private final int size;
  private final long holdMinNanos;
  private final long holdMaxNanos;
  private final boolean standsBy;

  private LockOptions(int mode, int permits, int size, long holdMinNanos, long holdMaxNanos, boolean standsBy) {
    this.mode = mode;
    this.permits = permits;
    this.size = size;
    this.holdMinNanos = holdMinNanos;
    this.holdMaxNanos = holdMaxNanos;
    this.standsBy = standsBy;
  }

  /** Takes {@code permits} of a semaphore that has {@code size}. */
  public static LockOptions semaphore(int permits, int size) {
    Arguments.within("size", size, 1, SIZE_MAX);
    return new LockOptions(SEMAPHORE, Arguments.within("permits", permits, 1, size), size, 0, 0, false);
  }

  /** The lock stays taken for this time after its grant, even if it is released or the program ends. */
  public LockOptions holdMin(Duration time) {
    return new LockOptions(mode, permits, size, Arguments.nanos("holdMin", time), holdMaxNanos, standsBy);
  }

  /** The lock is lost after this time without {@link Lease#extend}. Zero sets no limit. */
  public LockOptions holdMax(Duration time) {
    return new LockOptions(mode, permits, size, holdMinNanos, Arguments.nanos("holdMax", time), standsBy);
  }

  LockOptions asCandidate() {
    return new LockOptions(mode, permits, size, holdMinNanos, holdMaxNanos, true);
  }

  boolean isCandidate() {
    return standsBy;
  }

  int mode() {
    return mode;
  }

  long[] numbers(long waitNanos) {
    return new long[] {mode, permits, size, waitNanos, holdMinNanos, holdMaxNanos, standsBy ? 1 : 0};
  }
}
