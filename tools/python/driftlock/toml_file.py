"""Reads a TOML file within a limit, as people save it: UTF-8, or UTF-16 with a byte-order mark."""

import codecs
import os
import re
import tomllib
from typing import Any

from .errors import DriftlockError


def read_text(path: str, mib_max: int) -> str:
    too_large = DriftlockError(f"{path}: is larger than the limit of {mib_max} MiB")
    data = bytearray()
    with open(path, "rb") as file:
        if os.fstat(file.fileno()).st_size > mib_max << 20:
            raise too_large
        while chunk := file.read(1 << 16):
            data += chunk
            if len(data) > mib_max << 20:  # a pipe has no size
                raise too_large
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        try:
            return data.decode("utf-16")
        except UnicodeDecodeError:
            raise DriftlockError(f"{path}: begins like UTF-16, but is not: save it as UTF-8") from None
    try:
        return data.decode().removeprefix("\ufeff")
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
        raise DriftlockError(f"{path}:{line}: not TOML: save it as UTF-8") from None


def parse(path: str, text: str) -> dict[str, Any]:
    try:
        return tomllib.loads(text)
    except ValueError as error:
        place = re.search(r"\(at line (\d+)", str(error))
        line = place[1] if place else text.rstrip("\n").count("\n") + 1
        raise DriftlockError(f"{path}:{line}: not TOML: {error}") from None
    except RecursionError:
        raise DriftlockError(f"{path}: is nested too deeply") from None


def line_of(name: str, text: str) -> int:
    """The line that sets `name`. The parser does not tell it."""
    found = re.search(rf"""^[ \t["']*{re.escape(name)}[ \t"']*[=.\]]""", text, re.MULTILINE)
    return text.count("\n", 0, found.start() if found else 0) + 1
