"""Checks arguments before anything is sent, so that a wrong one fails only its own call."""

import math
import warnings
from collections.abc import Iterable
from typing import Any, NamedTuple

from . import pools
from .errors import WrongArgument
from .names import NAME_BYTES_MAX, key_of_name
from .protocol import PRIORITY_MAX
from .wire import Mode

FOREVER_NS = (1 << 63) - 1


def duration_ns(seconds: float | None, what: str) -> int:
    """Nanoseconds; None, and whatever is longer than a clock can count, is for as long as it takes."""
    if seconds is None:
        return FOREVER_NS
    if isinstance(seconds, bool) or not isinstance(seconds, (int, float)) or math.isnan(seconds) or seconds < 0:
        raise WrongArgument(f"{what} is a number of seconds, 0 or more, not {seconds!r}")
    return FOREVER_NS if seconds >= FOREVER_NS / 1e9 else int(seconds * 1e9)


def lock_mode(mode: Any) -> Mode:
    """A Mode, or its name."""
    if type(mode) is Mode:
        return mode
    try:
        return Mode[mode.upper()] if isinstance(mode, str) else Mode(mode)
    except (KeyError, ValueError):
        names = ", ".join(f"Mode.{each.name}" for each in Mode)
        raise WrongArgument(f"a lock's mode is one of {names}, not {mode!r}") from None


def _counts(wanted: Any, of_all: Any, mode: Mode) -> tuple[int, int]:
    """The permits and size of a semaphore; 0 and 0 for a lock."""
    numbers = []
    for number in (wanted, of_all):
        if isinstance(number, bool) or number != int(number):
            raise WrongArgument(f"permits are whole numbers, not {number!r}")
        numbers.append(int(number))
    if mode != Mode.SEMAPHORE:
        if numbers[1] > 1:
            warnings.warn('permits_max is ignored without mode="semaphore"', RuntimeWarning, stacklevel=5)
        return 0, 0
    if not 1 <= numbers[0] <= numbers[1] < 0xFFFF:
        raise WrongArgument("a semaphore has 1 to 65534 permits_max, and gives 1 to all of them as permits, "
                            f"not {numbers[0]} of {numbers[1]}")
    return numbers[0], numbers[1]


def name_bytes(key: str | bytes) -> bytes:
    """A lock's whole name."""
    if not isinstance(key, (str, bytes, bytearray, memoryview)):
        hint = f": for a number, str({key!r})" if isinstance(key, int) else ""
        raise WrongArgument(f"a lock's name is text or bytes, not {key!r}{hint}")
    name = key.encode() if isinstance(key, str) else bytes(key)
    if not name:
        raise WrongArgument("a lock needs a name: this one is empty")
    if len(name) > NAME_BYTES_MAX:
        raise WrongArgument(f"a lock's name has 1 to {NAME_BYTES_MAX} bytes, not {len(name)}")
    return name


class LockRequest(NamedTuple):
    key: str | bytes  # as the program gave it
    name: bytes
    mode: Mode
    wait_ns: int
    permits: int
    permits_max: int
    hold_ns: int | None
    hold_max_ns: int  # 0: no limit
    stands_by: bool
    resizes: bool
    priority: int
    asks_to_yield: bool
    items: bytes  # see pools.py; empty unless `name` is a pool


def item_names(any_of: Iterable[str] | None) -> tuple[str, ...] | None:
    """Reads an iterator once, for a request that may be repeated."""
    if any_of is None:
        return None
    items = tuple(any_of) if isinstance(any_of, Iterable) and not isinstance(any_of, str | bytes) else None
    if items is None or not all(isinstance(item, str) for item in items):
        raise WrongArgument(f'any_of is a list of texts, such as ["0", "1"], not {any_of!r:.80}')
    return items


def lock_request(key: str | bytes, wait: float | None, mode: Any = Mode.EXCLUSIVE, permits: Any = 0,
                 permits_max: Any = 0, hold: float | None = None, hold_max: float | None = None,
                 stands_by: bool = False, resize: bool = False, priority: int = 0, ask_to_yield: bool = False,
                 any_of: tuple[str, ...] | None = None) -> LockRequest:
    name, kind = name_bytes(key), lock_mode(mode)
    if resize and kind is not Mode.SEMAPHORE:
        raise WrongArgument("resize needs mode=\"semaphore\"")
    if number(priority, PRIORITY_MAX, "a priority") == 0 and ask_to_yield:
        raise WrongArgument("ask_to_yield needs a priority above 0")
    if any_of is not None and kind is not Mode.EXCLUSIVE:
        raise WrongArgument("an item of a pool is held exclusively")
    counts = _counts(permits, permits_max, kind) if kind is Mode.SEMAPHORE or permits or permits_max else (0, 0)
    return LockRequest(key, name, kind, duration_ns(wait, "wait"), *counts,
                       None if hold is None else duration_ns(hold, "hold"),
                       0 if hold_max is None else duration_ns(hold_max, "hold_max"), stands_by, resize, priority,
                       bool(ask_to_yield), b"" if any_of is None else pools.encode(name, any_of))


def text_name(key: str) -> str:
    if not isinstance(key, str):
        raise WrongArgument(f"a lock's name is text, not {key!r}")
    name_bytes(key)
    return key


def key_bytes(key: str | bytes) -> bytes:
    """The key under which nodes know this lock."""
    return key_of_name(name_bytes(key))


def number(value: Any, most: int, what: str) -> int:
    if isinstance(value, bool) or not isinstance(value, int) or not 0 <= value <= most:
        raise WrongArgument(f"{what} is a whole number from 0 to {most}, not {value!r}")
    return value
