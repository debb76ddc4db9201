// The signatures that the provider is compiled against. They are in no jar.
package net.javacrumbs.shedlock.core;

import java.util.Optional;

public interface LockProvider {
  Optional<SimpleLock> lock(LockConfiguration job);
}
