// A granted lock. The library decides whether it is held; a timer only turns that into a signal.
"use strict";
const { setTimeout: sleep } = require("node:timers/promises");
const check = require("./arguments.js");
const { addon, ask, askInThread } = require("./calls.js");
const { LockError, hasCode } = require("./errors.js");

// A revocation or a failover can end a hold before its lease.
const CHECK_EVERY_MS = 100;
const RESUME_POLL_MS = 2;

/** @typedef {import("../index.js").Lock} PublicLock */

/**
 * What the locks of one manager share.
 * @typedef {object} Owner
 * @property {LockError} [closed] Set by close().
 * @property {Set<Lock>} watched The locks whose signals have not aborted.
 * @property {Counts} counts
 * @property {() => void} [onRelease]
 */

/**
 * The locks that a close waits for.
 * @typedef {object} Counts
 * @property {number} scoped Those that a callback or a `using` block will release.
 * @property {number} bare The others that the program may still release.
 */

/** A lock's part in its manager's counts. It outlives a forgotten lock. */
class Custody {
  /** @type {keyof Counts | undefined} */
  kind;
  #owner;
  #counts;

  /** @param {Owner} owner */
  constructor(owner) {
    this.#owner = owner;
    this.#counts = owner.counts; // a close that abandons the locks replaces them
    this.countAs("scoped");
  }

  /** @param {keyof Counts | undefined} kind */
  countAs(kind) {
    if (this.kind) --this.#counts[this.kind];
    if ((this.kind = kind)) ++this.#counts[kind];
  }

  leave() {
    this.countAs(undefined);
    this.#owner.onRelease?.();
  }
}

/** @type {FinalizationRegistry<{hold: import("./addon.js").Hold, name: string, custody: Custody}>} */
const forgotten = new FinalizationRegistry(({ hold, name, custody }) => {
  if (!custody.kind) return;
  custody.leave();
  if (!addon.isLost(hold)) process.emitWarning(`the lock ${name} was forgotten without release(); it stays held`, "DriftlockWarning");
  else addon.drop(hold);
});

/** @implements {PublicLock} */
class Lock {
  #hold;
  #request;
  #token;
  #name;
  #item;
  #mode;
  #owner;
  #custody;
  /** @type {Set<() => void> | undefined} Each ends the wait of a conversion. */
  #conversions;
  /** @type {AbortController | undefined} */
  #ended;
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  /** @type {unknown} Why the program must stop using the lock. */
  #reason;
  /** @type {Promise<unknown> | undefined} The last call that uses the hold in a thread. */
  #busy;
  /** @type {Promise<void> | undefined} */
  #released;

  /**
   * @param {import("./addon.js").Hold} hold
   * @param {ReturnType<typeof check.lockRequest>} request
   * @param {string} name
   * @param {Owner} owner
   */
  constructor(hold, request, name, owner) {
    this.#hold = hold;
    this.#request = request;
    this.#name = name;
    this.#item = request.items ? addon.item(hold) : undefined;
    this.#mode = request.mode;
    this.#token = addon.token(hold);
    this.#owner = owner;
    this.#custody = new Custody(owner);
  }

  get name() {
    return this.#name;
  }

  get item() {
    return this.#item;
  }

  get mode() {
    return this.#mode;
  }

  get token() {
    return this.#token;
  }

  get held() {
    if (this.#reason !== undefined || this.#released) return false;
    if (this.#owner.closed) this.#end(this.#owner.closed);
    else if (addon.isHeld(this.#hold)) return true;
    else if (!addon.isLost(this.#hold)) this.#abort(this.#suspended());
    else this.#end(this.#request.standsBy && this.shouldStepDown ? this.#steppedDown() : this.#lost());
    return false;
  }

  async awaitResume() {
    while (!this.held) {
      if (this.#reason !== undefined || this.#released) return false;
      if (!addon.tryResume(this.#hold)) await sleep(RESUME_POLL_MS);
    }
    return true;
  }

  get signal() {
    if (!this.#ended || (this.#ended.signal.aborted && this.held)) {
      this.#ended = new AbortController();
      if (this.#reason !== undefined) this.#ended.abort(this.#reason);
      else if (this.#released) this.#ended.abort(this.#wasReleased());
      else this.#owner.watched.add(this);
    }
    if (this.#timer) void this.held;
    else this.#checkUntilEnd();
    return this.#ended.signal;
  }

  get remaining() {
    return this.held ? addon.remainingMs(this.#hold) : 0;
  }

  get shouldStepDown() {
    return !this.#released && addon.shouldStepDown(this.#hold);
  }

  extend() {
    return !this.#released && addon.extend(this.#hold);
  }

  /** @param {number} duration */
  async keep(duration) {
    check.duration("duration", duration);
    return this.#use(() => askInThread((call) => addon.keep(call, this.#hold, duration)));
  }

  /** @param {string | Uint8Array} value */
  async setValue(value) {
    const bytes = check.bytes(value);
    await this.#use(() => askInThread((call) => addon.setValue(call, this.#hold, bytes)));
  }

  /** @param {{signal?: AbortSignal}} [options] */
  async upgrade(options) {
    await this.#convert("exclusive", check.abortSignal(check.dictionary(options).signal));
  }

  async downgrade() {
    await this.#convert("shared");
  }

  release() {
    if (!this.#released) {
      this.#released = this.#release();
      if (this.#ended) this.#end(this.#wasReleased());
    }
    return this.#released;
  }

  // A `using` declaration reads this when its block begins.
  get [Symbol.asyncDispose]() {
    if (#hold in this && this.#custody.kind === "bare") this.#custody.countAs("scoped");
    return Lock.prototype.release;
  }

  [Symbol.for("nodejs.util.inspect.custom")]() {
    return { name: this.name, mode: this.mode, token: this.token, held: this.held };
  }

  /**
   * Tells the program to stop using a lock, which stays taken until its release.
   * @param {Lock} lock
   * @param {unknown} reason
   */
  static end(lock, reason) {
    lock.#end(reason);
  }

  /**
   * False if work must not begin under the lock.
   * @param {Lock} lock
   */
  static beginWork(lock) {
    return addon.beginWork(lock.#hold, lock.#request.grace, Number(lock.#request.standsBy)) && lock.held;
  }

  /**
   * Releases a lock that the program has not got. Its least hold ends too.
   * @param {Lock} lock
   */
  static decline(lock) {
    lock.#released = Promise.resolve();
    addon.decline(lock.#hold);
    lock.#custody.leave();
  }

  /**
   * Leaves the release to the program.
   * @param {Lock} lock
   */
  static handOver(lock) {
    lock.#custody.countAs("bare");
    forgotten.register(lock, { hold: lock.#hold, name: lock.name, custody: lock.#custody });
  }

  /**
   * @param {import("../index.js").LockMode} mode
   * @param {AbortSignal} [signal]
   */
  async #convert(mode, signal) {
    /** @type {import("./addon.js").Stop | undefined} */
    let stop;
    const cancel = () => stop && addon.stop(stop);
    /** @param {number} call */
    const begin = (call) => {
      signal?.throwIfAborted();
      if (this.#released) throw this.#wasReleased();
      stop = addon.convert(call, this.#hold, check.MODES.indexOf(mode));
    };
    signal?.addEventListener("abort", cancel);
    (this.#conversions ??= new Set()).add(cancel);
    try {
      await this.#use(async () => {
        await ask(begin); // a long wait must not take one of the threads for short calls
        [this.#mode, this.#token] = [mode, addon.token(this.#hold)];
      });
    } catch (error) {
      throw signal?.aborted && hasCode(error, "cancelled") ? signal.reason : error;
    } finally {
      signal?.removeEventListener("abort", cancel);
      this.#conversions.delete(cancel);
    }
  }

  async #release() {
    this.#conversions?.forEach((cancel) => cancel());
    await this.#busy; // also lets the signal's listeners run before the release is sent
    try {
      await ask((call) => addon.release(call, this.#hold));
    } catch (error) {
      // Without an answer the lock was still held until now.
      if (!hasCode(error, "no_answer")) throw this.#lost();
    } finally {
      this.#custody.leave();
    }
  }

  /** @param {() => Promise<any>} request */
  #use(request) {
    if (this.#released) throw this.#wasReleased();
    const answer = Promise.resolve(this.#busy)
      .then(request)
      .catch((error) => {
        if (!hasCode(error, "not_held")) throw error;
        this.#end(this.#lost());
        throw this.#reason;
      });
    this.#busy = answer.catch(() => {});
    return answer;
  }

  #checkUntilEnd() {
    if (this.held) this.#timer = setTimeout(() => this.#checkUntilEnd(), Math.min(this.remaining, CHECK_EVERY_MS)).unref();
  }

  /** @param {unknown} reason */
  #end(reason) {
    if (this.#reason !== undefined) return;
    this.#reason = reason;
    this.#abort(reason);
  }

  /** @param {unknown} reason */
  #abort(reason) {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#owner.watched.delete(this);
    this.#ended?.abort(reason);
  }

  #lost() {
    return new LockError("lost", `the lock ${this.name} with token ${this.#token} was lost`);
  }

  #suspended() {
    return new LockError("suspended", `the lock ${this.name} with token ${this.#token} is suspended`);
  }

  #steppedDown() {
    return new LockError("step_down", `the leader of ${this.name} is asked to step down`);
  }

  #wasReleased() {
    return new LockError("released", `the lock ${this.name} was released`);
  }
}

exports.Lock = Lock;
