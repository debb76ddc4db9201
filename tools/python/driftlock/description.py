"""Describes this program to nodes, for display. The description is encrypted only if the session is, and
the environment's DRIFTLOCK_TELL names what may be told, some of host, process, program and text, or "none"."""

import os
import socket
import sys

from .errors import WrongArgument

_TEXT_BYTES_MAX = 200
_BYTES_MAX = 240


def describe_program(text: str = "") -> bytes:
    """The text of a describe request."""
    told = [word.strip() for word in os.environ.get("DRIFTLOCK_TELL", "").split(",") if word.strip()]
    said = {"text": text or os.environ.get("DRIFTLOCK_DESCRIPTION", ""), "process": str(os.getpid()),
            "host": socket.gethostname(), "program": os.path.basename(sys.argv[0] if sys.argv else "") or "python"}
    lines = b""
    for name, value in said.items():
        if not value or (told and name not in told):
            continue
        if name == "text" and len(value.encode(errors="replace")) > _TEXT_BYTES_MAX:
            raise WrongArgument(f"a description has {_TEXT_BYTES_MAX} bytes at most; a lock's value may have 1024")
        line = f"{name}={value}".replace("\n", " ").encode(errors="replace")
        lines += (b"\n" if lines else b"") + line
    return lines[:_BYTES_MAX]
