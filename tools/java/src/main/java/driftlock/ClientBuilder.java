package driftlock;

import java.nio.file.Path;
import java.time.Duration;

/** The settings of a {@link Client}. What is not set comes from the environment, as for the driftlock command. */
public final class ClientBuilder {
  private static final int NAMESPACE_MAX = 65_535;
  private static final int LOCK_DELAY_MAX_MILLIS = 60_000;

  private byte[] server = {};
  private byte[] keyFile = {};
  private byte[] description = {};
  private long clientId;
  private int namespace = -1; // the environment decides
  private long termNanos;
  private long timeoutNanos;
  private int lockDelayMillis;
  private long resumeWithinNanos;
  private boolean earlyGrants;
  private boolean lazy;
  private boolean reportHeap = true;

  ClientBuilder() {}

  /** Sets {@code HOST:PORT}; several with commas. */
  public ClientBuilder server(String addresses) {
    server = Arguments.text("server", addresses);
    return this;
  }

  /** Sets the file with this client's key. */
  public ClientBuilder keyFile(Path file) {
    keyFile = Arguments.text("keyFile", file.toString());
    return this;
  }

  /** Chooses a key of that file. */
  public ClientBuilder clientId(long id) {
    clientId = id;
    return this;
  }

  /** Sets the namespace of all locks. */
  public ClientBuilder namespace(int id) {
    namespace = Arguments.within("namespace", id, 0, NAMESPACE_MAX);
    return this;
  }

  /** Sets up to 200 bytes for people who ask who has a lock. */
  public ClientBuilder description(String text) {
    description = Arguments.text("description", text);
    return this;
  }

  /** Asks for this lease term, in place of the node's default. */
  public ClientBuilder term(Duration time) {
    termNanos = Arguments.nanos("term", time);
    return this;
  }

  /** Sets how long to wait for a node's answer; 5 s by default. */
  public ClientBuilder timeout(Duration time) {
    timeoutNanos = Arguments.nanos("timeout", time);
    return this;
  }

  /** Sets how long locks stay taken after the lease has expired, up to a minute. */
  public ClientBuilder lockDelay(Duration time) {
    lockDelayMillis = Arguments.within("lockDelay in milliseconds", time.toMillis(), 0, LOCK_DELAY_MAX_MILLIS);
    return this;
  }

  /** Sets how long locks are suspended after their lease, an hour at most. See {@link Lease#awaitResume}. */
  public ClientBuilder resumeWithin(Duration time) {
    resumeWithinNanos = Arguments.nanos("resumeWithin", time);
    return this;
  }

  /** Lets a node grant a lock before it is asked for. */
  public ClientBuilder earlyGrants(boolean isOn) {
    earlyGrants = isOn;
    return this;
  }

  /** Lets {@link #connect} succeed while no node answers; later calls wait for one. */
  public ClientBuilder lazy(boolean isOn) {
    lazy = isOn;
    return this;
  }

  /** Sets whether this client has the JVM report its heap to the host's agent; true by default. */
  public ClientBuilder reportHeap(boolean isOn) {
    reportHeap = isOn;
    return this;
  }

  /** Opens a session. */
  public Client connect() {
    long client = Threads.call(() -> Native.connect(server, keyFile, description, clientId, namespace,
        termNanos, timeoutNanos, lockDelayMillis, resumeWithinNanos, earlyGrants, lazy));
    return new Client(new Session(client, reportHeap, timeoutNanos));
  }
}
