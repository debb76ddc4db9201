"""Describes this program to nodes, for display. The description is encrypted only if the session is, and
the environment's DRIFTLOCK_TELL names what may be told, some of host, process, program and text, or "none"."""

import os
import socket
import sys
from typing import NamedTuple

from .errors import WrongArgument

TEXT_BYTES_MAX = 200
_BYTES_MAX = 240


class Telling(NamedTuple):
    """What the settings file says. The environment overrides it."""
    what: str = ""
    text: str = ""


def listed(words: str) -> list[str]:
    return [word.strip(" ") for word in words.split(",") if word.strip(" ")]


def describe_program(text: str = "", usual: Telling = Telling()) -> bytes:
    """The text of a describe request."""
    what = os.environ.get("DRIFTLOCK_TELL") or usual.what
    said = {"text": text or os.environ.get("DRIFTLOCK_DESCRIPTION") or usual.text, "process": str(os.getpid()),
            "host": socket.gethostname(), "program": os.path.basename(sys.argv[0] if sys.argv else "") or "python"}
    lines = b""
    for name, value in said.items():
        if not value or (what and name not in listed(what)):
            continue
        if name == "text" and len(value.encode(errors="replace")) > TEXT_BYTES_MAX:
            raise WrongArgument(f"a description has {TEXT_BYTES_MAX} bytes at most; a lock's value may have 1024")
        line = f"{name}={value}".replace("\n", " ").encode(errors="replace")
        lines += (b"\n" if lines else b"") + line
    return lines[:_BYTES_MAX]
