// A program in TypeScript, which the tests compile against the installed package, and run.
import { type Lock, LockManager } from "driftlock";

await using locks = new LockManager({ term: 10_000 });
let first: Lock;
{
  await using lock = await locks.acquire("typed");
  first = lock;
  const busy: null | bigint = await locks.request("typed", { ifAvailable: true }, (again) => again && again.token);
  console.log(lock.held, busy);
}
const token: bigint = await locks.request("typed", async (lock) => lock.token);
console.log(first.held, token > first.token);

export function misuse(): void {
  // @ts-expect-error With ifAvailable the lock may be null.
  void locks.request("typed", { ifAvailable: true }, (lock) => lock.token);
}
