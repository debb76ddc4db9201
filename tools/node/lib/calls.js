// Loads the addon, and matches its answers to calls. The process stays alive only while a call is open.
"use strict";
const fs = require("node:fs");
const path = require("node:path");
const { Bag } = require("./bag.js");
const { LockError } = require("./errors.js");
const { systemName } = require("./system.js");

/** @typedef {(error: LockError | null, result: any) => boolean | void} Listener Returns true if more answers follow. */

const THREADS_MAX = 32;

// A call's number is its place among the open calls, and a running number: a watch that has ended may still answer.
const PLACES = 2 ** 26;

/** @type {Bag<{call: number, listener: Listener}>} */
const open = new Bag();
let running = 0;
let threads = 0;
/** @type {Set<() => void>} */
const waitingForThread = new Set();

/** @param {string} file */
function adviceFor(file) {
  if (process.platform !== "linux") return "it runs only on Linux, so run this program in a container";
  if (fs.existsSync(path.join(file, "../.."))) return "a release needs glibc 2.28 or musl 1.2; or install the package from git";
  return "with a bundler, keep the package out of the bundle (esbuild: --external:driftlock), and ship node_modules/driftlock";
}

/**
 * If the addon does not load, each of its functions throws. So a program can import the package on any system.
 * @returns {import("./addon.js").Addon}
 */
function load() {
  const folder = process.env.DRIFTLOCK_NATIVE || path.join(__dirname, "../native", systemName());
  const file = path.resolve(folder, "driftlock_addon.node");
  // Not require(), whose cache a test runner may clear: each copy of this module needs an instance of its own.
  const loaded = { exports: /** @type {import("./addon.js").Addon} */ ({}) };
  try {
    process.dlopen(loaded, file);
  } catch (cause) {
    const fail = () => {
      throw new Error(`driftlock has no addon that loads on this system: ${adviceFor(file)} (${cause})`, { cause });
    };
    return new Proxy(loaded.exports, { get: () => fail });
  }
  loaded.exports.start((call, failure, result) => {
    const error = failure ? new LockError(failure, String(result) || failure) : null;
    const entry = open.at(call % PLACES);
    if (entry?.call === call && !entry.listener(error, result)) forget(call);
  });
  return loaded.exports;
}

const addon = load();

/** @param {number} call */
function forget(call) {
  const entry = open.at(call % PLACES);
  if (entry?.call === call) open.delete(call % PLACES, entry);
  if (open.size === 0) addon.keepAlive(0);
}

/**
 * @template T
 * @param {(call: number) => T} begin
 * @param {Listener} listener
 */
function listen(begin, listener) {
  if (open.size === 0) addon.keepAlive(1);
  running = (running + 1) % PLACES;
  const entry = { call: 0, listener };
  const call = (entry.call = running * PLACES + open.add(entry));
  try {
    return begin(call);
  } catch (error) {
    forget(call);
    throw error;
  }
}

/**
 * @param {(call: number) => void} begin
 * @returns {Promise<any>}
 */
function ask(begin) {
  return new Promise((resolve, reject) => listen(begin, (error, result) => (error ? reject(error) : resolve(result))));
}

/** Keeps the process alive until the result is called. */
function stayAlive() {
  const call = listen((number) => number, () => {});
  return () => forget(call);
}

/**
 * For a call that takes a thread of the addon's. Such calls queue beyond THREADS_MAX.
 * @param {(call: number) => void} begin
 */
async function askInThread(begin) {
  if (threads < THREADS_MAX) ++threads;
  else await new Promise((resolve) => waitingForThread.add(() => resolve(null)));
  try {
    return await ask(begin);
  } finally {
    const [next] = waitingForThread;
    if (waitingForThread.delete(next)) next();
    else --threads;
  }
}

module.exports = { addon, ask, askInThread, listen, stayAlive };
