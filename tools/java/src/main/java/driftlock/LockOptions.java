package driftlock;

import java.time.Duration;

/** How a lock is taken. Instances are immutable. */
public final class LockOptions {
  /** One holder. */
  public static final LockOptions EXCLUSIVE = new LockOptions(0, 0, 0);
  /** Any number of holders, while nobody holds the lock exclusively. */
  public static final LockOptions SHARED = new LockOptions(1, 0, 0);
  private static final int SEMAPHORE = 2;
  private static final int SIZE_MAX = 65_535;
  private static final long GRACE_NANOS = 1_000_000_000;

  private final int mode;
  private final int permits;
  private final int size;
  private final long holdMinNanos;
  private final long holdMaxNanos;
  private final boolean standsBy;
  private final boolean resizes;
  private final long graceNanos;

  private LockOptions(int mode, int permits, int size) {
    this(mode, permits, size, 0, 0, false, false, GRACE_NANOS);
  }

  private LockOptions(int mode, int permits, int size, long holdMinNanos, long holdMaxNanos, boolean standsBy,
      boolean resizes, long graceNanos) {
    this.mode = mode;
    this.permits = permits;
    this.size = size;
    this.holdMinNanos = holdMinNanos;
    this.holdMaxNanos = holdMaxNanos;
    this.standsBy = standsBy;
    this.resizes = resizes;
    this.graceNanos = graceNanos;
  }

  /** Takes {@code permits} of a semaphore that has {@code size}. */
  public static LockOptions semaphore(int permits, int size) {
    Arguments.within("size", size, 1, SIZE_MAX);
    return new LockOptions(SEMAPHORE, Arguments.within("permits", permits, 1, size), size);
  }

  /** The lock stays taken for this time after its grant, even if it is released or the program ends. */
  public LockOptions holdMin(Duration time) {
    long nanos = Arguments.nanos("holdMin", time);
    return new LockOptions(mode, permits, size, nanos, holdMaxNanos, standsBy, resizes, graceNanos);
  }

  /** The lock is lost after this time without {@link Lease#extend}. Zero sets no limit. */
  public LockOptions holdMax(Duration time) {
    long nanos = Arguments.nanos("holdMax", time);
    return new LockOptions(mode, permits, size, holdMinNanos, nanos, standsBy, resizes, graceNanos);
  }

  /** Gives a semaphore that is in use with another size the size of these options. */
  public LockOptions resizing() {
    if (mode != SEMAPHORE) {
      throw new IllegalStateException("only a semaphore can be resized");
    }
    return new LockOptions(mode, permits, size, holdMinNanos, holdMaxNanos, standsBy, true, graceNanos);
  }

  /** For {@link Client#lead}: the leader's time to stop once its lease is not held; one second by default. */
  public LockOptions grace(Duration time) {
    long nanos = Arguments.nanos("grace", time);
    return new LockOptions(mode, permits, size, holdMinNanos, holdMaxNanos, standsBy, resizes, nanos);
  }

  LockOptions asCandidate() {
    return new LockOptions(mode, permits, size, holdMinNanos, holdMaxNanos, true, resizes, graceNanos);
  }

  long graceNanos() {
    return graceNanos;
  }

  int mode() {
    return mode;
  }

  long[] numbers(long waitNanos) {
    return new long[] {mode, permits, size, waitNanos, holdMinNanos, holdMaxNanos, standsBy ? 1 : 0, resizes ? 1 : 0,
        standsBy ? graceNanos : 0};
  }
}
