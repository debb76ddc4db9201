package driftlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** The functions of libdriftlock. An acquire gives 0 or false if its wait ends without the lock. */
final class Native {
  static {
    NativeLoader.load();
  }

  private Native() {}

  static native long connect(byte[] server, byte[] keyFile, byte[] description, long clientId, int namespace,
      long termNanos, long timeoutNanos, int lockDelayMillis, long resumeWithinNanos, boolean earlyGrants,
      boolean lazy);

  static native void close(long client);

  /** Lets the close release all locks. It does not block. */
  static native void abandon(long client);

  static native void disconnect(long client);

  static native long newStop();

  static native void requestStop(long stop);

  static native void freeStop(long stop);

  static native long acquire(long client, byte[] name, long[] options, byte[] items, long stop);

  /** Gives 0 if the client is closed. */
  static native long startAcquire(long client, byte[] name, long[] options, byte[] items);

  static native void cancel(long client, long operation);

  /** Waits for the outcome of a started acquire, and stores its number in {@code operation}, also if it throws. */
  static native long next(long client, long[] operation);

  static native boolean acquireGroup(long client, byte[][] names, int[] modes, long waitNanos, long stop, long[] locks);

  /** Frees the lock, and tells whether it was held until now. */
  static native boolean release(long lock);

  /** Frees a lock that the program has not used, and ends its least hold. It does not block. */
  static native void decline(long lock);

  static native boolean beginWork(long lock, long graceNanos, boolean stepsDown);

  static native boolean convert(long lock, int mode, long waitNanos, long stop);

  static native void list(long client, byte[] prefix, List<LockInUse> locks);

  static native long token(long lock);

  static native byte[] item(long lock);

  static native boolean isHeld(long lock);

  /** Lets suspended work go on, if it can. Returns false if the lock is lost. */
  static native boolean tryResume(long lock);

  static native long remainingNanos(long lock);

  static native boolean shouldStepDown(long lock);

  static native boolean extend(long lock);

  static native byte[] keep(long lock, long nanos);

  static native void setValue(long lock, byte[] value);

  static native void extendKept(long client, byte[] handle, long nanos);

  static native void releaseKept(long client, byte[] handle);

  static native void query(long client, byte[] name, Consumer<Optional<LockState>> told);

  static native void watch(long client, byte[] name, Consumer<Optional<LockState>> told, long stop);

  static native void reportUsage(byte[] name, double used, double limit);

  static native void reportProgress(long withinNanos);

  // Native code calls the next three.
  private static void add(List<LockInUse> locks, byte[] name, int holders, int waiters, long token, boolean kept) {
    locks.add(new LockInUse(new String(name, UTF_8), holders, waiters, token, kept));
  }

  private static void fail(byte[] code, byte[] cause) {
    throw new DriftlockException(new String(code, UTF_8), new String(cause.length == 0 ? code : cause, UTF_8));
  }

  private static void tell(Consumer<Optional<LockState>> told, boolean known, int holders, int waiters, long token,
      long clientId, byte[] who, byte[] address, byte[] value, boolean kept, boolean followsGap) {
    told.accept(known
        ? Optional.of(new LockState(holders, waiters, token, clientId, new String(who, UTF_8),
            new String(address, UTF_8), value, kept, followsGap))
        : Optional.empty());
  }
}
