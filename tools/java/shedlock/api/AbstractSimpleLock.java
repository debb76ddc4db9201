// The signatures that the provider is compiled against. They are in no jar.
package net.javacrumbs.shedlock.core;

public abstract class AbstractSimpleLock implements SimpleLock {
  protected AbstractSimpleLock(LockConfiguration job) {
  }

  @Override
  public final native void unlock();

  protected abstract void doUnlock();
}
