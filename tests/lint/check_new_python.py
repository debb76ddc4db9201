#!/usr/bin/env python3
"""flake8 over the Python files that are not in old_files.txt, and mypy over those of them that are no tests.

usage: check_new_python.py TOP. Its exit code is 77 where one of the two is not installed.
"""
import pathlib
import shutil
import subprocess
import sys

from new_files import list_new

SKIPPED = 77
LINE_LENGTH = 120
IMPORTED_FROM = "tools/python", "tests/lint", "tools/bench", "tools/eval/scenarios", "tools/protocol"


def run(command: list[str], top: pathlib.Path) -> bool:
    done = subprocess.run(command, cwd=top, capture_output=True, text=True, check=False)
    print(done.stdout + done.stderr, end="")
    return done.returncode == 0


def main() -> int:
    top = pathlib.Path(sys.argv[1]).resolve()
    for tool in ("flake8", "mypy"):
        if shutil.which(tool) is None:
            print(f"skipped: {tool} is not installed (sudo ./tools/install)")
            return SKIPPED
    new = list_new(top, ".py")
    sources = [name for name in new if not name.startswith("tests/") or name.startswith("tests/lint/")]
    print(f"{len(new)} files, {len(sources)} of them sources", flush=True)
    fine = run(["flake8", "--isolated", f"--max-line-length={LINE_LENGTH}", *new], top)
    bases = ":".join(str(top / each) for each in IMPORTED_FROM)
    fine &= run(["env", f"MYPYPATH={bases}", "mypy", "--disallow-untyped-defs",
                 "--follow-imports=silent", "--explicit-package-bases", "--cache-dir=/dev/null", *sources], top)
    return 0 if fine and new else 1


if __name__ == "__main__":
    sys.exit(main())
