"""Blocking calls of the C++ library: directly, and through a relay that drops, doubles and reorders.

usage: blocking_calls_test.py DRIFTLOCKD DRIFTLOCK BLOCKING_CALLS
"""

import os
import subprocess
import sys
import tempfile

from harness import Site
from relay import relay


def main():
    program = sys.argv[3]
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        with open(bench.config, "a", encoding="utf-8") as settings:
            settings.write("[lease]\nterm_default_ms = 30000\n")  # no renewal among the calls that are counted
            settings.write("[limits]\nslots_per_session = 100\n")  # all_slots opens with these, and borrows the rest
        os.environ.update(bench.environment)
        with bench.daemon() as node, relay(bench.server, (3, 3, 10)) as lossy:
            node.wait_for("ready:")
            subprocess.run([program, "--gtest_brief=1"], check=True, timeout=120)
            os.environ["DRIFTLOCK_SERVER"] = lossy.server
            # After losses a client may open a new socket.
            subprocess.run([program, "--gtest_brief=1", "--gtest_filter=-*Allocate*"], check=True, timeout=240)


if __name__ == "__main__":
    main()
