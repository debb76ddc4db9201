"""Spreads 24 shards evenly over all copies of this program, as they come and go. docs/priorities.md explains it."""
import threading
import time

import driftlock

SHARDS = [str(number) for number in range(24)]
client = driftlock.Client()


def serve(place: int) -> None:
    for shard in client.lead("shards", any_of=SHARDS, priority=100 - place, ask_to_yield=True):
        print(f"serves {shard.item}\n", end="", flush=True)
        while shard.still_held():
            time.sleep(0.05)  # one step of the shard's work
        print(f"leaves {shard.item}\n", end="", flush=True)


for each in range(len(SHARDS)):
    threading.Thread(target=serve, args=(each,)).start()
