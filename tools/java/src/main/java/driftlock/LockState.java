package driftlock;

/**
 * Who has a lock. The fields from {@code token} to {@code kept} are those of the newest holder.
 *
 * @param holders 0 if the lock is free
 * @param waiters the length of the queue
 * @param token 0 if the lock is free
 * @param clientId the id of the holder's key
 * @param who its program, process, host and description, for people
 * @param address where its requests come from
 * @param value see {@link Lease#setValue}
 * @param kept see {@link Lease#keep}
 * @param followsGap in a watch: changes before this one may have been missed
 */
public record LockState(int holders, int waiters, long token, long clientId, String who, String address, byte[] value,
    boolean kept, boolean followsGap) {}
