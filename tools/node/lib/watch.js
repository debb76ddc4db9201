// The changes of a lock, as an iterator.
"use strict";
const { addon, listen } = require("./calls.js");
const { hasCode } = require("./errors.js");

// If the program does not read, older states are dropped, and the next one says so.
const BACKLOG_MAX = 4096;

/**
 * Ends when the session is closed.
 * @param {import("./addon.js").Session} session
 * @param {string} name
 * @param {AbortSignal} [signal]
 */
async function* watch(session, name, signal) {
  signal?.throwIfAborted();
  /** @type {(import("../index.js").LockState | null)[]} */
  const states = [];
  const news = { hasGap: false, end: /** @type {Error | null} */ (null), wake: () => {} };
  const stop = listen(
    (call) => addon.watch(call, session, name),
    (error, state) => {
      if (error) news.end = error;
      else states.push(state ?? null);
      if (states.length > BACKLOG_MAX) news.hasGap = states.shift() !== undefined;
      news.wake();
      return !error;
    },
  );
  const abort = () => addon.stop(stop);
  signal?.addEventListener("abort", abort);
  try {
    for (;;) {
      signal?.throwIfAborted();
      const state = states.shift();
      if (state && news.hasGap) [state.followsGap, news.hasGap] = [true, false];
      if (state !== undefined) yield state;
      else if (hasCode(news.end, "cancelled")) return;
      else if (news.end) throw news.end;
      else await new Promise((resolve) => (news.wake = () => resolve(null)));
    }
  } finally {
    signal?.removeEventListener("abort", abort);
    abort();
  }
}

module.exports = { watch };
