"""A blocking call of the C library is ended by a signal handler, where the program asks for that.

usage: interrupted_test.py DRIFTLOCKD DRIFTLOCK INTERRUPTED
"""

import subprocess
import sys
import tempfile

from harness import Site


def main():
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        with bench.daemon() as node:
            node.wait_for("ready:")
            server, keys = (bench.environment[name] for name in ("DRIFTLOCK_SERVER", "DRIFTLOCK_KEY_FILE"))
            said = subprocess.run([sys.argv[3], server, keys], capture_output=True, text=True, timeout=50, check=False)
            assert (said.returncode, said.stdout) == (0, "interrupted\n"), said


if __name__ == "__main__":
    main()
