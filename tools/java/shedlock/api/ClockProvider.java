// The signatures that the provider is compiled against. They are in no jar.
package net.javacrumbs.shedlock.core;

import java.time.Instant;

public class ClockProvider {
  public static native Instant now();
}
