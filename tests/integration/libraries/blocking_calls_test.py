"""Blocking calls of the C++ library: directly, and through a relay that drops, doubles and reorders.

usage: blocking_calls_test.py DRIFTLOCKD DRIFTLOCK RELAY BLOCKING_CALLS
"""

import os
import subprocess
import sys
import tempfile

from harness import Site
from netns import Process, free_port


def main():
    relay, program = sys.argv[3:5]
    with tempfile.TemporaryDirectory() as directory:
        bench, port = Site.on_loopback(directory), free_port()
        with open(bench.config, "a", encoding="utf-8") as settings:
            settings.write("[lease]\nterm_default_ms = 30000\n")  # no renewal among the calls that are counted
            settings.write("[limits]\nslots_per_session = 100\n")  # all_slots opens with these, and borrows the rest
        os.environ.update(bench.environment)
        with bench.daemon() as node, \
                Process([relay, "127.0.0.1", str(port), "127.0.0.1", str(bench.port), "1", "3", "3", "10"]):
            node.wait_for("ready:")
            subprocess.run([program, "--gtest_brief=1"], check=True, timeout=120)
            os.environ["DRIFTLOCK_SERVER"] = f"127.0.0.1:{port}"
            # After losses a client may open a new socket.
            subprocess.run([program, "--gtest_brief=1", "--gtest_filter=-*Allocate*"], check=True, timeout=240)


if __name__ == "__main__":
    main()
