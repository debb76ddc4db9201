package driftlock;

/** A lock was lost before its release, so another client may have held it meanwhile. */
public final class LockLostException extends DriftlockException {
  private static final long serialVersionUID = 1;

  LockLostException(String name, long token) {
    super("lost", "the lock " + name + " with token " + Long.toUnsignedString(token) + " was lost");
  }
}
