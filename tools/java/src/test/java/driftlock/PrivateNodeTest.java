package driftlock;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.UncheckedIOException;
import org.junit.jupiter.api.Test;

class PrivateNodeTest extends WithNode {
  @Test
  void hasItsOwnLocksAndLosesOneOnRequest() throws InterruptedException {
    try (PrivateNode node = PrivateNode.start(); Client own = node.connect()) {
      Lease lease = own.tryAcquire(name, LockOptions.EXCLUSIVE).orElseThrow();
      assertTrue(isFree());
      node.loseLock(name);
      until(() -> !lease.isHeld());
    }
  }

  @Test
  void doesNotStartWithAWrongOption() {
    assertThrows(UncheckedIOException.class, () -> PrivateNode.start("no.such=1"));
  }
}
