"""A program of together_test.py. Like program.py, it prints one JSON line for each hold, and ends when its input does.

usage: tenant.py SERVERS KEY_FILE NAME [GREEDY_KEY_FILE]

It takes groups and permits, and keeps locks with values. The greedy one fills the table of kept locks in another
namespace, and changes their values all the time.
"""
import contextlib
import itertools
import random
import sys
import threading
import time

import driftlock
from program import CONTENDED, ended, report

PERMITS, KEPT_S, GREEDY_NAMESPACE = 2, 4, 7


def use(kind, locks, asked):
    granted = time.monotonic()
    time.sleep(0.05)
    now = time.monotonic()
    for lock in locks:
        is_held = lock.still_held()
        report(kind, lock, asked, granted, now if is_held else granted, not is_held)


def take_group(client, _):
    asked = time.monotonic()
    with client.lock_all([f"contended/{i}" for i in random.sample(range(CONTENDED), 2)], wait=30) as group:
        use("group", group, asked)


def take_permit(client, _):
    asked = time.monotonic()
    with client.lock("pool", mode="semaphore", permits=1, permits_max=PERMITS, wait=30) as lock:
        use("permit", [lock], asked)


def keep_with_value(client, name):
    """The hold counts for its whole time, although the program lets go. So does its value."""
    key, asked = f"stored/{random.randrange(8)}", time.monotonic()
    with client.lock(key, wait=30) as lock:
        granted, value = time.monotonic(), f"{name} {lock.token}"
        lock.set_value(value)
        lock.keep(KEPT_S)
        report("stored", lock, asked, granted, granted + KEPT_S)
    ended.wait(KEPT_S / 2)
    if client.query(key).value != value and time.monotonic() < granted + KEPT_S:
        report("value", lock, asked, granted, granted, True)


def keep_a_free_lock(client, name):
    asked = time.monotonic()
    with client.lock(f"once/{name}/{asked}", wait=30, hold_min=0.5) as lock:
        now = time.monotonic()
        report("free and kept", lock, asked, now, now)


def fill(client):
    locks = []
    for number in itertools.takewhile(lambda _: not ended.is_set(), itertools.count()):
        try:
            locks.append(client.lock(f"{threading.get_ident()}/{number}", hold_min=3600))
        except driftlock.DriftlockError as error:
            sys.stdout.write(f"refused: {error}\n")
            sys.stdout.flush()
            with contextlib.suppress(driftlock.DriftlockError, IndexError):
                random.choice(locks).set_value(f"{number:1024}")
            ended.wait(0.02)


def repeat(client, step, name):
    while not ended.wait(0.1):
        try:
            step(client, name)
        except driftlock.DriftlockError as error:
            sys.stdout.write(f"failed: {step.__name__}: {error}\n")


def main(servers, key_file, name, greedy_key_file=None):
    with driftlock.Client(servers, key_file=greedy_key_file or key_file,
                          namespace=GREEDY_NAMESPACE if greedy_key_file else 0) as client:
        steps = take_group, take_permit, take_permit, keep_with_value, keep_with_value, keep_a_free_lock
        threads = ([threading.Thread(target=fill, args=(client,)) for _ in range(2)] if greedy_key_file else
                   [threading.Thread(target=repeat, args=(client, step, name)) for step in steps])
        for thread in threads:
            thread.start()
        sys.stdin.read()
        ended.set()
        for thread in threads:
            thread.join()


if __name__ == "__main__":
    main(*sys.argv[1:])
