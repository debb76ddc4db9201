"""A program of the chaos test. It prints one JSON line for each hold, and ends when its input does.

usage: program.py SERVERS KEY_FILE NAME [cheat]

It keeps some locks all the time, competes for others, and takes free ones. With `cheat` it only takes the lock
"cheated" under a short lease, and believes in it until its input ends, whatever the library says.
"""
import json
import random
import sys
import threading
import time

import driftlock

KEPT, CONTENDED = 30, 4
ended = threading.Event()


def report(kind, lock, asked, granted, held_until, is_lost=False):
    line = {"kind": kind, "key": lock.key, "token": lock.token, "asked": asked, "granted": granted,
            "held_until": held_until, "is_lost": is_lost}
    sys.stdout.write(json.dumps(line) + "\n")
    sys.stdout.flush()


def hold(client, kind, key, seconds):
    asked = time.monotonic()
    while True:
        try:
            lock = client.lock(key, wait=30)
            break
        except driftlock.DriftlockError:
            if ended.wait(0.05):
                return
    granted = held_until = time.monotonic()
    while True:
        now = time.monotonic()  # before the question, so that a true answer covers this instant
        if not lock.still_held():
            report(kind, lock, asked, granted, held_until, True)
            break
        held_until = now
        if now >= granted + seconds or ended.is_set():
            report(kind, lock, asked, granted, held_until)
            break
        ended.wait(min(seconds, 0.2))
    try:
        lock.release()
    except driftlock.DriftlockError:
        pass  # a lock that stays taken shows as a long wait


def repeat(client, kind, keys, seconds, pause_s):
    while not ended.wait(pause_s):
        hold(client, kind, random.choice(keys), seconds)


def main(servers, key_file, name, cheat=None):
    if cheat:
        lock = driftlock.Client(servers, key_file=key_file, term=1).lock("cheated", wait=30)
        granted = time.monotonic()
        print("started", flush=True)
        sys.stdin.read()
        report("cheat", lock, granted, granted, time.monotonic())
        return
    with driftlock.Client(servers, key_file=key_file) as client:
        plans = [("kept", [f"kept/{name}/{i}"], float("inf"), 0) for i in range(KEPT)]
        plans += [("contended", [f"contended/{i}" for i in range(CONTENDED)], 0.02, 0.02)] * 2
        plans += [("free", [f"free/{name}/{i}" for i in range(64)], 0, 0.05), ("cheat", ["cheated"], 0, 0.5)]
        threads = [threading.Thread(target=repeat, args=(client, *plan)) for plan in plans]
        for thread in threads:
            thread.start()
        print("started", flush=True)
        sys.stdin.read()
        ended.set()
        for thread in threads:
            thread.join()


if __name__ == "__main__":
    main(*sys.argv[1:])
