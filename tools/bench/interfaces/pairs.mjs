// Acquire and release from Node.js, beside redlock over one Redis, in alternating rounds of one process.
// usage: node_pairs.mjs FOLDER REDIS_PORT. FOLDER has driftlock, redlock and ioredis in its node_modules.
import { createRequire } from "node:module";
import path from "node:path";

const ROUNDS = 15;
const ROUND_MS = 200;

const [folder, port] = process.argv.slice(2);
if (!port) throw new Error("usage: node_pairs.mjs FOLDER REDIS_PORT");
const installed = createRequire(path.resolve(folder, "index.js"));
const { locks } = installed("driftlock");
const redis = new (installed("ioredis"))(Number(port), "127.0.0.1");
const redlock = new (installed("redlock"))([redis], { retryCount: 0 });

// Both wait for the answer to each acquire and each release.
const ours = (name) => locks.request(name, () => {});
const theirs = async (name) => (await redlock.lock(name, 30_000)).unlock();

async function pairsPerSecond(pair, atOnce) {
  const began = performance.now();
  let pairs = 0;
  const loop = async (_, index) => {
    for (; performance.now() - began < ROUND_MS; ++pairs) await pair(`lock ${index}`);
  };
  await Promise.all(Array.from({ length: atOnce }, loop));
  return (1000 * pairs) / (performance.now() - began);
}

const sorted = (numbers) => [...numbers].sort((a, b) => a - b);
const median = (numbers) => sorted(numbers)[numbers.length >> 1];

console.log("| at once | driftlock, pairs a second | redlock | ratio | its range |\n|---|---|---|---|---|");
for (const atOnce of [1, 64]) {
  const rounds = [];
  for (let round = -3; round < ROUNDS; ++round) {
    const rates = [await pairsPerSecond(ours, atOnce), await pairsPerSecond(theirs, atOnce)];
    if (round >= 0) rounds.push(rates); // the first ones warm the compiler up
  }
  const rates = [0, 1].map((side) => Math.round(median(rounds.map((round) => round[side]))).toLocaleString("en"));
  const ratios = sorted(rounds.map(([a, b]) => a / b));
  console.log(`| ${atOnce} | ${rates.join(" | ")} | ${median(ratios).toFixed(2)} | ${ratios[0].toFixed(2)} to ${ratios.at(-1).toFixed(2)} |`);
}
redis.disconnect();
