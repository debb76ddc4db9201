// The signatures that the provider is compiled against. They are in no jar.
package net.javacrumbs.shedlock.core;

import java.time.Instant;

public class LockConfiguration {
  public native String getName();

  public native Instant getLockAtMostUntil();

  public native Instant getLockAtLeastUntil();
}
