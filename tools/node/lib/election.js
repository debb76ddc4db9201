// Leader election: the holder of a lock leads.
"use strict";
const { setTimeout: sleep } = require("node:timers/promises");
const { LockError, hasCode } = require("./errors.js");
const { Lock } = require("./lock.js");

const PAUSE_MS = 250;
// Another try would fail in the same way.
const FINAL = ["closed", "invalid", "denied", "bad_request", "bad_version", "mode_conflict"];

/**
 * Gives no result if the leader was told to stop.
 * @template T
 * @param {Lock} lock
 * @param {(lock: Lock) => T} callback
 */
async function work(lock, callback) {
  try {
    const result = await callback(lock);
    return lock.held ? { result } : undefined;
  } catch (error) {
    // If the lock's signal aborts a call, the error is the signal's reason, or has it as its cause.
    if (!lock.held && [error, /** @type {Error} */ (error)?.cause].includes(lock.signal.reason)) return undefined;
    throw error;
  }
}

/**
 * One term of office. It gives no result if the candidate is to compete again.
 * @template T
 * @param {Lock} lock
 * @param {{signal?: AbortSignal, value?: Buffer}} options
 * @param {(lock: Lock) => T} callback
 */
async function serve(lock, { signal, value }, callback) {
  const resign = () => Lock.end(lock, signal?.reason);
  signal?.addEventListener("abort", resign);
  try {
    if (value && !(await lock.setValue(value).then(() => true, pauseUnlessFinal))) return undefined;
    if (signal?.aborted) return undefined;
    if (!Lock.beginWork(lock)) return await sleep(PAUSE_MS, undefined);
    for (;;) {
      const ended = await work(lock, callback);
      if (ended || !(await lock.awaitResume())) return ended;
    }
  } finally {
    signal?.removeEventListener("abort", resign);
    await lock.release().catch(() => {});
  }
}

/** @param {unknown} error */
async function pauseUnlessFinal(error) {
  if (!(error instanceof LockError) || hasCode(error, ...FINAL)) throw error;
  await sleep(PAUSE_MS);
  return null;
}

/**
 * @template T
 * @param {() => Promise<Lock | null>} acquire
 * @param {{signal?: AbortSignal, value?: Buffer}} options
 * @param {(lock: Lock) => T} callback
 */
async function lead(acquire, options, callback) {
  let hasWarned = false;
  /** @param {Error} error */
  const warnOnce = async (error) => {
    await pauseUnlessFinal(error);
    if (!hasWarned) process.emitWarning(`an election goes on after an error: ${error.message}`, "DriftlockWarning");
    hasWarned = true;
    return null;
  };
  for (;;) {
    options.signal?.throwIfAborted();
    const lock = await acquire().catch(warnOnce);
    if (lock) hasWarned = false;
    const ended = lock && (await serve(lock, options, callback));
    if (ended) return ended.result;
  }
}

module.exports = { lead };
