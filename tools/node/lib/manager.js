// A session with the service, in the shape of the Web Locks API. ../index.d.ts describes the calls.
"use strict";
const check = require("./arguments.js");
const { Bag } = require("./bag.js");
const { addon, ask, askInThread, listen } = require("./calls.js");
const { lead } = require("./election.js");
const { LockError, hasCode } = require("./errors.js");
const { Lock } = require("./lock.js");
const { startHeapReports } = require("./reports.js");
const { watch } = require("./watch.js");
const { isAwaitedByWork, workUnderDriftlock } = require("./work.js");

/** @typedef {import("./addon.js").Session} Session */
/** @typedef {import("../index.js").LockOptions} LockOptions */

const ELECTION_GRACE_MS = 1000;
const USUAL_TIMEOUT_MS = 5000;
const TIMER_MAX_MS = 2 ** 31 - 1;
const closedError = () => new LockError("closed", "this lock manager is closed");

/**
 * @param {Lock[]} locks
 * @param {{isGroup: boolean}} request
 */
function shaped(locks, { isGroup }) {
  if (locks.length === 0) return null;
  return isGroup ? [...locks] : locks[0];
}

class LockManager {
  #settings;
  /** @type {Promise<Session> | undefined} */
  #session;
  /** @type {Session | undefined} */
  #connected;
  /** @type {Promise<void> | undefined} */
  #closed;
  /** @type {import("./lock.js").Owner} */
  #owner = { watched: new Set(), counts: { scoped: 0, bare: 0 } };
  /** @type {Bag<(reason: unknown) => void>} Each ends one wait. */
  #waits = new Bag();
  #callbacks = 0;

  /** @param {import("../index.js").ClientOptions} [options] */
  constructor(options) {
    this.#settings = check.clientSettings(options);
  }

  /**
   * @param {string | string[]} name
   * @param {unknown[]} rest
   * @returns {Promise<any>}
   */
  async request(name, ...rest) {
    const [options, callback] = check.optionsAndCallback(rest);
    const request = check.lockRequest(name, /** @type {LockOptions} */ (options));
    const locks = await this.#acquire(request);
    if (!locks.every(Lock.beginWork)) {
      locks.forEach(Lock.decline);
      throw this.#owner.closed ?? new LockError("lost", `the lock ${name} was lost before its callback could begin`);
    }
    const release = () => (locks.length === 1 ? locks[0].release() : Promise.all(locks.map((lock) => lock.release())));
    let result;
    try {
      result = await this.#work(callback, shaped(locks, request));
    } catch (error) {
      await release().catch(() => {}); // the callback's error comes first
      throw error;
    }
    await release();
    return result;
  }

  /**
   * @param {string | string[]} name
   * @param {LockOptions} [options]
   * @returns {Promise<any>}
   */
  async acquire(name, options) {
    const request = check.lockRequest(name, options);
    if (request.grace) throw new TypeError("only a callback has a grace: use request()");
    const locks = await this.#acquire(request);
    if (this.#owner.closed) {
      locks.forEach(Lock.decline);
      throw this.#owner.closed;
    }
    locks.forEach(Lock.handOver);
    return shaped(locks, request);
  }

  /**
   * @param {string} name
   * @param {unknown[]} rest
   * @returns {Promise<any>}
   */
  async lead(name, ...rest) {
    const [options, callback] = check.optionsAndCallback(rest);
    const given = check.dictionary(/** @type {import("../index.js").LeadOptions} */ (options));
    const { signal, value, holdMax, grace = ELECTION_GRACE_MS, priority, askToYield, anyOf } = given;
    const request = { ...check.lockRequest(check.lockName(name), { signal, holdMax, grace, priority, askToYield, anyOf }), standsBy: true };
    const acquire = async () => (await this.#acquire(request))[0];
    return lead(acquire, { signal, value: value === undefined ? value : check.bytes(value) }, (lock) => this.#work(callback, lock));
  }

  /** @param {string} [prefix] */
  async list(prefix) {
    const given = check.text("prefix", prefix);
    const session = await this.#connect();
    return askInThread((call) => addon.list(call, session, given));
  }

  /** @param {string} name */
  async state(name) {
    check.lockName(name);
    const session = await this.#connect();
    return askInThread((call) => addon.query(call, session, name));
  }

  /**
   * @param {string} name
   * @param {{signal?: AbortSignal}} [options]
   */
  async *watch(name, options) {
    const signal = check.abortSignal(check.dictionary(options).signal);
    check.lockName(name);
    yield* watch(await this.#connect(), name, signal);
  }

  /**
   * @param {string} handle
   * @param {number} duration
   */
  async extendKept(handle, duration) {
    const given = /** @type {const} */ ([check.text("handle", handle), check.duration("duration", duration)]);
    const session = await this.#connect();
    await askInThread((call) => addon.extendKept(call, session, ...given));
  }

  /** @param {string} handle */
  async releaseKept(handle) {
    const given = check.text("handle", handle);
    const session = await this.#connect();
    await askInThread((call) => addon.releaseKept(call, session, given));
  }

  /** @param {{abandon?: boolean}} [options] */
  async close(options) {
    const { abandon } = check.dictionary(options);
    this.#closed ??= this.#close();
    if (abandon) {
      this.#owner.counts = { scoped: 0, bare: 0 };
      this.#owner.onRelease?.();
      await this.#releaseAll();
    }
    if (this.#callbacks === 0 || !(await isAwaitedByWork())) await this.#closed;
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }

  async #close() {
    const reason = (this.#owner.closed = closedError());
    await null; // a listener may call close() again
    for (const end of this.#waits.values()) end(reason);
    for (const lock of this.#owner.watched) Lock.end(lock, reason);
    const session = await this.#session?.catch(() => undefined);
    if (!session) return;
    const owner = this.#owner;
    // The library waits for a callback's grace. Nothing tells whether the program will release a bare lock, so it gets some time.
    await Promise.all([
      ask((call) => addon.close(call, session, 0)),
      this.#until(() => owner.counts.bare + owner.counts.scoped === 0, this.#settings.timeout || USUAL_TIMEOUT_MS),
    ]);
    if (owner.counts.scoped === 0) await this.#releaseAll();
    else this.#owner.onRelease = () => void (owner.counts.scoped === 0 && this.#releaseAll());
  }

  async #releaseAll() {
    const session = await this.#session?.catch(() => undefined);
    if (session) await ask((call) => addon.close(call, session, 1));
  }

  /**
   * Waits until a release has made `isMet` true, for `limit` milliseconds at most.
   * @param {() => boolean} isMet
   * @param {number} limit
   * @returns {Promise<void>}
   */
  #until(isMet, limit) {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.min(limit, TIMER_MAX_MS));
      this.#owner.onRelease = () => {
        if (!isMet()) return;
        clearTimeout(timer);
        resolve();
      };
      this.#owner.onRelease();
    });
  }

  /**
   * @param {(granted: unknown) => unknown} callback
   * @param {unknown} granted
   */
  async #work(callback, granted) {
    ++this.#callbacks;
    try {
      return check.finished(await workUnderDriftlock(() => callback(granted)));
    } finally {
      --this.#callbacks;
    }
  }

  #connect() {
    if (this.#closed) return Promise.reject(closedError());
    if (!this.#session) {
      const { server, keyFile, description, clientId, namespace, term, timeout, lockDelay, resumeWithin, earlyGrants } = this.#settings;
      if (this.#settings.reportHeap) startHeapReports();
      this.#session = ask((call) =>
        addon.connect(call, server, keyFile, description, clientId, namespace, term, timeout, lockDelay, resumeWithin, Number(earlyGrants)),
      );
      this.#session.then((session) => (this.#connected = session), () => (this.#session = undefined));
    }
    return this.#session;
  }

  /**
   * An abort or a close rejects at once. A grant that crosses it is declined.
   * @param {ReturnType<typeof check.lockRequest>} request
   * @returns {Promise<Lock[]>} Empty if the lock is not available.
   */
  #acquire(request) {
    const { names, wait, signal } = request;
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      let cancel = () => {};
      const leave = () => {
        signal?.removeEventListener("abort", abort);
        return this.#waits.delete(place, end);
      };
      /** @param {unknown} reason */
      const end = (reason) => {
        if (leave()) cancel();
        reject(reason);
      };
      const abort = () => end(signal?.reason);
      /** @type {import("./calls.js").Listener} */
      const answered = (error, granted) => {
        if (signal?.aborted) abort(); // another listener may have stopped the event
        const holds = error ? [] : request.isGroup ? /** @type {any[]} */ (granted) : [granted];
        if (!leave()) holds.forEach((hold) => addon.decline(hold));
        else if (error && !(wait === 0 && hasCode(error, "busy"))) reject(new LockError(error.code, `${names}: ${error.message}`));
        else resolve(holds.map((hold, index) => new Lock(hold, request, names[index], this.#owner)));
      };
      const place = this.#waits.add(end);
      signal?.addEventListener("abort", abort);
      /** @param {Session} session */
      const begin = (session) => {
        try {
          if (this.#waits.at(place) === end) cancel = send(session, request, answered);
        } catch (error) {
          end(error);
        }
      };
      if (this.#connected && !this.#owner.closed) begin(this.#connected);
      else this.#connect().then(begin, end);
    });
  }
}

/**
 * Returns what cancels the request.
 * @param {Session} session
 * @param {ReturnType<typeof check.lockRequest>} request
 * @param {import("./calls.js").Listener} answered
 */
function send(session, request, answered) {
  const { names, isGroup, modeNumber, permits, size, wait, holdMin, holdMax, standsBy, resize, grace, priority, askToYield, items } = request;
  if (isGroup) {
    const stop = listen((call) => addon.acquireGroup(call, session, modeNumber, wait, names.length, ...names), answered);
    return () => addon.stop(stop);
  }
  const operation = listen(
    (call) => addon.acquire(call, session, names[0], modeNumber, permits, size, wait, holdMin, holdMax,
      Number(standsBy), Number(resize), grace, priority, Number(askToYield), items),
    answered,
  );
  return () => addon.cancel(session, operation);
}

module.exports = { LockManager };
