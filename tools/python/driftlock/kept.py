"""Kept locks and values: the requests, and what their answers mean. docs/protocol.md, "Kept locks and values"."""

import re
import urllib.parse
from typing import NamedTuple

from . import clocks, protocol
from .arguments import duration_ns
from .errors import LockLost, Refused, WrongArgument
from .wire import Op, Reply, Status

_HANDLE = re.compile(r"dlk1:([0-9]{1,5}):([0-9]{1,19}):([0-9a-fA-F]{16}):((?:[A-Za-z0-9._~/-]|%[0-9a-fA-F]{2}){1,64})")
_OBSTACLES = {protocol.Obstacle.DISK: "the node cannot write to its state directory",
              protocol.Obstacle.ETCD: "the node cannot write to etcd"}


class HoldName(NamedTuple):
    namespace: int
    key: bytes
    token: int


class TextQuestion(NamedTuple):
    """A protocol.TextRequest."""
    op: Op
    hold: HoldName
    argument: int = 0
    text: bytes = b""


def kept_ns(seconds: float, what: str) -> int:
    for_ns = duration_ns(seconds, what)
    if not 0 < for_ns <= protocol.KEPT_S_MAX * 1_000_000_000:
        raise WrongArgument(f"{what} is a number of seconds above 0, up to 30 days, not {seconds!r}")
    return for_ns


def value_bytes(value: str | bytes) -> bytes:
    if not isinstance(value, (str, bytes)):
        raise WrongArgument(f"a value is text or bytes, not {value!r}")
    text = value.encode(errors="surrogateescape") if isinstance(value, str) else value
    if len(text) > protocol.VALUE_BYTES_MAX:
        raise WrongArgument(f"a value has {protocol.VALUE_BYTES_MAX} bytes at most, not {len(text)}")
    return text


def setting(hold: HoldName, value: str | bytes) -> TextQuestion:
    """The host's clock never steps back, so it numbers the values of one hold."""
    return TextQuestion(Op.SET_VALUE, hold, clocks.local_ns(), value_bytes(value))


def extension(handle: str, seconds: float) -> TextQuestion:
    hold, secret = _parse(handle)
    return TextQuestion(Op.KEEP_FOR, hold, kept_ns(seconds, "the time"), secret.to_bytes(8, "little"))


def ending(handle: str) -> TextQuestion:
    return TextQuestion(Op.END_KEPT, *_parse(handle))


def handle_of(hold: HoldName, kept: protocol.StoreReply) -> str:
    return f"dlk1:{hold.namespace}:{hold.token}:{kept.secret:016x}:{urllib.parse.quote(hold.key)}"


def _parse(handle: str) -> tuple[HoldName, int]:
    found = _HANDLE.fullmatch(handle.strip()) if isinstance(handle, str) else None
    if found is None or int(found[1]) > 0xFFFF:
        raise WrongArgument("this is not the handle of a kept lock, which begins with dlk1:")
    return HoldName(int(found[1]), urllib.parse.unquote_to_bytes(found[4]), int(found[2])), int(found[3], 16)


def stored(question: TextQuestion, reply: Reply) -> protocol.StoreReply:
    """Raises unless the change is stored."""
    told, what = protocol.StoreReply.unpack(reply.pack()), repr(question.hold.key.decode(errors="replace"))
    if reply.status == Status.NOT_HELD:
        raise LockLost(f"{what} is not held or kept any more")
    if reply.status == Status.NOT_STORED:
        raise Refused(what, reply.status, _OBSTACLES.get(told.obstacle, "the node has not stored it in time"))
    if reply.status == Status.TOO_LONG:
        raise Refused(what, reply.status, f"its namespace allows {told.longest_ns / 1e9:g} s at most")
    if reply.status != Status.OK:
        raise Refused(what, reply.status)
    return told


def value_in(question: TextQuestion, reply: Reply, page: bytes) -> str:
    if reply.status != Status.OK:
        raise Refused(repr(question.hold.key), reply.status)
    return page[:protocol.ValueReply.unpack(reply.pack()).text_bytes].decode(errors="surrogateescape")
