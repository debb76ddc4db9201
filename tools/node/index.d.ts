// The public interface. All times are in milliseconds.
/// <reference lib="esnext.disposable" />

export type LockMode = "exclusive" | "shared";

/** What is left out comes from the environment, as for the `driftlock` command. */
export interface ClientOptions {
  /** `HOST:PORT`; several with commas. */
  server?: string;
  keyFile?: string;
  /** Which key of the file. */
  clientId?: bigint | number;
  namespace?: number;
  /** The lease term; by default the node's. */
  term?: number;
  /** How long to wait for a node's answer; 5,000 by default. */
  timeout?: number;
  /** How long locks stay taken after the lease has expired, up to 60,000. */
  lockDelay?: number;
  /** If a lease runs out, its locks are suspended for up to this time, an hour at most. See `Lock.awaitResume`. */
  resumeWithin?: number;
  /** Up to 200 bytes for people who ask who has a lock. */
  description?: string;
  earlyGrants?: boolean;
  /** Whether the main thread reports its heap to the host's agent; true by default. */
  reportHeap?: boolean;
}

export interface RankOptions {
  /** 0 to 100; a higher one is served first. */
  priority?: number;
  /** Holders of a lower priority are asked to step down. */
  askToYield?: boolean;
  /** Makes the name that of a pool. The lock is whichever of these items is free: see `Lock.item`. */
  anyOf?: readonly string[];
}

export interface LockOptions extends RankOptions {
  mode?: LockMode;
  /** Does not wait: a busy lock gives `null`. */
  ifAvailable?: boolean;
  /** Ends the wait. It has no effect after the grant. */
  signal?: AbortSignal;
  /** Not supported: an operator runs `driftlock force-release`. */
  steal?: false;
  /** Makes the lock a semaphore with this number of permits. */
  size?: number;
  /** How many of them to take; 1 by default. */
  permits?: number;
  /** Gives a semaphore that is in use with another size this `size`. */
  resize?: boolean;
  /** For `request`: `lock.signal` aborts this long before another client can get the lock; 1,000 by default. */
  grace?: number;
  /** The lock stays taken for this time after its grant, even if the program ends. */
  holdMin?: number;
  /** The lock is lost after this time without `extend()`. */
  holdMax?: number;
}

export type GroupOptions = Pick<LockOptions, "mode" | "ifAvailable" | "signal" | "grace">;

export interface LeadOptions extends RankOptions {
  /** Ends the candidacy, and aborts the leader's `lock.signal`. */
  signal?: AbortSignal;
  /** What watchers get as the lock's value, such as the leader's address. */
  value?: string | Uint8Array;
  /** The leader's time to stop after `lock.signal` has aborted; 1,000 by default. */
  grace?: number;
  holdMax?: number;
}

export interface Lock extends AsyncDisposable {
  readonly name: string;
  /** With `anyOf`: the item that was granted. */
  readonly item: string | undefined;
  readonly mode: LockMode;
  /** The fencing token, which rises with every grant. */
  readonly token: bigint;
  /** False from the moment at which a node might grant the lock to another client. */
  readonly held: boolean;
  /** Aborts when the lock is lost, suspended or released, or when its callback must stop. A resumed lock has a new one. */
  readonly signal: AbortSignal;
  /** How long the lock is sure to be held without another renewal. */
  readonly remaining: number;
  /** Whether a waiter of a higher priority asks for the lock, or a node expects this program to fail soon. */
  readonly shouldStepDown: boolean;
  /** Waits while the lock is suspended. True if it is held, with the same token; false if it is lost. */
  awaitResume(): Promise<boolean>;
  /** Starts `holdMax` anew. False if the lock is lost. */
  extend(): boolean;
  /** Keeps the lock taken for this time, whatever becomes of the program. Gives its handle. */
  keep(duration: number): Promise<string>;
  /** Sets up to 1,024 bytes that `state()` and `watch()` give. */
  setValue(value: string | Uint8Array): Promise<void>;
  /** Makes a shared lock exclusive, with a new token. After an abort or a refusal it is held as before. */
  upgrade(options?: { signal?: AbortSignal }): Promise<void>;
  /** Makes an exclusive lock shared. */
  downgrade(): Promise<void>;
  /** Rejects with the code `lost` if the lock was lost before. Later calls give the same promise. */
  release(): Promise<void>;
}

export interface LockState {
  holders: number;
  waiters: number;
  /** The token of the newest holder, or 0. The next five fields are that holder's too. */
  token: bigint;
  clientId: bigint;
  who: string;
  address: string;
  value: Uint8Array;
  kept: boolean;
  /** In a watch: changes before this one may have been missed. */
  followsGap: boolean;
}

export interface LockInUse extends Pick<LockState, "holders" | "waiters" | "token" | "kept"> {
  name: string;
}

/** One session. It connects at its first call, and again at the next call if that fails. */
export class LockManager implements AsyncDisposable {
  constructor(options?: ClientOptions);
  /** Holds the lock until the callback's promise settles. If the lock was lost, it rejects with the code `lost`. */
  request<T>(name: string, callback: (lock: Lock) => T): Promise<Awaited<T>>;
  request<T>(name: string, options: LockOptions & { ifAvailable?: false }, callback: (lock: Lock) => T): Promise<Awaited<T>>;
  request<T>(name: string, options: LockOptions, callback: (lock: Lock | null) => T): Promise<Awaited<T>>;
  /** A group of 1 to 16 locks: all or none. Groups do not deadlock with each other. */
  request<T>(names: string[], callback: (locks: Lock[]) => T): Promise<Awaited<T>>;
  request<T>(names: string[], options: GroupOptions & { ifAvailable?: false }, callback: (locks: Lock[]) => T): Promise<Awaited<T>>;
  request<T>(names: string[], options: GroupOptions, callback: (locks: Lock[] | null) => T): Promise<Awaited<T>>;
  /** Gives a lock for `await using`, or to `release()`. */
  acquire(name: string, options?: LockOptions & { ifAvailable?: false }): Promise<Lock>;
  acquire(name: string, options: LockOptions): Promise<Lock | null>;
  acquire(names: string[], options?: GroupOptions & { ifAvailable?: false }): Promise<Lock[]>;
  acquire(names: string[], options: GroupOptions): Promise<Lock[] | null>;
  /**
   * Waits to be the leader, also through outages, and calls back. The callback must end when `lock.signal` aborts:
   * after a loss, or at a request to step down. The client then competes again. Otherwise the callback's result
   * ends the election.
   */
  lead<T>(name: string, callback: (lock: Lock) => T): Promise<Awaited<T>>;
  lead<T>(name: string, options: LeadOptions, callback: (lock: Lock) => T): Promise<Awaited<T>>;
  /** The locks in use whose names begin with the prefix, sorted by name. */
  list(prefix?: string): Promise<LockInUse[]>;
  /** Who has the lock now. */
  state(name: string): Promise<LockState>;
  /** The state at once, and after each change of holder or value. `null` says that no node can tell it now. */
  watch(name: string, options?: { signal?: AbortSignal }): AsyncGenerator<LockState | null, void>;
  extendKept(handle: string, duration: number): Promise<void>;
  releaseKept(handle: string): Promise<void>;
  /**
   * Ends all waits and watches, and aborts the signals of all locks. A lock stays taken until its callback or its `using`
   * block ends. Any other lock is released after `timeout`, unless the program releases it earlier. This call waits for
   * that, for `timeout` or a grace; if a callback awaits it, it does not. `abandon` releases all locks at once.
   */
  close(options?: { abandon?: boolean }): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export class LockError extends Error {
  constructor(code: string, message: string);
  /** `lost`, `closed`, `no_answer`, `invalid`, or a node's refusal such as `denied` or `mode_conflict`. */
  readonly code: string;
}

/** The manager that the environment configures. */
export const locks: LockManager;

/** Tells the host's agent the use and the limit of one of the program's own resources. */
export function reportUsage(name: string, used: number, limit: number): void;
/** Tells the host's agent that the program makes progress, and will say so again within that time. */
export function reportProgress(within?: number): void;

export interface PrivateNode {
  server: string;
  keyFile: string;
  /** A client of this node. */
  locks: LockManager;
  /** Takes a lock from its holders. They learn of the loss a moment later. */
  loseLock(name: string, namespace?: number): Promise<void>;
}

/**
 * Runs a node until a test of `node:test` ends. It needs the programs `driftlock` and `driftlockd`.
 * The options are the node's, such as "lease.term_default_ms=1000".
 */
export function privateNode(
  test: { after(end: () => Promise<void>): unknown },
  ...options: string[]
): Promise<PrivateNode>;
