// A granted lock. The library decides whether it is held; a timer only turns that into a signal.
"use strict";
const check = require("./arguments.js");
const { addon, ask, askInThread } = require("./calls.js");
const { LockError, hasCode } = require("./errors.js");

// A revocation or a failover can end a hold before its lease.
const CHECK_EVERY_MS = 100;
// Before Node.js 18.18, compilers use this symbol for `await using`.
/** @type {typeof Symbol.asyncDispose} */
const asyncDispose = Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose");

/** @typedef {import("../index.js").Lock} PublicLock */

/** @implements {PublicLock} */
class Lock {
  #hold;
  #request;
  #token;
  #open;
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
   * @param {Set<Lock>} open Has the lock until its release, so that the collector does not end the hold.
   */
  constructor(hold, request, open) {
    this.#hold = hold;
    this.#request = request;
    this.#token = addon.token(hold);
    this.#open = open.add(this);
  }

  get name() {
    return this.#request.name;
  }

  get mode() {
    return this.#request.mode;
  }

  get token() {
    return this.#token;
  }

  get held() {
    if (this.#reason !== undefined || this.#released) return false;
    if (!addon.isHeld(this.#hold)) this.#end(this.#lost());
    else if (this.#request.standsBy && this.shouldStepDown) this.#end(new LockError("step_down", `the leader of ${this.name} is asked to step down`));
    return this.#reason === undefined;
  }

  get signal() {
    if (!this.#ended) {
      this.#ended = new AbortController();
      if (this.#reason !== undefined) this.#ended.abort(this.#reason);
      else if (this.#released) this.#ended.abort(this.#wasReleased());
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
    return this.#use((call) => addon.keep(call, this.#hold, duration));
  }

  /** @param {string | Uint8Array} value */
  async setValue(value) {
    const bytes = check.bytes(value);
    await this.#use((call) => addon.setValue(call, this.#hold, bytes));
  }

  release() {
    if (!this.#released) {
      this.#released = this.#release();
      if (this.#ended) this.#end(this.#wasReleased());
    }
    return this.#released;
  }

  [asyncDispose]() {
    return this.release();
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

  async #release() {
    await this.#busy; // also lets the signal's listeners run before the release is sent
    this.#open.delete(this);
    try {
      await ask((call) => addon.release(call, this.#hold));
    } catch (error) {
      // Without an answer the lock was still held until now.
      if (!hasCode(error, "no_answer")) throw this.#lost();
    }
  }

  /** @param {(call: number) => void} begin */
  #use(begin) {
    if (this.#released) throw this.#wasReleased();
    const answer = Promise.resolve(this.#busy)
      .then(() => askInThread(begin))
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
    clearTimeout(this.#timer);
    this.#ended?.abort(reason);
  }

  #lost() {
    return new LockError("lost", `the lock ${this.name} with token ${this.#token} was lost`);
  }

  #wasReleased() {
    return new LockError("released", `the lock ${this.name} was released`);
  }
}

module.exports = { Lock, asyncDispose };
