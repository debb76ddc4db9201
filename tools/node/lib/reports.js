// Reports the program's heap, other resources and progress to the host's agent.
"use strict";
const { PerformanceObserver } = require("node:perf_hooks");
const v8 = require("node:v8");
const { isMainThread } = require("node:worker_threads");
const check = require("./arguments.js");
const { addon } = require("./calls.js");

const REPORT_EVERY_MS = 1000;
let reportsHeap = false;

/**
 * @param {string} name
 * @param {number} used
 * @param {number} limit
 */
function reportUsage(name, used, limit) {
  if (typeof used !== "number" || typeof limit !== "number") throw new TypeError("used and limit must be numbers");
  addon.reportUsage(check.text("name", name), used, limit);
}

/** @param {number} [within] */
function reportProgress(within) {
  addon.reportProgress(check.duration("within", within));
}

// The process dies when the old generation is full. V8's limit includes the young one, which matters in a small heap.
function oldGenerationLimit() {
  const options = `${process.env.NODE_OPTIONS ?? ""} ${process.execArgv.join(" ")}`;
  const stated = [...options.matchAll(/--max[-_]old[-_]space[-_]size[= ](\d+)/g)].at(-1);
  return Number(stated?.[1]) * 2 ** 20 || v8.getHeapStatistics().heap_size_limit;
}

function oldGenerationUse() {
  return v8.getHeapSpaceStatistics().reduce((sum, space) => sum + (space.space_name.startsWith("new_") ? 0 : space.space_used_size), 0);
}

// A report counts for the whole process, and a worker whose heap is full ends alone. So workers do not report.
function startHeapReports() {
  if (reportsHeap || !isMainThread) return;
  reportsHeap = true;
  const limit = oldGenerationLimit();
  let used = 0;
  new PerformanceObserver(() => (used = oldGenerationUse())).observe({ entryTypes: ["gc"] });
  setInterval(() => used && addon.reportUsage("heap", used, limit), REPORT_EVERY_MS).unref();
}

module.exports = { reportProgress, reportUsage, startHeapReports };
