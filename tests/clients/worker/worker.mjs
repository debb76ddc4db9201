// The program of ../workers.py for Node.js.
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { LockManager } from "../../../tools/node/index.mjs";

const managers = new Map();

const commands = {
  async open(who, server, term, timeout, resumeWithin) {
    managers.set(who, new LockManager({ server, keyFile: process.env.DRIFTLOCK_KEY_FILE, namespace: 0, term, timeout, resumeWithin }));
    await managers.get(who).state(who);
    console.log(who, "opened");
  },

  async lead(who, name, step, grace, holdMax, closes) {
    const work = async ({ signal }) => {
      console.log(who, "begin");
      if (closes) await commands.close(who);
      if (!signal.aborted) await once(signal, "abort");
      console.log(who, "told");
      await sleep(step);
      console.log(who, "end");
    };
    await managers.get(who).lead(name, { grace: grace || undefined, holdMax }, work).catch(() => console.log(who, "over"));
  },

  async wait(who, name, limit, holdMin) {
    console.log(who, await managers.get(who).request(name, { signal: AbortSignal.timeout(limit), holdMin }, () => "granted").catch(() => "over"));
  },

  busy(who, _, time) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, time); // blocks the event loop
    console.log(who, "idle");
  },

  async close(who) {
    await managers.get(who).close();
    console.log(who, "closed");
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [verb, who, text, ...numbers] = line.split(" ");
  commands[verb](who, text, ...numbers.map(Number));
}
process.exit();
