// Holds the locks that its arguments name. After each line of input it tells how many it still has.
// `pause MS` blocks the event loop, `leak` fills the heap until the process dies, and `unlock` ends it.
// `lead` makes it a leader whose progress is overdue.
import { once } from "node:events";
import { createInterface } from "node:readline";
import { locks, reportProgress } from "../index.mjs";

const held = [];
const leaked = [];
for (const name of process.argv.slice(2)) held.push(await locks.acquire(name));

function leak() {
  for (let i = 0; i < 16; ++i) leaked.push(new Array(2048).fill(0.5));
  for (let i = 0; i < 100; ++i) globalThis.garbage = new Array(2048).fill(0.5);
}

async function lead({ signal }) {
  reportProgress(1000);
  console.log("leads");
  await once(signal, "abort");
  console.log(signal.reason.code === "step_down" ? "steps down" : signal.reason);
}

for await (const line of createInterface({ input: process.stdin })) {
  const [command, number] = line.split(" ");
  if (command === "unlock") break;
  if (command === "pause") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(number));
  if (command === "lead") await locks.lead("boss", lead);
  if (command === "leak") setInterval(leak, 100);
  console.log("held", held.filter((lock) => lock.held).length);
}
const releases = await Promise.allSettled(held.map((lock) => lock.release()));
console.log("released", releases.filter(({ status }) => status === "fulfilled").length);
