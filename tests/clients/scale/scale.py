"""The Python program of scale_test.py, which describes its arguments and output."""
import asyncio
import sys

import driftlock


def hold(client, count):
    locks = [client.lock(f"tenant/{i}", wait=None) for i in range(count)]
    for _ in sys.stdin:
        print("held", sum(lock.still_held() for lock in locks), flush=True)


async def wait_in_line(client, count):
    async def take_turn():
        async with client.lock_async("job", wait=None) as lock:
            return lock.token

    turns = asyncio.gather(*(take_turn() for _ in range(count)))
    await asyncio.to_thread(input)
    async with client.lock_async("free", wait=None):
        print("free 1", flush=True)
    tokens = await turns
    print("in order", sum(map(int.__lt__, [0, *tokens], tokens)), flush=True)


with driftlock.Client() as connected:
    if sys.argv[1] == "hold":
        hold(connected, int(sys.argv[2]))
    else:
        asyncio.run(wait_in_line(connected, int(sys.argv[2])))
