"""Limits whose tables need more memory than the node can get are refused at the start, with the numbers.

usage: memory_test.py DRIFTLOCKD DRIFTLOCK
"""

import re
import tempfile

from harness import Site

ALLOWED_MIB = 2000
LIMITED = ("prlimit", f"--as={ALLOWED_MIB << 20}")
TOO_LARGE = {"locks_max": 100_000_000, "claims_max": 100_000_000, "sessions_max": 10_000_000}


def main():
    with tempfile.TemporaryDirectory() as directory:
        site = Site.on_loopback(directory)
        for name, value in TOO_LARGE.items():
            with site.daemon("--set", f"limits.{name}={value}", prefix=LIMITED) as node:
                assert node.wait() == 1, node.output
                node.wait_for(re.escape(f"limits.{name} ({value})"))
                allowed, needed = re.search(r"can get (\d+) MiB.* need at least (\d+) MiB", node.output).groups()
                assert int(allowed) == ALLOWED_MIB and int(needed) > ALLOWED_MIB // 2, node.output
        with site.daemon(prefix=("prlimit", f"--as={ALLOWED_MIB << 20}", f"--stack={ALLOWED_MIB << 18}")) as node:
            assert node.wait() == 1, node.output
            node.wait_for("a thread does not start.*not enough memory")
        with site.daemon(prefix=LIMITED) as node:
            node.wait_for("ready:")
            site.call("run", "job", "--", "true")


if __name__ == "__main__":
    main()
