#!/usr/bin/env python3
"""Writes the protocol's codecs and tables from src/wire/protocol.def. It needs clang-format and gofmt.

usage: generate.py [--check]    --check writes nothing and needs neither; it fails if a generated file is stale
"""

import pathlib
import subprocess
import sys

import description
import write_cpp
import write_go
import write_markdown
import write_python

TOP = pathlib.Path(__file__).resolve().parents[2]
DESCRIPTION = "src/wire/protocol.def"
PAGE = "docs/protocol.md"
FORMATTERS = {".hpp": ["clang-format"], ".h": ["clang-format"], ".go": ["gofmt"]}


def generate() -> dict[str, str]:
    protocol = description.parse((TOP / DESCRIPTION).read_text(encoding="utf-8"))
    files = write_cpp.files(protocol) | write_python.files(protocol) | write_go.files(protocol)
    page = write_markdown.fill((TOP / PAGE).read_text(encoding="utf-8"), protocol)
    return {name: "\n".join(lines) + "\n" for name, lines in files.items()} | {PAGE: page}


def is_current(path: pathlib.Path, text: str) -> bool:
    """A formatter changes only white space, and its versions differ in that."""
    if not path.exists():
        return False
    written = path.read_text(encoding="utf-8")
    return "".join(written.split()) == "".join(text.split()) if path.suffix in FORMATTERS else written == text


def write(path: pathlib.Path, text: str) -> None:
    if formatter := FORMATTERS.get(path.suffix):
        text = subprocess.run(formatter, input=text, cwd=TOP, stdout=subprocess.PIPE, text=True, check=True).stdout
    path.parent.mkdir(exist_ok=True)
    path.write_text(text, encoding="utf-8")


def main() -> int:
    if sys.argv[1:] not in ([], ["--check"]):
        sys.exit(__doc__)
    try:
        files = generate()
    except description.Mistake as mistake:
        sys.exit(f"{DESCRIPTION}: {mistake}")
    stale = [name for name, text in files.items() if not is_current(TOP / name, text)]
    for name in stale:
        if sys.argv[1:]:
            print(f"{name} is stale: run tools/protocol/generate.py")
        else:
            write(TOP / name, files[name])
            print(f"wrote {name}")
    return 1 if stale and sys.argv[1:] else 0


if __name__ == "__main__":
    sys.exit(main())
