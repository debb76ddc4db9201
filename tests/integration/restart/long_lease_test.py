"""After a crash a lock that somebody has taken for a minute keeps nobody from another lock, and is still held.

usage: long_lease_test.py DRIFTLOCKD DRIFTLOCK
"""

import signal
import tempfile

from harness import Site


def end(node, how):
    node.send_signal(how)
    node.wait()


def without_a_roster(bench):
    status = bench.call_json("--admin", bench.admin_socket, "status")[0]
    assert not status["ready"] and 0 < status["ready_in_ms"] < 15_000, status
    assert "their holders go on" in bench.call("--admin", bench.admin_socket, "status")
    bench.call("run", "other", "--wait", "50s", "--", "true")
    bench.call("run", "maintenance", "--try", "--", "true", code=124)
    assert bench.call_json("--admin", bench.admin_socket, "status")[0]["ready"]


def nobody_else_waits(bench, is_ready):
    assert bench.call_json("--admin", bench.admin_socket, "status")[0]["ready"] is is_ready
    bench.call("run", "other", "--try", "--", "true")
    bench.call("run", "maintenance", "--try", "--", "true", code=124)


def main():
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        with bench.daemon() as node:
            node.wait_for("ready:")
            bench.call("lock", "maintenance", "--detach", "--as-lease", "--term", "60s")
            end(node, signal.SIGKILL)
        with bench.daemon() as node:
            node.wait_for("ready:")
            nobody_else_waits(bench, is_ready=False)  # the holder is awaited
            end(node, signal.SIGKILL)
        bench.lose_rosters()
        with bench.daemon() as node:
            node.wait_for("ready:")
            without_a_roster(bench)
            end(node, signal.SIGTERM)
        with bench.daemon() as node:
            node.wait_for("ready:")
            nobody_else_waits(bench, is_ready=True)


if __name__ == "__main__":
    main()
