// Runs the program's callbacks under their locks. The library decides when work may begin and when it must stop.
"use strict";
const { stayAlive } = require("./calls.js");

/**
 * @template T
 * @param {() => T} callback
 */
async function workUnderDriftlock(callback) {
  const end = stayAlive(); // the work may wait for nothing but a lock's signal
  try {
    return await callback();
  } finally {
    end();
  }
}

// Whether a callback awaits the caller, as V8's asynchronous stack tells. AsyncLocalStorage would slow down every
// promise of the program. If this misses a callback, close() waits for its limit.
async function isAwaitedByWork() {
  await new Promise(setImmediate); // now the callers await their promises
  const limit = Error.stackTraceLimit;
  Reflect.set(Error, "stackTraceLimit", Infinity);
  const stack = String(new Error().stack);
  Reflect.set(Error, "stackTraceLimit", limit);
  return stack.includes(workUnderDriftlock.name);
}

module.exports = { isAwaitedByWork, workUnderDriftlock };
