"""Describes this program to nodes, for display. The description is encrypted only if the session is, and
the environment's DRIFTLOCK_TELL names what may be told, some of host, process, program and text, or "none"."""

import os
import socket
import sys

_LINE_BYTES_MAX = 120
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
        line = f"{name}={value}".replace("\n", " ").encode(errors="replace")
        lines += (b"\n" if lines else b"") + line[:_LINE_BYTES_MAX]
    return lines[:_BYTES_MAX]
