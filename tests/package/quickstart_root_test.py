#!/usr/bin/env python3
"""The quick start builds and runs with the libraries of another Debian release, and installs GCC 16 there.
After it alone, the README's programs run in every language.

usage: quickstart_root_test.py TOP CODENAME
"""
import os
import pathlib
import sys
import tempfile

from fresh_root import Root, copy_checkout, lend_micromamba, run, skip

CHECKOUT = "/driftlock"


def main():
    if os.geteuid() != 0:
        skip("a root of its own needs root")
    if os.environ.get("DRIFTLOCK_OWN_MOUNTS") != "1":
        os.environ["DRIFTLOCK_OWN_MOUNTS"] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--propagation", "private", sys.executable, *sys.argv])
    top, codename = pathlib.Path(sys.argv[1]).resolve(), sys.argv[2]
    with tempfile.TemporaryDirectory(prefix="dlroot") as folder:
        run("mount", "-t", "tmpfs", "-o", "size=8g", "root", folder)  # `ip netns exec` needs a mount point at /
        try:
            with Root(folder, codename) as root:
                copy_checkout(top, root.path / CHECKOUT.lstrip("/"))
                lend_micromamba(root.path)
                # The quick start runs in a network namespace, which has no route to the mirror.
                root.call(f"{CHECKOUT}/tools/install", "quickstart", "dpdk", "bpf")
                said = run(*root.inside(f"{CHECKOUT}/tools/quickstart", "--once", "--dpdk"),
                           env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"})
                assert "Two clients want one lock" in said, said
                said = root.call("python3", f"{CHECKOUT}/tests/docs/first_programs_test.py", CHECKOUT)
                print(*(line for line in said.splitlines() if line.startswith("first lock")), sep="\n")
        finally:
            run("umount", "-l", folder)


if __name__ == "__main__":
    main()
