#!/usr/bin/env python3
"""Counts the instructions of each path, and compares them with the budget. usage: check.py PROGRAM BUDGET TOOLCHAIN"""
import pathlib
import re
import subprocess
import sys
import tempfile
import tomllib

TOLERANCE = 0.02
SKIPPED = 77


def count(program, path):
    with tempfile.NamedTemporaryFile("r") as profile:
        pairs = subprocess.check_output(["valgrind", "--quiet", "--tool=callgrind", "--collect-atstart=no",
                                         f"--callgrind-out-file={profile.name}", program, path])
        return round(int(re.search(r"^totals: (\d+)", profile.read(), re.MULTILINE)[1]) / int(pairs))


def main():
    program, file, toolchain = sys.argv[1:]
    budgets = tomllib.loads(pathlib.Path(file).read_text())
    if toolchain not in budgets or " avx2 " not in pathlib.Path("/proc/cpuinfo").read_text():
        print(f"no budget for this machine: budgets are for {', '.join(budgets)} with AVX2, and this is {toolchain}")
        return SKIPPED
    failed = False
    for path, budget in budgets[toolchain].items():
        counted = count(program, path)
        change = counted / budget - 1
        # A gain that is not written down would hide the next loss.
        verdict = "OVER BUDGET" if change > TOLERANCE else "LOWER THE BUDGET" if change < -TOLERANCE else "ok"
        failed |= verdict != "ok"
        print(f"{path} = {counted}  # budget {budget}, {change:+.1%}: {verdict}")
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
