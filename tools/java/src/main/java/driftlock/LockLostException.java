package driftlock;

/** A lock was lost before its release, so another client may have held it meanwhile. */
public final class LockLostException extends DriftlockException {
  private static final long serialVersionUID = 1;

  /** The lock's name. */
  private final String name;
  /** The token of the lost hold. */
  private final long token;

  LockLostException(String name, long token) {
    super("lost", "the lock " + name + " with token " + Long.toUnsignedString(token) + " was lost");
    this.name = name;
    this.token = token;
  }

  boolean concerns(Lease lease) {
    return name.equals(lease.name()) && token == lease.token();
  }
}
