#!/usr/bin/env python3
"""Runs the regression scenarios. usage: scenarios.py DRIFTLOCK_SIM SCENARIOS"""
import pathlib
import re
import subprocess
import sys

SEEDS_MAX = 3000


def main():
    simulator, path = sys.argv[1:]
    text = re.sub(r"#.*", "", pathlib.Path(path).read_text(encoding="utf-8"))
    codes = []
    for group in text.strip().split("\n\n"):
        options, marks = group.split("\n", 1)
        command = [simulator, *options.split(), "--seeds", str(SEEDS_MAX), "--reach", *marks.split()]
        codes.append(subprocess.run(command, check=False).returncode)
    return int(any(codes))


if __name__ == "__main__":
    sys.exit(main())
