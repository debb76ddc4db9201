package driftlock;

import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.spi.AbstractInterruptibleChannel;
import java.util.function.LongFunction;

/**
 * Ends one call that waits in the library. It is a channel because that is the JDK's only public way to run code when
 * a thread in a native method is interrupted.
 */
final class Stop extends AbstractInterruptibleChannel {
  private long stop = Native.newStop(); // 0 after its use

  /** Runs the call, which gets the library's stop. Every Stop must be used once. */
  <T> T use(LongFunction<T> call) {
    try {
      return call.apply(stop);
    } finally {
      synchronized (this) {
        Native.freeStop(stop);
        stop = 0;
      }
    }
  }

  <T> T useOnInterrupt(LongFunction<T> call) {
    begin();
    try {
      return use(call);
    } finally {
      try {
        end(true);
      } catch (AsynchronousCloseException interrupted) {
        Thread.currentThread().interrupt(); // the result counts: a grant may have come first
      }
    }
  }

  synchronized void request() {
    Native.requestStop(stop);
  }

  @Override
  protected void implCloseChannel() {
    request();
  }
}
