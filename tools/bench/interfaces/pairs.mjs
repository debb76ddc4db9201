// Acquire and release from Node.js, beside ioredis. ../interfaces.py has the protocol.
// usage: pairs.mjs FOLDER, which has ioredis in its node_modules
import { createRequire } from "node:module";
import path from "node:path";
import readline from "node:readline";
import { locks } from "../../node/index.mjs";

const Redis = createRequire(path.resolve(process.argv[2], "index.js"))("ioredis");
const redis = new Redis(6379, "127.0.0.1");
redis.defineCommand("unlock", { numberOfKeys: 1, lua: "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end" });

const pairOf = {
  driftlock: (name) => locks.request(name, () => {}),
  async redis(name) {
    const owner = Math.random();
    if ((await redis.set(name, owner, "PX", 30_000, "NX")) !== "OK") throw new Error(`${name} is held`);
    await redis.unlock(name, owner);
  },
};

let number = 0;
for await (const line of readline.createInterface({ input: process.stdin })) {
  const [service, workers, names, seconds] = line.split(" ");
  const began = performance.now();
  let pairs = 0;
  const work = async (_, worker) => {
    for (; performance.now() - began < 1000 * seconds; ++pairs) await pairOf[service](names === "new" ? `${process.pid}/${++number}` : `worker/${worker}`);
  };
  await Promise.all(Array.from({ length: workers }, work));
  console.log((1000 * pairs) / (performance.now() - began));
}
redis.disconnect();
