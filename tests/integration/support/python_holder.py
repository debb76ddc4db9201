"""A Python program that holds locks of all slots of a cluster, and the check that it still does."""

import pathlib

PACKAGE = str(pathlib.Path(__file__).resolve().parents[3] / "tools" / "python")
LOCKS = 60

# Holds locks of all slots; told "check" it looks whether each is held still, under its token, and not to be had by
# another client.
HOLDER = """
import sys, time, driftlock
server, keys, count = sys.argv[1:]
def token_at_owner(lock):
    while (state := client.query(lock.key)).holders == 0 and lock.still_held():
        time.sleep(0.02)  # not shown to the new owner yet
    return state.token
with driftlock.Client(server, key_file=keys) as client, driftlock.Client(server, key_file=keys) as other:
    locks = [client.lock(f"lock {i}", wait=30.0) for i in range(int(count))]
    tokens = [lock.token for lock in locks]
    print("holding", len(locks), flush=True)
    for line in sys.stdin:
        held = 0
        for lock, token in zip(locks, tokens, strict=True):
            token_at_owner(lock)
            try:
                other.lock(lock.key).release()
                found = "taken by another"
            except driftlock.Refused as refusal:
                found = refusal.status.name
            seen = token_at_owner(lock)
            if lock.still_held() and seen == lock.token == token and "taken" not in found:
                held += 1
            else:
                print(lock.key, found, lock.still_held(), token, lock.token, seen, flush=True)
        print("checked", held, flush=True)
    for lock in locks:
        lock.release()
    print("released", flush=True)
"""


def check(cluster, holder, when):
    holder.forget()
    holder.say("check")
    held = int(holder.wait_for(r"checked (\d+)", timeout_s=90).group(1))
    print(f"{when}: {held} of {LOCKS} held", flush=True)
    assert held == LOCKS, holder.output + cluster.story()
