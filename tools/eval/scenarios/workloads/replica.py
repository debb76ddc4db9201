"""replica.py PROGRAM LOCK FAULT SEED: one of several equal workers. It takes its lock, computes, waits for another
service, and releases. SIGUSR1 begins its fault."""

import os
import random
import signal
import sys
import threading
import time

import driftlock


def compute(seconds: float) -> None:
    until_s = time.process_time() + seconds
    while time.process_time() < until_s:
        pass


def main() -> None:
    sys.argv[0], lock, fault, seed = sys.argv[1:]
    chance, begun = random.Random(seed), threading.Event()
    signal.signal(signal.SIGUSR1, lambda *_: begun.set())
    # Replicas are not quite equal: their data and their load differ by a fifth.
    kept: list[object] = [bytes([1]) * round(20e6 * chance.uniform(0.8, 1.2))]
    think_s = 0.4 * chance.uniform(0.8, 1.2)
    with driftlock.Client(description=lock) as client:
        while True:
            active = fault if begun.is_set() else ""
            with client.lock(lock + "batch" * (active == "batch"), wait=10):
                work_s, wait_s = (0.001 * chance.lognormvariate(0, 0.4) * each for each in (1, 30))
                compute(work_s + (0.02 if active == "processor" else 0))
                time.sleep(wait_s * (20 if active == "slow" else 0.3 if active == "processor" else 1))
            if active == "memory":
                kept.append(bytes([1]) * 200_000)
            elif active == "descriptors":
                kept.append(os.open(os.devnull, os.O_RDONLY))
            elif active == "threads" and chance.random() < 0.2:
                threading.Thread(target=threading.Event().wait, daemon=True).start()
            time.sleep(chance.expovariate((20 if active == "batch" else 1) / think_s))


if __name__ == "__main__":
    main()
