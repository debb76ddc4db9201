"""Acquire and release from Python, one at a time. Takes the arguments of bench_pairs, and prints its line of JSON."""

import argparse
import importlib
import json
import pathlib
import sys
import time
from collections.abc import Callable
from typing import Any


def driftlock_acquire(key_file: str) -> Callable[[], Any]:
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "python"))
    client = importlib.import_module("driftlock").Client("127.0.0.1:4780", key_file=key_file)
    return lambda: client.lock("python")


def redis_acquire(port: int) -> Callable[[], Any]:
    lock = importlib.import_module("redis").Redis("127.0.0.1", port).lock("python", timeout=30)
    return lambda: lock.acquire(blocking=False) and lock


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("service", choices=["driftlock", "redis"])
    parser.add_argument("port", type=int, nargs="?")
    parser.add_argument("--key-file")
    parser.add_argument("--seconds", type=float, default=1.0)
    options, _ = parser.parse_known_args()
    acquire = redis_acquire(options.port) if options.service == "redis" else driftlock_acquire(options.key_file)
    took: list[float] = []
    begin, processor = time.perf_counter(), time.process_time()
    while (now := time.perf_counter()) < begin + options.seconds:
        lock = acquire()
        took.append(time.perf_counter() - now)
        lock.release()
        del lock
    processor = time.process_time() - processor
    took.sort()
    print(json.dumps({"pairs_per_second": len(took) / (now - begin), "acquire_p50_us": 1e6 * took[len(took) // 2],
                      "processor_us_per_pair": 1e6 * processor / len(took)}))


if __name__ == "__main__":
    main()
