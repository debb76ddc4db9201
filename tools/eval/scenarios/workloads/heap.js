// heap.js MIB SECONDS [DRIFTLOCK LIMIT_MIB]: a cache that grows to that size, among garbage. With
// DRIFTLOCK, it reports its heap after each collection by that command.
"use strict";
const { execFile } = require("child_process");
const { PerformanceObserver } = require("perf_hooks");
const v8 = require("v8");

const [mib, seconds, driftlock, limitMib] = process.argv.slice(2);
const piece = () => new Array(2048).fill(0.5); // 16 KiB
const cache = [];
const began = Date.now();
let used = 0;

new PerformanceObserver(() => {
  used = v8.getHeapStatistics().used_heap_size;
}).observe({ entryTypes: ["gc"] });

setInterval(() => {
  cache.splice(0, 4);
  while (cache.length < 64 * mib * Math.min((Date.now() - began) / 1000 / seconds, 1)) cache.push(piece());
  for (let i = 0; i < 100; ++i) globalThis.garbage = piece();
}, 100);
if (driftlock) setInterval(() => execFile(driftlock, ["report", "heap", used / 2 ** 20, limitMib]), 1000);
setTimeout(() => console.log("serves"), 1000 * seconds + 8000);
