#!/usr/bin/env python3
"""The trace points in the daemon are those that docs/monitoring.md lists, with as many arguments.

usage: trace_points_test.py DRIFTLOCKD TOP
"""

import pathlib
import re
import subprocess
import sys


def main():
    driftlockd, top = sys.argv[1:3]
    notes = subprocess.run(["readelf", "--notes", "--wide", driftlockd], capture_output=True, text=True,
                           check=True).stdout
    found = {name: len(arguments.split()) for name, arguments in re.findall(
        r"Provider: driftlock\s+Name: (\w+)\s+Location: .*\s+Arguments: (.*)", notes)}
    documented = {name: len(arguments.split(", ")) for name, arguments in re.findall(
        r"^\| `usdt:(\w+)` \| (.*?) \|", (pathlib.Path(top) / "docs/monitoring.md").read_text(), re.M)}
    assert found and found == documented, f"in the daemon {found}, in the documentation {documented}"
    print(found)


if __name__ == "__main__":
    main()
