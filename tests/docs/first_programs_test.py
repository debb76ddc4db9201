#!/usr/bin/env python3
"""After `tools/use`, the README's five programs run as it says, in a folder outside the checkout.

usage: first_programs_test.py TOP        TOP has had the quick start, or a full build in TOP/build
"""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

TOP = pathlib.Path(sys.argv[1]).resolve()
SNIPPETS = {"first.py": ("README.md", "python"), "first.cpp": ("README.md", "cpp"),
            "First.java": ("docs/java.md", "java"), "first.mjs": ("docs/node.md", "js")}


def run_program(home, line):
    """With a node of its own, and only the environment of a new login."""
    script = ('ip link set lo up; "$0" dev >dev.log & trap "kill $!; wait" EXIT; '
              f'until grep -q Ctrl-C dev.log; do kill -0 $! || exit; sleep 0.05; done; . ~/.driftlock-dev/env; {line}')
    (home / "dev.log").write_text("")
    ended = subprocess.run(
        ["unshare", "--net", "bash", "-c", script, TOP / "build/tools/driftlock/driftlock"], cwd=home, timeout=120,
        env={"HOME": str(home), "PATH": os.environ["PATH"]}, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    assert re.search(r"\d{13}", ended.stdout), (line, ended)


def main():
    readme = (TOP / "README.md").read_text()
    languages = re.search(r"^sudo ./tools/use (.*)$", readme, re.M)[1].split()
    lines = re.findall(r"^\| .* \| `(.*)` \|$", readme.partition("| save | and run |")[2].partition("\n\n")[0], re.M)
    with tempfile.TemporaryDirectory() as folder:
        home = pathlib.Path(folder)
        for name, (page, language) in SNIPPETS.items():
            (home / name).write_text((TOP / page).read_text().split(f"```{language}\n")[1].split("```")[0])
        shutil.copy(TOP / "docs/examples/turn/turn.go", home)
        for language, line in zip(languages, lines, strict=True):
            began = time.monotonic()
            subprocess.run([TOP / "tools/use", language], check=True, stdout=subprocess.DEVNULL)
            run_program(home, line)
            print(f"first lock in {language} after {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    main()
