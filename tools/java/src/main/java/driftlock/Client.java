package driftlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongFunction;

/**
 * A session with the lock service. One serves all threads of a program, and its locks keep them apart as they keep
 * machines apart. Calls throw {@link DriftlockException} if no node answers, or if the node refuses.
 *
 * <p>If the node is silent, a limited wait ends within 750 ms of its limit.
 *
 * <p>If a grant comes just before an interrupt, the call returns the lock and the thread keeps its interrupt status.
 */
public final class Client implements AutoCloseable {
  final Session session;
  private final Waits waits;
  private final Map<DistributedLock.Owner, DistributedLock.Hold> holds = new ConcurrentHashMap<>();

  Client(Session session) {
    this.session = session;
    waits = new Waits(session);
  }

  /** Connects as the environment says. */
  public static Client connect() {
    return builder().connect();
  }

  /** Begins the settings of a client. */
  public static ClientBuilder builder() {
    return new ClientBuilder();
  }

  /** Returns a reentrant lock whose hold belongs to a thread. It is the write lock of {@link #readWriteLock}. */
  public DistributedLock lock(String name) {
    return new DistributedLock(this, holds, name, true);
  }

  /** Returns a reentrant lock for many readers or one writer. */
  public DistributedReadWriteLock readWriteLock(String name) {
    return new DistributedReadWriteLock(new DistributedLock(this, holds, name, false), lock(name));
  }

  /** Waits for an exclusive lock. A lease is not reentrant: a second one of the same name waits for the first. */
  public Lease acquire(String name) throws InterruptedException {
    return acquire(name, LockOptions.EXCLUSIVE);
  }

  /** Waits for a lock. */
  public Lease acquire(String name, LockOptions options) throws InterruptedException {
    return tryAcquire(name, options, Duration.ofNanos(Arguments.FOREVER)).orElseThrow(() -> endedWait(name));
  }

  /** Takes a lock if it is free. */
  public Optional<Lease> tryAcquire(String name, LockOptions options) {
    return take(name, options, 0, false);
  }

  /** Waits for a lock, for that time at most. */
  public Optional<Lease> tryAcquire(String name, LockOptions options, Duration wait) throws InterruptedException {
    Threads.throwIfInterrupted();
    return unlessInterrupted(take(name, options, Arguments.waitNanos(wait), true));
  }

  /**
   * Waits for a lock without a thread. If the program cancels or completes this very future, as {@code orTimeout} does,
   * the wait leaves the queue, and a grant that crosses that is released. A timeout of {@code get}, or of a dependent
   * future, leaves the wait in the queue, and its lease is released only when the collector finds this future
   * unreachable. So prefer {@link #tryAcquireAsync}.
   */
  public CompletableFuture<Lease> acquireAsync(String name, LockOptions options) {
    return startAsync(name, options, Arguments.FOREVER, lease -> lease.orElseThrow(() -> endedWait(name)));
  }

  /** Like {@link #acquireAsync}, for that time at most. */
  public CompletableFuture<Optional<Lease>> tryAcquireAsync(String name, LockOptions options, Duration wait) {
    return startAsync(name, options, Arguments.waitNanos(wait), lease -> lease);
  }

  /** Waits for 1 to 16 exclusive locks, and takes all or none. Groups do not deadlock with each other. */
  public LeaseGroup acquireAll(String... names) throws InterruptedException {
    return tryAcquireAll(List.of(names), List.of(), Duration.ofNanos(Arguments.FOREVER))
        .orElseThrow(() -> endedWait(Arrays.toString(names)));
  }

  /** Waits for a group of exclusive and shared locks, for that time at most. */
  public Optional<LeaseGroup> tryAcquireAll(List<String> exclusive, List<String> shared, Duration wait)
      throws InterruptedException {
    Threads.throwIfInterrupted();
    List<String> names = new ArrayList<>(exclusive);
    int[] modes = new int[names.size() + shared.size()];
    Arrays.fill(modes, names.size(), modes.length, LockOptions.SHARED.mode());
    names.addAll(shared);
    byte[][] keys = names.stream().map(Arguments::name).toArray(byte[][]::new);
    long waitNanos = Arguments.waitNanos(wait);
    Optional<LeaseGroup> group = Threads.callInterruptibly(stop -> session.use(client -> {
      long[] locks = new long[keys.length];
      if (!Native.acquireGroup(client, keys, modes, waitNanos, stop, locks)) {
        return Optional.empty();
      }
      List<Lease> leases = new ArrayList<>();
      for (int i = 0; i < locks.length; i++) {
        Lease.of(session, names.get(i), locks[i]).ifPresent(leases::add);
      }
      if (leases.size() < locks.length) {
        leases.forEach(Lease::decline);
        return Optional.empty();
      }
      return Optional.of(new LeaseGroup(List.copyOf(leases)));
    }));
    group.ifPresent(taken -> taken.leases().forEach(Lease::setTaker));
    return unlessInterrupted(group);
  }

  /**
   * Waits to be the leader, also through outages, and then calls it on this thread. If it ends because its lease is
   * no longer held, the client competes again. Otherwise the lock is released, and this call ends.
   */
  public void lead(String name, Leader leader) throws InterruptedException {
    lead(name, LockOptions.EXCLUSIVE, leader);
  }

  /** Takes part in an election, with options such as {@link LockOptions#holdMax} or {@link LockOptions#grace}. */
  public void lead(String name, LockOptions options, Leader leader) throws InterruptedException {
    Election.run(this, name, options, Objects.requireNonNull(leader));
  }

  /** Tells who has the lock. */
  public LockState query(String name) {
    byte[] key = Arguments.name(name);
    AtomicReference<Optional<LockState>> state = new AtomicReference<>();
    return call(client -> {
      Native.query(client, key, state::set);
      return state.get().orElseThrow();
    });
  }

  /** Returns the locks in use whose names begin with the prefix, sorted by name. */
  public List<LockInUse> list(String prefix) {
    byte[] text = prefix.isEmpty() ? new byte[0] : Arguments.name(prefix);
    return call(client -> {
      List<LockInUse> locks = new ArrayList<>();
      Native.list(client, text, locks);
      return locks;
    });
  }

  /** Tells the state at once, and after each change of holder or value. It is empty while no node can tell it. */
  public Watch watch(String name, Consumer<Optional<LockState>> listener) {
    return new Watch(session, Arguments.name(name), Objects.requireNonNull(listener));
  }

  /** Keeps the lock with this handle for at least that time from now. */
  public void extendKept(String handle, Duration time) {
    byte[] text = Arguments.text("the handle", handle);
    long nanos = Arguments.nanos("the time to keep a lock", time);
    call(client -> {
      Native.extendKept(client, text, nanos);
      return null;
    });
  }

  /** Ends the keeping of the lock with this handle. */
  public void releaseKept(String handle) {
    byte[] text = Arguments.text("the handle", handle);
    call(client -> {
      Native.releaseKept(client, text);
      return null;
    });
  }

  /**
   * Ends all waits and watches, and makes {@link Lease#isHeld} false. Once leaders and scheduled jobs have returned,
   * and other threads have closed their leases, it releases the locks that are left. It waits for that, for the
   * client's timeout or a leader's grace, and the close then follows the work. If a leader or a job calls it, it
   * returns at once.
   */
  @Override
  public void close() {
    session.close(false);
  }

  /** Like {@link #close}, but releases all locks at once, even if work still runs under them. */
  public void abandon() {
    session.close(true);
  }

  static DriftlockException endedWait(String name) {
    return new DriftlockException("cancelled", "the node has ended the wait for " + name);
  }

  Optional<Lease> take(String name, LockOptions options, long waitNanos, boolean isInterruptible) {
    Optional<Lease> lease = await(name, options, waitNanos, isInterruptible);
    lease.ifPresent(Lease::setTaker);
    return lease;
  }

  /** A platform thread sends and receives by itself. A virtual thread parks, so it needs no carrier meanwhile. */
  private Optional<Lease> await(String name, LockOptions options, long waitNanos, boolean isInterruptible) {
    if (Threads.isVirtual()) {
      Waits.Wait wait = waits.start(name, options, waitNanos);
      return isInterruptible ? Threads.await(wait.result, wait::cancel) : Threads.join(wait.result);
    }
    byte[] key = Arguments.name(name);
    LongFunction<Optional<Lease>> acquire = stop -> session.use(client ->
        Lease.of(session, name, Native.acquire(client, key, options.numbers(waitNanos), options.items(), stop)));
    return unlessClosed(isInterruptible ? Threads.callInterruptibly(acquire) : acquire.apply(0));
  }

  private <T> CompletableFuture<T> startAsync(
      String name, LockOptions options, long waitNanos, Function<Optional<Lease>, T> shape) {
    Waits.Wait wait = waits.start(name, options, waitNanos);
    Grant<T> future = new Grant<>(wait::cancel);
    wait.result.whenCompleteAsync((lease, error) -> {
      try {
        T result = shape.apply(Threads.join(wait.result));
        lease.ifPresentOrElse(granted -> future.deliver(result, granted), () -> future.complete(result));
      } catch (RuntimeException failure) {
        future.completeExceptionally(failure);
      }
    }, Threads.POOL);
    return future;
  }

  private <T> T call(LongFunction<T> call) {
    return Threads.call(() -> session.use(call));
  }

  private <T> Optional<T> unlessInterrupted(Optional<T> granted) throws InterruptedException {
    if (granted.isEmpty()) {
      Threads.throwIfInterrupted();
    }
    return unlessClosed(granted);
  }

  private <T> Optional<T> unlessClosed(Optional<T> granted) {
    if (granted.isEmpty() && session.isClosed()) {
      throw Session.closedError();
    }
    return granted;
  }
}
