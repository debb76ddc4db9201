"""The items of a pool, as requests list them and as locks are named after them. docs/protocol.md, "Pools"."""

import functools
import re

from . import protocol
from .errors import WrongArgument

_NAME_BYTES_MAX = protocol.KEY_BYTES_MAX - len(",~0000")
_LIST_BYTES_MAX = (protocol.OPS_SENT_MAX - 1) * (protocol.RECORD_BYTES - 1) - 1
_RUN_BYTES = protocol.ITEM_RUN_LAYOUT.size
_NUMBER = re.compile(rb"\d{0,9}\Z")
_ITEM_KEY = re.compile(rb"(.+),([^,]+)~[0-9a-f]{4}", re.DOTALL)


def _follower(first: bytes, index: int) -> bytes:
    digits = _NUMBER.search(first)
    assert digits
    return first[:digits.start()] + b"%0*d" % (len(digits[0]), int(digits[0] or 0) + index) if index else first


@functools.lru_cache(maxsize=64)
def encode(pool: bytes, items: tuple[str, ...]) -> bytes:
    names = sorted({item.encode() for item in items}, key=lambda name: (len(name), name))
    if not 1 <= len(names) <= protocol.ITEMS_MAX:
        raise WrongArgument(f"a pool has 1 to {protocol.ITEMS_MAX} items, not {len(names)}")
    if any(not name or b"," in name or b"\0" in name for name in names):
        raise WrongArgument("an item's name is not empty, and has no comma or zero byte")
    if (longest := len(pool) + len(names[-1])) > _NAME_BYTES_MAX:
        raise WrongArgument(f"the names of a pool and its item have {_NAME_BYTES_MAX} bytes together at most, "
                            f"not {longest}")
    runs: list[tuple[bytes, int]] = []
    for name in names:
        if runs and _follower(runs[-1][0], runs[-1][1] + 1) == name:
            runs[-1] = runs[-1][0], runs[-1][1] + 1
        else:
            runs.append((name, 0))
    listed = b"".join(protocol.ItemRun(len(first), followers).pack() + first for first, followers in runs)
    if len(listed) > _LIST_BYTES_MAX:
        raise WrongArgument(f"the items of a pool take {_LIST_BYTES_MAX} bytes at most, not {len(listed)}; names that "
                            "end in consecutive numbers count as one")
    return listed


def granted_key(pool: bytes, listed: bytes, reply: bytes) -> bytes:
    """The key of the item that an ItemReply grants."""
    granted = protocol.ItemReply.unpack(reply)
    index, at = granted.item, 0
    while index > (run := protocol.ItemRun.unpack(listed, at)).followers:
        index, at = index - 1 - run.followers, at + _RUN_BYTES + run.name_length
    first = listed[at + _RUN_BYTES:at + _RUN_BYTES + run.name_length]
    return b"%b,%b~%04x" % (pool, _follower(first, index), granted.suffix)


def split_key(key: bytes) -> tuple[bytes, bytes]:
    """The pool and the item; both are empty if the key is no item's."""
    parts = _ITEM_KEY.fullmatch(key)
    return (parts[1], parts[2]) if parts else (b"", b"")
