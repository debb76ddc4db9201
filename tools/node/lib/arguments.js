// Checks what a program passes, with the errors of the Web Locks API where that has one.
"use strict";
const { isGeneratorFunction, isGeneratorObject } = require("node:util").types;

const NAME_BYTES_MAX = 1024;
const UINT16_MAX = 65535;
const LOCK_DELAY_MAX = 60000;
const MODES = ["exclusive", "shared"];
const SEMAPHORE = 2;
const GROUP_MAX = 16;
const PRIORITY_MAX = 100;
// Only a limited wait covers the storing of a least hold. The signal is the real limit; this is 30 years.
const UNTIL_ABORT = 1e12;
const RUNS_LATER = "a generator would run after the release: iterate it within the callback, or let it acquire() the lock";

/** @param {string} message */
function notSupported(message) {
  return new DOMException(message, "NotSupportedError");
}

/** @param {unknown} given */
function lockName(given) {
  if (typeof given !== "string") throw new TypeError(`a lock's name must be a string, not ${typeof given}`);
  if (given.startsWith("-")) throw notSupported("the Web Locks API reserves names that begin with '-'");
  if (/\p{Surrogate}/u.test(given)) throw notSupported("a lock's name must be Unicode: this one has a lone surrogate");
  const bytes = Buffer.byteLength(given);
  if (bytes === 0 || bytes > NAME_BYTES_MAX) throw notSupported(`a lock's name has 1 to ${NAME_BYTES_MAX} bytes, not ${bytes}`);
  return given;
}

/** @param {unknown[]} given */
function groupNames(given) {
  integer("the number of locks in a group", given.length, 1, GROUP_MAX);
  return Array.from(given, lockName);
}

/**
 * @param {string} what
 * @param {unknown} given
 */
function text(what, given = "") {
  if (typeof given !== "string" || given.includes("\0")) throw new TypeError(`${what} must be a string without a zero byte`);
  return given;
}

/**
 * @param {string} what
 * @param {unknown} given
 */
function duration(what, given = 0) {
  if (typeof given !== "number") throw new TypeError(`${what} must be a number of milliseconds, not ${typeof given}`);
  if (!(given >= 0)) throw new RangeError(`${what} must be 0 or more milliseconds, not ${given}`);
  return given;
}

/**
 * @param {string} what
 * @param {number} given
 * @param {number} least
 * @param {number} most
 */
function integer(what, given, least, most) {
  if (Number.isInteger(given) && given >= least && given <= most) return given;
  throw new RangeError(`${what} must be an integer from ${least} to ${most}, not ${given}`);
}

/**
 * Each item ends with a zero byte.
 * @param {unknown} given
 */
function itemList(given) {
  if (given === undefined) return "";
  if (!Array.isArray(given) || given.length === 0) throw new TypeError("anyOf must be an array of at least one string");
  return Array.from(given, (item) => `${text("an item", item ?? null)}\0`).join("");
}

/** @param {unknown} given */
function bytes(given) {
  if (typeof given === "string" || given instanceof Uint8Array) return Buffer.from(given);
  throw new TypeError("a value must be a string or a Uint8Array");
}

/** @param {unknown} given */
function abortSignal(given) {
  if (given === undefined || given instanceof AbortSignal) return given;
  throw new TypeError("signal must be an AbortSignal");
}

/**
 * @template T
 * @param {unknown[]} rest `[callback]` or `[options, callback]`
 * @returns {[T, (lock: any) => any]}
 */
function optionsAndCallback(rest) {
  const [options, callback] = rest.length > 1 ? rest : [undefined, rest[0]];
  if (typeof callback !== "function") throw new TypeError("the last argument must be a function");
  if (isGeneratorFunction(callback)) throw new TypeError(RUNS_LATER);
  return [/** @type {T} */ (options), /** @type {(lock: any) => any} */ (callback)];
}

/** @param {unknown} result What a callback has returned. */
function finished(result) {
  if (isGeneratorObject(result) || Object.prototype.toString.call(result) === "[object Iterator Helper]") throw new TypeError(RUNS_LATER);
  return result;
}

/**
 * @template {object} T
 * @param {T | undefined | null} given
 * @returns {Partial<T>}
 */
function dictionary(given) {
  if (given !== undefined && typeof given !== "object") throw new TypeError(`options must be an object, not ${typeof given}`);
  return given ?? {};
}

/**
 * @param {unknown} name
 * @param {import("../index.js").LockOptions} [options]
 */
function lockRequest(name, options) {
  const { mode = "exclusive", ifAvailable, signal, steal, size, permits, resize, holdMin, holdMax, grace } = dictionary(options);
  const { priority = 0, askToYield, anyOf } = dictionary(options);
  if (!MODES.includes(mode)) throw new TypeError(`mode must be "exclusive" or "shared", not "${mode}"`);
  abortSignal(signal);
  if (options && "timeout" in options) throw new TypeError("a request has no timeout: pass signal: AbortSignal.timeout(ms)");
  if (steal) throw notSupported("steal would make two holders; an operator can run `driftlock force-release`");
  if (signal && ifAvailable) throw notSupported("signal and ifAvailable cannot be used together");
  if (size === undefined && permits !== undefined) throw new TypeError("permits needs the semaphore's size");
  if (size === undefined && resize) throw new TypeError("resize needs the semaphore's new size");
  if (Array.isArray(name) && (size || holdMin || holdMax)) throw new TypeError("a group has no size, holdMin or holdMax");
  if (Array.isArray(name) && (priority || anyOf)) throw new TypeError("a group has no priority or anyOf");
  if (askToYield && !priority) throw new TypeError("askToYield needs a priority above 0");
  if (size !== undefined && mode === "shared") throw new TypeError("a semaphore cannot be shared");
  return {
    names: Array.isArray(name) ? groupNames(name) : [lockName(name)],
    isGroup: Array.isArray(name),
    mode,
    modeNumber: size === undefined ? MODES.indexOf(mode) : SEMAPHORE,
    size: integer("size", size ?? 1, 1, UINT16_MAX),
    permits: integer("permits", permits ?? 1, 1, size ?? 1),
    wait: ifAvailable ? 0 : signal && holdMin ? UNTIL_ABORT : Infinity,
    holdMin: duration("holdMin", holdMin),
    holdMax: duration("holdMax", holdMax),
    grace: duration("grace", grace),
    resize: Boolean(resize),
    priority: integer("priority", priority, 0, PRIORITY_MAX),
    askToYield: Boolean(askToYield),
    items: itemList(anyOf),
    signal,
    standsBy: false,
  };
}

/** @param {import("../index.js").ClientOptions} [options] */
function clientSettings(options) {
  const given = dictionary(options);
  const clientId = BigInt(given.clientId ?? 0);
  if (clientId !== BigInt.asUintN(64, clientId)) throw new RangeError(`clientId must fit 64 bits without a sign: ${clientId}`);
  return {
    server: text("server", given.server),
    keyFile: text("keyFile", given.keyFile),
    description: text("description", given.description),
    clientId,
    namespace: given.namespace === undefined || given.namespace === null ? -1 : integer("namespace", given.namespace, 0, UINT16_MAX),
    term: duration("term", given.term),
    timeout: duration("timeout", given.timeout),
    lockDelay: integer("lockDelay", given.lockDelay ?? 0, 0, LOCK_DELAY_MAX),
    resumeWithin: duration("resumeWithin", given.resumeWithin),
    earlyGrants: Boolean(given.earlyGrants),
    reportHeap: given.reportHeap ?? true,
  };
}

module.exports = { MODES, abortSignal, bytes, clientSettings, dictionary, duration, finished, lockName, lockRequest, optionsAndCallback, text };
