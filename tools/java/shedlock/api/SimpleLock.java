// The signatures that the provider is compiled against. They are in no jar.
package net.javacrumbs.shedlock.core;

public interface SimpleLock {
  void unlock();
}
