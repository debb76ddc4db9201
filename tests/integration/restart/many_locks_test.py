"""Thousands of locks of one client outlive a node that is killed, from Python and from C alike.

usage: many_locks_test.py DRIFTLOCKD DRIFTLOCK HOLD_MANY [LOCKS]
"""

import signal
import subprocess
import sys
import tempfile
import pathlib
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tools" / "python"))

import driftlock  # noqa: E402
from harness import Site, until  # noqa: E402

HOLD_MANY = sys.argv[3]
LOCKS = int(sys.argv[4]) if len(sys.argv) > 4 else 2000


def count_taken(bench):
    return bench.call_json("--admin", bench.admin_socket, "status")[0]["locks"]


def main():
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        server, keys = (bench.environment[name] for name in ("DRIFTLOCK_SERVER", "DRIFTLOCK_KEY_FILE"))
        with bench.daemon() as node:
            node.wait_for("ready:")
            holder = subprocess.Popen([HOLD_MANY, server, keys, str(LOCKS)], stdin=subprocess.PIPE,
                                      stdout=subprocess.PIPE, text=True)
            with driftlock.Client(server, key_file=keys, term=30.0) as client:
                locks = [client.lock(f"python/{i}", wait=5.0) for i in range(LOCKS)]
                assert holder.stdout.readline() == "holding\n"
                tokens = [lock.token for lock in locks]
                node.send_signal(signal.SIGKILL)
                node.wait()
                time.sleep(10)  # so long that the horizon on disk no longer covers a whole term from now
                with bench.daemon() as again:
                    again.wait_for("ready:")
                    until("all are reclaimed", lambda: count_taken(bench) >= 2 * LOCKS)
                    assert all(lock.still_held() for lock in locks)
                    assert tokens == [lock.token for lock in locks]
                    holder.stdin.write("\n")
                    holder.stdin.flush()
                    assert holder.stdout.readline() == f"{LOCKS}\n"
                    holder.stdin.close()
                    assert holder.wait(timeout=60) == 0
    print(f"ok: 2 times {LOCKS} locks held before the node was killed, and afterwards")


if __name__ == "__main__":
    main()
