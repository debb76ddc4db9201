package driftlock;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Loads the native libraries from the jar, or from the folder that the property {@code driftlock.native} names. */
final class NativeLoader {
  private static final String BINDING = "libdriftlock_jni.so";
  private static final List<String> FILES = List.of("libdriftlock.so.1", BINDING);

  private NativeLoader() {}

  static void load() {
    String system = System.getProperty("os.name");
    if (!system.equals("Linux")) {
      throw new UnsatisfiedLinkError(
          "driftlock runs only on Linux, not on " + system + ": run this program in a container");
    }
    String folder = System.getProperty("driftlock.native");
    if (folder != null) {
      System.load(Path.of(folder, BINDING).toAbsolutePath().toString());
      return;
    }
    try {
      loadFromJar();
    } catch (IOException | UnsatisfiedLinkError cause) {
      Error error = new UnsatisfiedLinkError("driftlock cannot load its native library: " + cause + ". " + advice());
      error.initCause(cause);
      throw error;
    }
  }

  private static boolean runsOnMusl() {
    try {
      return Files.readString(Path.of("/proc/self/maps")).contains("ld-musl-");
    } catch (IOException unknown) {
      return false;
    }
  }

  private static String advice() {
    return "A release's jar needs glibc 2.28 or musl 1.2. "
        + "java.io.tmpdir must be writable and not noexec; or name a folder with " + FILES
        + " in the property driftlock.native";
  }

  private static void loadFromJar() throws IOException {
    String system = "linux-" + System.getProperty("os.arch") + (runsOnMusl() ? "-musl" : "");
    Path folder = Files.createTempDirectory("driftlock").toAbsolutePath(); // only its owner may enter it
    try {
      for (String name : FILES) {
        try (InputStream content = NativeLoader.class.getResourceAsStream("native/" + system + "/" + name)) {
          if (content == null) {
            throw new IOException("this jar has no " + name + " for " + system);
          }
          Files.copy(content, folder.resolve(name));
        }
      }
      System.load(folder.resolve(BINDING).toString());
    } finally {
      for (String name : FILES) {
        folder.resolve(name).toFile().delete();
      }
      folder.toFile().delete();
    }
  }
}
