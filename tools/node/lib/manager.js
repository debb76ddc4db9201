// A session with the service, in the shape of the Web Locks API. ../index.d.ts describes the calls.
"use strict";
const check = require("./arguments.js");
const { addon, ask, askInThread, listen, stayAlive } = require("./calls.js");
const { lead } = require("./election.js");
const { LockError, hasCode } = require("./errors.js");
const { Lock, asyncDispose } = require("./lock.js");
const { startHeapReports } = require("./reports.js");
const { watch } = require("./watch.js");

/** @typedef {import("./addon.js").Session} Session */
/** @typedef {import("../index.js").LockOptions} LockOptions */

const closedError = () => new LockError("closed", "this lock manager is closed");

class LockManager {
  #settings;
  /** @type {Promise<Session> | undefined} */
  #session;
  /** @type {Promise<void> | undefined} */
  #closed;
  /** @type {Set<Lock>} */
  #locks = new Set();

  /** @param {import("../index.js").ClientOptions} [options] */
  constructor(options) {
    this.#settings = check.clientSettings(options);
  }

  /**
   * @param {string} name
   * @param {unknown[]} rest
   * @returns {Promise<any>}
   */
  async request(name, ...rest) {
    const [options, callback] = check.optionsAndCallback(rest);
    const lock = await this.#acquire(check.lockRequest(name, /** @type {LockOptions} */ (options)));
    let result;
    try {
      result = await stayAlive(() => callback(lock));
    } catch (error) {
      await lock?.release().catch(() => {}); // the callback's error comes first
      throw error;
    }
    await lock?.release();
    return result;
  }

  /**
   * @param {string} name
   * @param {LockOptions} [options]
   * @returns {Promise<any>}
   */
  async acquire(name, options) {
    return this.#acquire(check.lockRequest(name, options));
  }

  /**
   * @param {string} name
   * @param {unknown[]} rest
   * @returns {Promise<any>}
   */
  async lead(name, ...rest) {
    const [options, callback] = check.optionsAndCallback(rest);
    const { signal, value, holdMax } = check.dictionary(/** @type {import("../index.js").LeadOptions} */ (options));
    const request = { ...check.lockRequest(name, { signal, holdMax }), standsBy: true };
    return lead(() => this.#acquire(request), { signal, value: value === undefined ? value : check.bytes(value) }, callback);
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

  close() {
    return (this.#closed ??= this.#close());
  }

  [asyncDispose]() {
    return this.close();
  }

  async #close() {
    const session = await this.#session?.catch(() => undefined);
    for (const lock of this.#locks) Lock.end(lock, closedError());
    this.#locks.clear();
    if (session) await ask((call) => addon.close(call, session));
  }

  #connect() {
    if (this.#closed) return Promise.reject(closedError());
    if (!this.#session) {
      const { server, keyFile, description, clientId, namespace, term, timeout, lockDelay, earlyGrants } = this.#settings;
      if (this.#settings.reportHeap) startHeapReports();
      this.#session = ask((call) =>
        addon.connect(call, server, keyFile, description, clientId, namespace, term, timeout, lockDelay, Number(earlyGrants)),
      );
      this.#session.catch(() => (this.#session = undefined));
    }
    return this.#session;
  }

  /**
   * An abort rejects at once. A grant that crosses it is released.
   * @param {ReturnType<typeof check.lockRequest>} request
   * @returns {Promise<Lock | null>}
   */
  #acquire(request) {
    const { name, modeNumber, permits, size, wait, holdMin, holdMax, standsBy, signal } = request;
    signal?.throwIfAborted();
    let cancel = () => {};
    let abort = () => {};
    const granted = new Promise((resolve, reject) => {
      abort = () => {
        cancel();
        reject(signal?.reason);
      };
      /** @type {import("./calls.js").Listener} */
      const answered = (error, hold) => {
        cancel = () => {};
        if (!error && (signal?.aborted || this.#closed)) ask((call) => addon.release(call, hold)).catch(() => {});
        if (signal?.aborted) reject(signal.reason);
        else if (this.#closed) reject(closedError());
        else if (!error) resolve(new Lock(hold, request, this.#locks));
        else if (wait === 0 && hasCode(error, "busy")) resolve(null);
        else reject(new LockError(error.code, `${name}: ${error.message}`));
      };
      /** @param {Session} session */
      const send = (session) => {
        signal?.throwIfAborted();
        const operation = listen(
          (call) => addon.acquire(call, session, name, modeNumber, permits, size, wait, holdMin, holdMax, Number(standsBy)),
          answered,
        );
        cancel = () => addon.cancel(session, operation);
      };
      this.#connect().then(send).catch(reject);
    });
    if (!signal) return granted;
    signal.addEventListener("abort", abort);
    return granted.finally(() => signal.removeEventListener("abort", abort));
  }
}

module.exports = { LockManager };
