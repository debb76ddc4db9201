// The program of ../workers.py for Node.js.
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { LockManager } from "../../../tools/node/index.mjs";

const managers = new Map();

const numberIn = (variable) => (variable in process.env ? Number(process.env[variable]) : undefined);

async function work(who, step, closes, { signal }) {
  console.log(who, "begin");
  if (closes) await commands.close(who);
  if (!signal.aborted) await once(signal, "abort");
  console.log(who, "told");
  await sleep(step);
  console.log(who, "end");
}

const commands = {
  async open(who, server, term, timeout, resumeWithin) {
    managers.set(who, new LockManager({
      server: server === "-" ? undefined : server, keyFile: process.env.CODE_KEY_FILE, clientId: numberIn("CODE_CLIENT_ID"),
      namespace: numberIn("CODE_NAMESPACE"), term, timeout, resumeWithin,
    }));
    console.log(who, await managers.get(who).state(who).then(() => "opened", (error) => console.error(error.message) ?? "refused"));
  },

  async lead(who, name, step, grace, holdMax, closes) {
    await managers.get(who).lead(name, { grace: grace || undefined, holdMax }, (lock) => work(who, step, closes, lock))
      .catch(() => console.log(who, "over"));
  },

  async hold(who, name, step, _grace, _holdMax, closes) {
    await managers.get(who).request(name, (lock) => work(who, step, closes, lock)).catch(() => {});
    console.log(who, "over");
  },

  async wrap(who, name, step) {
    const job = async () => {
      console.log(who, "begin");
      await sleep(step);
      console.log(who, "end");
    };
    await managers.get(who).request(name, () => ({ then: (resolve) => job().then(resolve) }));
    console.log(who, "over");
  },

  async drop(who, name) {
    const { token } = await managers.get(who).acquire(name);
    await sleep(0);
    globalThis.gc();
    console.log(who, token ? "granted" : "over");
  },

  async wait(who, name, limit, holdMin) {
    console.log(who, await managers.get(who).request(name, { signal: AbortSignal.timeout(limit), holdMin }, () => "granted").catch(() => "over"));
  },

  busy(who, _, time) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, time); // blocks the event loop
    console.log(who, "idle");
  },

  async abandon(who) {
    await managers.get(who).close({ abandon: true });
    console.log(who, "closed");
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
