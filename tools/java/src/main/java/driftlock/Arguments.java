package driftlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** Checks what a program passes, and converts it for the library. */
final class Arguments {
  static final long FOREVER = Long.MAX_VALUE;
  private static final int NAME_BYTES_MAX = 1024;

  private Arguments() {}

  static byte[] name(String name) {
    byte[] bytes = name.getBytes(UTF_8);
    if (bytes.length == 0 || bytes.length > NAME_BYTES_MAX) {
      throw new IllegalArgumentException("a lock's name has 1 to " + NAME_BYTES_MAX + " bytes, not " + bytes.length);
    }
    if (!new String(bytes, UTF_8).equals(name)) {
      throw new IllegalArgumentException("a lock's name must be Unicode: this one has a lone surrogate");
    }
    return bytes;
  }

  static byte[] text(String what, String text) {
    if (text.indexOf(0) >= 0) {
      throw new IllegalArgumentException(what + " has a zero byte");
    }
    return text.getBytes(UTF_8);
  }

  static long nanos(String what, Duration time) {
    if (time.isNegative()) {
      throw new IllegalArgumentException(what + " is negative: " + time);
    }
    return TimeUnit.NANOSECONDS.convert(time); // saturates at FOREVER
  }

  /** As in java.util.concurrent, a negative wait is no wait. */
  static long waitNanos(Duration wait) {
    return Math.max(0, TimeUnit.NANOSECONDS.convert(wait));
  }

  static int within(String what, long number, int least, int most) {
    if (number < least || number > most) {
      throw new IllegalArgumentException(what + " must be " + least + " to " + most + ", not " + number);
    }
    return (int) number;
  }
}
