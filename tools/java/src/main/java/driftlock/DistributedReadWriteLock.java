package driftlock;

import java.util.concurrent.locks.ReadWriteLock;

/**
 * Both sides of one name.
 *
 * @param readLock takes it shared
 * @param writeLock takes it exclusively
 */
public record DistributedReadWriteLock(DistributedLock readLock, DistributedLock writeLock) implements ReadWriteLock {}
