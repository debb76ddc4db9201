package driftlock;

import java.util.List;

/**
 * The locks of a group, which were granted together.
 *
 * @param leases the exclusive locks and then the shared ones, each in the order in which they were named
 */
public record LeaseGroup(List<Lease> leases) implements AutoCloseable {
  /** Returns whether all locks are still held. */
  public boolean isHeld() {
    return leases.stream().allMatch(Lease::isHeld);
  }

  /**
   * Releases all locks.
   *
   * @throws LockLostException if one was lost before
   */
  @Override
  public void close() {
    Lease lost = null;
    for (Lease lease : leases) {
      if (!lease.release()) {
        lost = lease;
      }
    }
    if (lost != null) {
      throw new LockLostException(lost.name(), lost.token());
    }
  }
}
