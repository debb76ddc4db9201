#!/usr/bin/env python3
"""The README's two commands pass in a fresh root of another Debian release, in a clone with nothing beside it.

The commands are the `run` steps of the hosted workflow, and the root has what the workflow's container has.

usage: readme_root_test.py TOP CODENAME [FOLDER]

If FOLDER is given, the root is made there and stays, so that a failure can be examined.
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import yaml
from fresh_root import copy_checkout, debootstrap, lend_micromamba, run, skip

CHECKOUT = "/srv/driftlock"
ENVIRONMENT = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "CI": "true",
               "GITHUB_WORKSPACE": CHECKOUT, "SUITE": "", "DEBIAN_FRONTEND": "noninteractive"}
# The kernel refuses user namespaces under chroot, so the root is entered as a container is.
ENTER = """
mount --bind "$0" "$0" && cd "$0"
mount -t proc proc proc
mount --rbind /sys sys
mount --rbind /dev dev
mount -t tmpfs shm dev/shm
mount -t tmpfs -o mode=755 run run
pivot_root . mnt && umount -l /mnt
cd "$GITHUB_WORKSPACE" && exec bash -e -c "$1"
"""


def workflow_commands(top):
    steps = yaml.safe_load((top / ".github/workflows/test.yml").read_text())["jobs"]["test"]["steps"]
    return [step["run"] for step in steps if "run" in step]


def make_root(root, top, codename):
    debootstrap(root, codename)
    lend_micromamba(root)
    clone = root / CHECKOUT.lstrip("/")
    run("git", "clone", "--quiet", "--no-hardlinks", top, clone)
    copy_checkout(top, clone)


def run_inside(root, command):
    """Shows the output as it comes, and returns its last line."""
    line = ""
    enter = ["unshare", "--mount", "--propagation", "private", "bash", "-e", "-c", ENTER, root, command]
    with subprocess.Popen(enter, env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace") as step:
        for line in step.stdout:
            print(line, end="", flush=True)
    assert step.returncode == 0, f"exit status {step.returncode}: {command}"
    return line


def check(root, top, codename):
    make_root(root, top, codename)
    commands = workflow_commands(top)
    assert [command.split()[0] for command in commands[-2:]] == ["./tools/quickstart", "./tools/test"], commands
    last_lines = [run_inside(root, command) for command in commands]
    assert re.match(r"[1-9]\d* passed, 0 failed", last_lines[-1]), last_lines[-1]


def main():
    if os.geteuid() != 0:
        skip("a root of its own needs root")
    top, codename = pathlib.Path(sys.argv[1]).resolve(), sys.argv[2]
    if len(sys.argv) > 3:
        os.mkdir(sys.argv[3])
        check(pathlib.Path(sys.argv[3]).resolve(), top, codename)
        return
    with tempfile.TemporaryDirectory(prefix="dlroot", dir="/var/tmp") as folder:
        check(pathlib.Path(folder), top, codename)


if __name__ == "__main__":
    main()
