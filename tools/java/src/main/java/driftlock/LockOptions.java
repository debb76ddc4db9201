package driftlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.Collection;
import java.util.function.Consumer;

/** How a lock is taken. Instances are immutable. */
public final class LockOptions {
  /** One holder. */
  public static final LockOptions EXCLUSIVE = new LockOptions(0, 0, 0);
  /** Any number of holders, while nobody holds the lock exclusively. */
  public static final LockOptions SHARED = new LockOptions(1, 0, 0);
  private static final int SEMAPHORE = 2;
  private static final int SIZE_MAX = 65_535;
  private static final int PRIORITY_MAX = 100;
  private static final long GRACE_NANOS = 1_000_000_000;

  private final Terms terms;

  // It is changed only before it belongs to an instance, whose final field then publishes it.
  private static final class Terms implements Cloneable {
    int mode;
    int permits;
    int size;
    long holdMinNanos;
    long holdMaxNanos;
    boolean standsBy;
    boolean resizes;
    long graceNanos = GRACE_NANOS;
    int priority;
    boolean asksToYield;
    byte[] items; // each ends with a zero byte; null unless the name is a pool

    Terms changed(Consumer<Terms> change) {
      try {
        Terms copy = (Terms) clone();
        change.accept(copy);
        return copy;
      } catch (CloneNotSupportedException impossible) {
        throw new AssertionError(impossible);
      }
    }
  }

  private LockOptions(int mode, int permits, int size) {
    this(new Terms().changed(first -> {
      first.mode = mode;
      first.permits = permits;
      first.size = size;
    }));
  }

  private LockOptions(Terms terms) {
    this.terms = terms;
  }

  private LockOptions with(Consumer<Terms> change) {
    return new LockOptions(terms.changed(change));
  }

  /** Takes {@code permits} of a semaphore that has {@code size}. */
  public static LockOptions semaphore(int permits, int size) {
    Arguments.within("size", size, 1, SIZE_MAX);
    return new LockOptions(SEMAPHORE, Arguments.within("permits", permits, 1, size), size);
  }

  /** The lock stays taken for this time after its grant, even if it is released or the program ends. */
  public LockOptions holdMin(Duration time) {
    long nanos = Arguments.nanos("holdMin", time);
    return with(next -> next.holdMinNanos = nanos);
  }

  /** The lock is lost after this time without {@link Lease#extend}. Zero sets no limit. */
  public LockOptions holdMax(Duration time) {
    long nanos = Arguments.nanos("holdMax", time);
    return with(next -> next.holdMaxNanos = nanos);
  }

  /** Gives a semaphore that is in use with another size the size of these options. */
  public LockOptions resizing() {
    if (terms.mode != SEMAPHORE) {
      throw new IllegalStateException("only a semaphore can be resized");
    }
    return with(next -> next.resizes = true);
  }

  /** For {@link Client#lead}: the leader's time to stop once its lease is not held; one second by default. */
  public LockOptions grace(Duration time) {
    long nanos = Arguments.nanos("grace", time);
    return with(next -> next.graceNanos = nanos);
  }

  /** The wait passes those of a lower priority, which is 0 to 100, and 0 by default. */
  public LockOptions priority(int priority) {
    Arguments.within("priority", priority, 0, PRIORITY_MAX);
    return with(next -> next.priority = priority);
  }

  /** Holders of a lower {@link #priority} are asked to step down: see {@link Lease#shouldStepDown}. */
  public LockOptions askingToYield() {
    if (terms.priority == 0) {
      throw new IllegalStateException("askingToYield needs a priority above 0");
    }
    return with(next -> next.asksToYield = true);
  }

  /** The name is that of a pool, and the lock is whichever of these items is free: see {@link Lease#item}. */
  public static LockOptions anyOf(Collection<String> items) {
    if (items.isEmpty() || items.stream().anyMatch(item -> item.contains("\0"))) {
      throw new IllegalArgumentException("a pool needs at least one item, and its items have no zero byte");
    }
    byte[] listed = (String.join("\0", items) + "\0").getBytes(UTF_8);
    return EXCLUSIVE.with(next -> next.items = listed);
  }

  byte[] items() {
    return terms.items;
  }

  LockOptions asCandidate() {
    return with(next -> next.standsBy = true);
  }

  long graceNanos() {
    return terms.graceNanos;
  }

  int mode() {
    return terms.mode;
  }

  long[] numbers(long waitNanos) {
    return new long[] {terms.mode, terms.permits, terms.size, waitNanos, terms.holdMinNanos, terms.holdMaxNanos,
        terms.standsBy ? 1 : 0, terms.resizes ? 1 : 0, terms.standsBy ? terms.graceNanos : 0, terms.priority,
        terms.asksToYield ? 1 : 0};
  }
}
