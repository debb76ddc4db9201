"""A node that gives a session few request slots: with one the library says why it has no session; with two it
locks, and keeps its locks through the node's restart.

usage: few_slots_test.py DRIFTLOCKD DRIFTLOCK
"""

import pathlib
import signal
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tools" / "python"))

import driftlock  # noqa: E402
from harness import Site  # noqa: E402


def with_slots(directory, slots):
    bench = Site.on_loopback(directory)
    with open(bench.config, "a", encoding="utf-8") as file:
        file.write(f"[limits]\nslots_per_session = {slots}\n")
    return bench


def connect(bench, **options):
    return driftlock.Client(bench.environment["DRIFTLOCK_SERVER"], key_file=bench.environment["DRIFTLOCK_KEY_FILE"],
                            **options)


def check_one(bench):
    with bench.daemon() as node:
        node.wait_for("ready:")
        try:
            connect(bench, patience=2.0).close()
        except driftlock.DriftlockError as error:
            assert "limits.slots_per_session" in str(error), error
        else:
            raise AssertionError("a session with one slot")


def check_two(bench):
    with bench.daemon() as node:
        node.wait_for("ready:")
        with connect(bench, term=20.0) as client:
            locks = [client.lock(name, wait=5.0) for name in "abc"]
            node.send_signal(signal.SIGKILL)
            node.wait()
            with bench.daemon() as again:
                again.wait_for("ready:")
                for lock in locks:
                    while client.query(lock.key).token != lock.token:
                        assert lock.still_held()
                        time.sleep(0.02)
                for lock in locks:
                    lock.release()


def main():
    for slots, check in ((1, check_one), (2, check_two)):
        with tempfile.TemporaryDirectory() as directory:
            check(with_slots(directory, slots))
    print("ok")


if __name__ == "__main__":
    main()
