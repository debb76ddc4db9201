// Needs a node: tests/clients/runtimes_test.py starts one, and names it in the environment.
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { getEventListeners, once } from "node:events";
import { createRequire } from "node:module";
import test from "node:test";
import { setImmediate as turn, setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Worker } from "node:worker_threads";
import { LockError, LockManager, locks, privateNode, reportProgress, reportUsage } from "../index.mjs";

const ENTRY = fileURLToPath(new URL("../index.js", import.meta.url));
const run = promisify(execFile);
const other = new LockManager({ description: "the other" });
const isFree = (name, options) => other.request(name, { ...options, ifAvailable: true }, (lock) => lock !== null);
const never = () => assert.fail("the callback must not run");

async function until(check) {
  while (!(await check())) await sleep(10);
}

const queued = (name, count) => until(async () => (await other.state(name)).waiters === count);

function forceRelease(name) {
  const [command, ...words] = process.env.ADMIN_COMMAND.split(" ");
  return run(command, [...words, "force-release", "--now", name]);
}

function blockingCommand(...more) {
  const [command, ...words] = process.env.ADMIN_COMMAND.split(" ");
  return String(execFileSync(command, [...words, ...more]));
}

test("a request holds the lock until its callback settles", async () => {
  const name = randomUUID();
  const first = await locks.request(name, async (lock) => {
    assert.deepEqual([lock.name, lock.mode, lock.held, typeof lock.token], [name, "exclusive", true, "bigint"]);
    assert.ok(lock.remaining > 0 && !lock.signal.aborted && !lock.shouldStepDown);
    assert.equal(await isFree(name), false);
    assert.equal(await locks.request(name, { ifAvailable: true }, (again) => again), null);
    return lock;
  });
  assert.deepEqual([first.held, first.remaining, first.extend(), first.signal.reason.code], [false, 0, false, "released"]);
  await assert.rejects(first.keep(1000), { code: "released" });
  await assert.rejects(locks.request(name, () => Promise.reject(new RangeError("mine"))), RangeError);
  assert.ok((await other.request(name, { ifAvailable: true }, (lock) => lock.token)) > first.token);
});

test("both kinds of module share one manager", () => {
  assert.equal(createRequire(import.meta.url)(ENTRY).locks, locks);
});

test("readers share, and a semaphore counts", async () => {
  const [name, pool] = [randomUUID(), randomUUID()];
  await locks.request(name, { mode: "shared" }, async () => {
    assert.deepEqual([await isFree(name, { mode: "shared" }), await isFree(name)], [true, false]);
  });
  await locks.request(pool, { size: 3, permits: 2 }, async () => {
    assert.deepEqual([await isFree(pool, { size: 3 }), await isFree(pool, { size: 3, permits: 2 })], [true, false]);
    await assert.rejects(isFree(pool), { code: "mode_conflict", message: /semaphore of size 3/ });
  });
});

test("an abort leaves the queue, and has no effect after the grant", async () => {
  const name = randomUUID();
  await assert.rejects(locks.request(name, { signal: AbortSignal.abort("early") }, never), (reason) => reason === "early");
  const waiting = new AbortController();
  await locks.request(name, async () => {
    const request = locks.request(name, { signal: waiting.signal }, never);
    await queued(name, 1);
    waiting.abort();
    await assert.rejects(request, { name: "AbortError" });
    await queued(name, 0);
  });
  const late = new AbortController();
  assert.ok(await locks.request(name, { signal: late.signal }, (lock) => (late.abort(), lock.held)));
  assert.equal(getEventListeners(late.signal, "abort").length, 0);
});

test("1,000 promises with random aborts never overlap, and leave no lock", async () => {
  const name = randomUUID();
  const controllers = Array.from({ length: 1000 }, () => new AbortController());
  const abortOne = () => controllers[2 * Math.floor(Math.random() * 500)].abort();
  let [inside, last] = [0, 0n];
  const work = async (lock, index) => {
    assert.ok(++inside === 1 && lock.token > last);
    last = lock.token;
    abortOne();
    await turn();
    --inside;
    // This one races with the grant to the next in the queue.
    if (index % 2 === 1 && Math.random() < 0.5) setImmediate(() => controllers[index + 1]?.abort());
  };
  const requests = controllers.map(({ signal }, index) => locks.request(name, { signal }, (lock) => work(lock, index)));
  for (let i = 0; i < 50; ++i) setTimeout(abortOne, Math.random() * 20);
  const failures = (await Promise.allSettled(requests)).filter(({ status }) => status === "rejected");
  for (const { reason } of failures) assert.equal(reason.name, "AbortError", reason);
  assert.ok(failures.length > 0 && failures.length <= 500);
  await until(() => isFree(name));
  const { holders, waiters } = await other.state(name);
  assert.deepEqual([holders, waiters], [0, 0]);
});

test("a revoked lock aborts its signal, and fails its request", async () => {
  const name = randomUUID();
  const request = locks.request(name, async (lock) => {
    const { signal } = lock;
    await forceRelease(name);
    await until(() => signal.aborted);
    assert.deepEqual([lock.held, signal.reason.code], [false, "lost"]);
  });
  await assert.rejects(request, (error) => error instanceof LockError && error.code === "lost");
});

test("a longest hold ends a lock whose event loop hangs", async () => {
  const name = randomUUID();
  const lock = await locks.acquire(name, { holdMax: 50 });
  while (lock.held);
  assert.equal(lock.extend(), false);
  await other.request(name, () => {});
  await assert.rejects(lock.release(), { code: "lost" });
});

test("disposal releases a lock and closes a manager", async () => {
  const name = randomUUID();
  const own = new LockManager();
  const lock = await own.acquire(name);
  await lock[Symbol.asyncDispose]();
  await lock.release();
  assert.ok(await isFree(name));

  const held = await own.acquire(name);
  const watch = own.watch(name);
  await watch.next();
  const waiter = assert.rejects(own.request(name, never), { code: "closed" });
  await queued(name, 1);
  await own[Symbol.asyncDispose]();
  await waiter;
  while (!(await watch.next()).done);
  assert.deepEqual([held.held, held.signal.reason.code], [false, "closed"]);
  await assert.rejects(held.release(), { code: "lost" });
  await assert.rejects(own.request(name, never), { code: "closed" });
  await other.request(name, () => {});
});

test("kept locks outlast their release", async () => {
  const [name, daily] = [randomUUID(), randomUUID()];
  const handle = await locks.request(name, (lock) => lock.keep(600_000));
  assert.deepEqual([await isFree(name), (await other.state(name)).kept], [false, true]);
  await other.extendKept(handle, 700_000);
  await other.releaseKept(handle);
  assert.ok(await isFree(name));
  await assert.rejects(other.extendKept(handle, 1000), LockError);
  await locks.request(daily, { holdMin: 600_000 }, () => {});
  assert.equal(await isFree(daily), false);
});

test("an abort that crosses the grant of a least hold keeps nothing", async () => {
  const [name, stop] = [randomUUID(), new AbortController()];
  const first = await other.acquire(name);
  const request = locks.request(name, { holdMin: 600_000, signal: stop.signal }, never);
  await queued(name, 1);
  blockingCommand("force-release", "--now", name);
  while (!/kept/.test(blockingCommand("list", name)));
  stop.abort();
  await assert.rejects(request, { name: "AbortError" });
  await assert.rejects(first.release(), { code: "lost" });
  await other.request(name, () => {});
});

test("no callback begins on a lock that was lost while the event loop was blocked", async () => {
  const name = randomUUID();
  const first = await other.acquire(name);
  const request = locks.request(name, { holdMax: 20 }, never);
  await queued(name, 1);
  blockingCommand("force-release", "--now", name);
  blockingCommand("run", name, "true");
  await assert.rejects(request, { code: "lost" });
  await assert.rejects(first.release(), { code: "lost" });
});

test("an event loop that blocks amid its answers holds no release back, and loses no lock", async () => {
  await using brief = new LockManager({ term: 2000 });
  const names = Array.from({ length: 8 }, () => randomUUID());
  const [kept, ...freed] = await Promise.all(names.map((name) => brief.acquire(name)));
  const releases = freed.map((lock) => lock.release());
  await null; // now they are with the library
  blockingCommand("run", names[1], "--", "sleep", "3");
  assert.ok(kept.held);
  await Promise.all([...releases, kept.release()]);
});

test("a generator is refused, because it would run after the release", async () => {
  const name = randomUUID();
  async function* work() {
    yield never();
  }
  await assert.rejects(locks.request(name, work), TypeError);
  await assert.rejects(locks.request(name, () => work()), TypeError);
  await assert.rejects(locks.request(name, () => [1].values().map(never)), TypeError);
  await assert.rejects(locks.lead(name, () => work()), TypeError);
  assert.equal(await isFree(name), true);
});

test("a close waits for a using block", async () => {
  const own = new LockManager();
  let closed, hasEnded;
  {
    const lock = await own.acquire(randomUUID());
    const dispose = lock[Symbol.asyncDispose];
    closed = own.close().then(() => hasEnded);
    await sleep(200);
    hasEnded = true;
    await dispose.call(lock);
  }
  assert.equal(await closed, true);
});

test("a close waits for the callback of a request", async () => {
  const [name, own] = [randomUUID(), new LockManager({ timeout: 600_000 })];
  let closed;
  await own.request(name, async ({ signal }) => {
    setImmediate(() => (closed = own.close()));
    await once(signal, "abort");
    await sleep(100);
    assert.equal(await isFree(name), false);
  });
  await closed;
  await other.request(name, () => {});
});

test("the collector releases no lock, and a forgotten one is logged", async () => {
  const name = randomUUID();
  const program = `const { LockManager, locks } = require(${JSON.stringify(ENTRY)});
    new LockManager().acquire("${name}");
    const collecting = setInterval(gc, 50);
    process.on("warning", () => setTimeout(async () => {
      console.log((await locks.state("${name}")).holders);
      clearInterval(collecting);
    }, 200));`;
  const { stdout, stderr } = await run(process.execPath, ["--expose-gc", "-e", program]);
  assert.deepEqual([stdout, /was forgotten/.test(stderr)], ["1\n", true]);
});

test("a group is all or nothing, and a list names its locks", async () => {
  const [prefix, stop] = [randomUUID(), new AbortController()];
  const names = Array.from("abcdefghijklmnop", (letter) => prefix + letter);
  await locks.request(names, async (group) => {
    const shown = ({ name, token }) => [name, token];
    assert.deepEqual((await other.list(prefix)).map(shown), group.map(shown));
    assert.equal(await isFree([prefix, names[0]]), false);
    assert.ok(await isFree(prefix));
    const waiter = other.acquire(names.slice(0, 2), { signal: stop.signal });
    await queued(names[0], 1);
    stop.abort();
    await assert.rejects(waiter, { name: "AbortError" });
    await queued(names[0], 0);
  });
  assert.equal(await other.request(names, (group) => group.length), 16);
});

test("a reader upgrades after the others, and a semaphore is resized", async () => {
  const [name, pool, shared] = [randomUUID(), randomUUID(), { mode: "shared" }];
  await locks.request(name, shared, async (lock) => {
    const { token } = lock;
    await other.request(name, shared, () => assert.rejects(lock.upgrade({ signal: AbortSignal.timeout(20) }), { name: "TimeoutError" }));
    await lock.upgrade();
    assert.deepEqual([lock.mode, lock.token > token, await isFree(name, shared)], ["exclusive", true, false]);
    await lock.downgrade();
    assert.deepEqual([lock.mode, await isFree(name, shared)], ["shared", true]);
  });
  assert.ok(await locks.request(pool, { size: 1 }, () => isFree(pool, { size: 2, resize: true })));
});

test("a higher priority gets the item of a lower one", async () => {
  const [name, anyOf] = [randomUUID(), ["gpu9", "gpu10"]];
  const [low, high] = [await locks.acquire(name, { anyOf }), await locks.acquire(name, { anyOf, priority: 9 })];
  assert.deepEqual([[low.item, high.item].sort(), await isFree(name, { anyOf })], [["gpu10", "gpu9"], false]);
  const next = other.lead(name, { anyOf, priority: 5, askToYield: true }, (lock) => lock.item);
  await until(() => low.shouldStepDown);
  assert.ok(low.held && !high.shouldStepDown);
  await Promise.all([low.release(), next.then((item) => assert.equal(item, low.item))]);
  await high.release();
  await assert.rejects(locks.request(name, { anyOf: ["a,b"] }, never), /comma/);
  await assert.rejects(locks.request(name, { anyOf: "ab" }, never), TypeError);
});

test("a leader competes again after a loss, and a watcher sees each", async () => {
  const name = randomUUID();
  const [resign, tokens] = [new AbortController(), []];
  const watch = other.watch(name);
  assert.equal((await watch.next()).value.holders, 0);
  const election = locks.lead(name, { value: "192.0.2.7:80", signal: resign.signal }, (lock) => {
    tokens.push(lock.token);
    return sleep(600_000, null, { signal: lock.signal });
  });
  const seen = new Set();
  for await (const state of watch) {
    if (Buffer.from(state?.value ?? "").toString() !== "192.0.2.7:80" || seen.has(state.token)) continue;
    await until(() => tokens.includes(state.token));
    if (seen.add(state.token).size === 2) break;
    await forceRelease(name);
  }
  resign.abort("enough");
  await assert.rejects(election, (reason) => reason === "enough");
  assert.deepEqual([...seen], tokens);
  assert.equal(await locks.lead(name, () => "done"), "done");
  await assert.rejects(locks.lead(name, () => Promise.reject(new RangeError("mine"))), RangeError);
  assert.ok(await isFree(name));
});

test("an abort ends a watch that sees no change", async () => {
  const stop = new AbortController();
  const watch = locks.watch(randomUUID(), { signal: stop.signal });
  await watch.next();
  const next = watch.next();
  stop.abort();
  await assert.rejects(next, { name: "AbortError" });
});

test("more questions than threads are all answered", async () => {
  const name = randomUUID();
  await other.request(name, async ({ token }) => {
    for (const state of await Promise.all(Array.from({ length: 100 }, () => locks.state(name)))) {
      assert.equal(state.token, token);
      assert.match(state.who, /the other/);
    }
  });
});

test("a terminated worker leaves neither locks nor waits", async () => {
  const name = randomUUID();
  const program = `const { locks } = require(${JSON.stringify(ENTRY)});
    locks.watch("${name}").next();
    locks.request("${name}", () => locks.request("${name}", () => {}));`;
  for (let round = 0; round < 3; ++round) {
    const worker = new Worker(program, { eval: true });
    await queued(name, 1);
    assert.equal(await isFree(name), false);
    await worker.terminate();
    await other.request(name, () => {});
  }
});

test("a wait keeps the process alive, and a held lock does not", async () => {
  const name = randomUUID();
  const program = `require(${JSON.stringify(ENTRY)}).locks.acquire("${name}").then((lock) => console.log(lock.signal.aborted))`;
  const lock = await locks.acquire(name);
  const child = run(process.execPath, ["-e", program]);
  const exited = once(child.child, "exit");
  await queued(name, 1);
  await lock.release();
  await exited;
  assert.equal((await child).stdout, "false\n");
  await other.request(name, () => {});
});

test("a callback that waits for nothing but its signal keeps the process alive", async () => {
  const name = randomUUID();
  const program = `require(${JSON.stringify(ENTRY)}).locks.request("${name}", async (lock) => {
    console.log("holds");
    await require("node:events").once(lock.signal, "abort");
  }).catch((error) => console.log(error.code))`;
  const child = run(process.execPath, ["-e", program]);
  await once(child.child.stdout, "data");
  await forceRelease(name);
  assert.equal((await child).stdout, "holds\nlost\n");
});

test("a leader whose call finds the lock lost competes again", async () => {
  const name = randomUUID();
  let terms = 0;
  await locks.lead(name, async (lock) => {
    if (++terms === 1) await forceRelease(name);
    await lock.setValue("here");
  });
  assert.equal(terms, 2);
});

test("a candidate that reaches no node warns, and one with a misspelt server ends", async () => {
  const [stop, lost] = [new AbortController(), new LockManager({ server: "127.0.0.1:9", timeout: 20 })];
  const election = lost.lead("a", { signal: stop.signal }, never);
  assert.match((await once(process, "warning"))[0].message, /127.0.0.1:9/);
  stop.abort();
  await assert.rejects(election, { name: "AbortError" });
  await assert.rejects(new LockManager({ server: "node:port" }).lead("a", never), { code: "invalid" });
});

test("bad input names its cause", async () => {
  const request = (name, options) => locks.request(name, options, never);
  for (const [call, name, message] of [
    [() => locks.request("a"), "TypeError", /must be a function/],
    [() => request("a", { timeout: 1 }), "TypeError", /AbortSignal.timeout/],
    [() => request([]), "RangeError", /locks in a group/],
    [() => request(["a", "a"]), "LockError", /twice/],
    [() => request("a", { resize: true }), "TypeError", /new size/],
    [() => request(7), "TypeError", /must be a string/],
    [() => request(""), "NotSupportedError", /1 to 1024 bytes, not 0/],
    [() => request("é".repeat(513)), "NotSupportedError", /not 1026/],
    [() => request("\ud800"), "NotSupportedError", /surrogate/],
    [() => request("-a"), "NotSupportedError", /reserves/],
    [() => request("a", "shared"), "TypeError", /options must be an object/],
    [() => request("a", { mode: "both" }), "TypeError", /mode must be/],
    [() => request("a", { steal: true }), "NotSupportedError", /two holders/],
    [() => request("a", { signal: {} }), "TypeError", /AbortSignal/],
    [() => request("a", { signal: new AbortController().signal, ifAvailable: true }), "NotSupportedError", /together/],
    [() => request("a", { holdMax: NaN }), "RangeError", /holdMax/],
    [() => request("a", { size: 2, permits: 3 }), "RangeError", /permits must be an integer from 1 to 2/],
    [() => locks.lead("a", { value: "x".repeat(1025) }, never), "LockError", /1,?024/],
    [() => locks.releaseKept("nonsense"), "LockError", /handle/],
    [() => new LockManager({ namespace: 1 << 16 }), "RangeError", /namespace/],
    [() => new LockManager({ keyFile: "/no/such.key" }).state("a"), "LockError", /such\.key/],
    [() => new LockManager({ server: "127.0.0.1:9", timeout: 50 }).state("a"), "LockError", /127\.0\.0\.1:9/],
    [() => reportUsage("pool", 1, 0), "Error", /above 0/],
    [() => reportProgress(1), "Error", /from 1 s/],
  ]) {
    await assert.rejects(async () => call(), { name, message }, String(call));
  }
});

test("a private node has its own locks, and loses one on request", async (t) => {
  const node = await privateNode(t, "lease.term_default_ms=2000");
  const name = randomUUID();
  await assert.rejects(node.locks.request(name, async (lock) => {
    assert.ok(await isFree(name));
    await Promise.all([once(lock.signal, "abort"), node.loseLock(name)]);
    lock.signal.throwIfAborted();
  }));
});
