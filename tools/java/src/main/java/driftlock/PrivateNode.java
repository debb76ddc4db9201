package driftlock;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A node for a program's own tests. It needs the programs {@code driftlock} and {@code driftlockd}. */
public final class PrivateNode implements AutoCloseable {
  // The node ends with that input, so it ends with this process too.
  private static final String SCRIPT = "printenv DRIFTLOCK_SERVER DRIFTLOCK_KEY_FILE; read -r _";

  private final Process process;
  private final String server;
  private final Path keyFile;

  private PrivateNode(Process process, String server, Path keyFile) {
    this.process = process;
    this.server = server;
    this.keyFile = keyFile;
  }

  /** Runs a node until {@link #close}. The options are the node's, such as {@code lease.term_default_ms=1000}. */
  public static PrivateNode start(String... options) {
    List<String> words = new ArrayList<>(List.of("driftlock", "--config", "/dev/null", "dev"));
    for (String option : options) {
      words.add("--set=" + option);
    }
    words.addAll(List.of("--", "sh", "-c", SCRIPT));
    try {
      Process process = new ProcessBuilder(words).redirectError(ProcessBuilder.Redirect.INHERIT).start();
      BufferedReader lines = process.inputReader();
      String server = lines.readLine();
      String keyFile = lines.readLine();
      if (keyFile == null) {
        throw new IOException("the private node does not start; the standard error has the cause");
      }
      return new PrivateNode(process, server, Path.of(keyFile));
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /** A builder for clients of this node. */
  public ClientBuilder builder() {
    return Client.builder().server(server).keyFile(keyFile).clientId(1);
  }

  /** A new client of this node. Close it before the node. */
  public Client connect() {
    return builder().connect();
  }

  /** Takes a lock in namespace 0 from its holders. They learn of the loss a moment later. */
  public void loseLock(String name) {
    loseLock(0, name);
  }

  /** The same in any namespace. */
  public void loseLock(int namespace, String name) {
    try {
      Process order = new ProcessBuilder("driftlock", "--config", "/dev/null", "--admin",
          keyFile.resolveSibling("admin.sock").toString(), "--namespace=" + namespace, "force-release", "--now",
          "--", name)
          .redirectErrorStream(true).start();
      String said = new String(order.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      if (order.onExit().join().exitValue() != 0) {
        throw new IOException(said.strip());
      }
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /** Ends the node, and removes its files. */
  @Override
  public void close() {
    try {
      process.getOutputStream().close();
    } catch (IOException error) {
      process.destroy();
    }
    process.onExit().join();
  }
}
