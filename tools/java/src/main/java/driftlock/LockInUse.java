package driftlock;

/**
 * A lock that somebody holds or waits for.
 *
 * @param name its full name
 * @param holders the number of its holders
 * @param waiters the length of its queue
 * @param token that of the newest holder
 * @param kept see {@link Lease#keep}
 */
public record LockInUse(String name, int holders, int waiters, long token, boolean kept) {}
