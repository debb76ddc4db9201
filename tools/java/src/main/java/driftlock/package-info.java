/** Distributed locks with leases and fencing tokens. Begin with {@link driftlock.Client}. */
package driftlock;
