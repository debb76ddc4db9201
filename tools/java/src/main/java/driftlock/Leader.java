package driftlock;

/** The work of a leader; see {@link Client#lead}. */
@FunctionalInterface
public interface Leader {
  /** Must return once {@link Lease#isHeld} is false, which {@link Lease#ended} also tells. */
  void lead(Lease lease) throws InterruptedException;
}
