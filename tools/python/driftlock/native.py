"""The backend over libdriftlock. Errors are translated here; the protocol is the library's."""

import os
import struct
from typing import Any

from . import green, pools, protocol, wire
from .addresses import parse_servers
from .arguments import LockRequest, key_bytes, name_bytes
from .backend import Options, Wrap
from .binding import NO_ANSWER, PENDING, Call, Connection, Settings, in_loop, library, question
from .errors import DriftlockError, LockLost, NodeSilent, refusal
from .grants import Grant
from .kept import TextQuestion
from .locks import Lock, Locks, Residuals
from .state import LockInUse, LockState, lock_state, parse_listed
from .wire import Mode, Op, Reply, Status

_TERMS = struct.Struct("=qB")
_RANK_TERMS = struct.Struct("=BBH")
_TEXT_TERMS = struct.Struct("=QQHH")
_HELD = struct.Struct("=QQqQQQQ")
_CLOCK_RESIDUAL, _BEHAVIOUR_RESIDUAL = map(protocol.ReleaseReply._fields.index,
                                           ("clock_residual_ns", "behaviour_residual_ns"))


def _error(call: Call, outcome: int, what: str) -> DriftlockError:
    if outcome == NO_ANSWER:
        return NodeSilent(call.text().decode(errors="replace"))
    if outcome not in (Status.TIMEOUT, Status.MODE_CONFLICT):
        return refusal(what, Status(outcome))
    wait, conflict = protocol.WaitReply.unpack(call.text()), protocol.ConflictReply.unpack(call.text())
    return refusal(what, wait.status, wait.is_deadlocked != 0, conflict.lock_size)


class _Hold:
    """One of the locks that a call was granted. It is released when the call is freed."""
    __slots__ = "call", "index"

    def __init__(self, call: Call, index: int) -> None:
        self.call, self.index = call, index

    @property
    def token(self) -> int:
        return library.token(self.call, self.index) if self.call.call else 0

    def left_ns(self) -> int:
        return library.left_ns(self.call, self.index) if self.call.call else 0

    def is_granted(self) -> bool:
        return library.is_granted(self.call, self.index) if self.call.call else False

    def may_resume(self) -> bool:
        return library.may_resume(self.call, self.index) if self.call.call else False

    def extend(self) -> None:
        if self.call.call:
            library.extend(self.call, self.index)

    def limit(self, hold_max_ns: int) -> None:
        if self.call.call:
            library.limit(self.call, self.index, hold_max_ns)

    def begin_work(self, grace_ns: int) -> bool:
        return library.begin_work(self.call, self.index, grace_ns) if self.call.call else False

    def should_step_down(self) -> bool:
        return library.should_step_down(self.call, self.index) if self.call.call else False

    def give_up(self) -> None:
        if self.call.call:
            library.give_up(self.call, self.index)

    def question(self, op: Op, blocks: bool, mode: int = 0, wait_ns: int = 0) -> bytes:
        return question(op, mode, blocks, self.index, 0, 0, wait_ns, 0, 0)


class _Member(_Hold):
    """A lock of a group. If its Grant is freed, the others still refer to the call."""
    __slots__ = ()
    __del__ = _Hold.give_up


def _acquire(request: LockRequest, blocks: bool) -> bytes:
    head = question(Op.ACQUIRE, request.mode, blocks, 1, request.permits, request.permits_max, request.wait_ns,
                    min(request.hold_ns or 0, 1 << 62), len(request.name))
    flags, rank = bool(request.stands_by) + 2 * bool(request.resizes), b""
    if request.priority or request.items:
        flags |= 4
        rank = _RANK_TERMS.pack(request.priority, request.asks_to_yield, len(request.items)) + request.items
    return head + request.name + _TERMS.pack(request.hold_max_ns, flags) + rank


def _text_question(asked: TextQuestion, blocks: bool) -> bytes:
    hold = asked.hold
    return (question(asked.op, 0, blocks, 0, 0, 0, 0, 0, len(hold.key)) + hold.key +
            _TEXT_TERMS.pack(hold.token, asked.argument, hold.namespace, len(asked.text)) + asked.text)


def _answer(call: Call, outcome: int) -> tuple[Reply, bytes]:
    if outcome == NO_ANSWER:
        raise _error(call, outcome, "")
    text = call.text()
    return wire.parse_reply(text[:wire.RECORD_BYTES]), text[wire.RECORD_BYTES:]


def _residuals(key: str | bytes, call: Call, outcome: int) -> Residuals:
    if outcome == NO_ANSWER:
        raise _error(call, outcome, repr(key))
    if outcome:
        raise LockLost(f"{key!r}: {Status(outcome).name.lower().replace('_', ' ')}")
    fields = protocol.RELEASE_REPLY_LAYOUT.unpack_from(call.reply())
    return Residuals(fields[_CLOCK_RESIDUAL], fields[_BEHAVIOUR_RESIDUAL])


class NativeBackend:
    def __init__(self, options: Options, connect_ns: int) -> None:
        key = options.key
        settings = Settings(
            options.servers.encode(), bytes(key.key), os.fsencode(key.path or ""), options.description, key.client_id,
            options.term_ns, min(options.patience_ns, 1 << 62), options.lock_delay_ms, options.namespace, key.encrypt,
            options.early_grants)
        try:
            self._connection = Connection(settings, options.resume_within_ns, min(connect_ns, 1 << 62))
        except NodeSilent:
            parse_servers(options.servers)  # a malformed address is a WrongArgument: no retry helps
            raise
        self._blocks = self._connection.may_block

    def end_waits(self) -> None:
        self._connection.end_waits()

    def end(self) -> None:
        self._connection.end()

    def prepare_work(self, grace_ns: int) -> int | None:
        longest_ns: int = library.prepare_work(self._connection.pointer, grace_ns)
        return longest_ns if longest_ns >= 0 else None

    def join(self, timeout_s: float) -> None:
        self._connection.thread.join(timeout_s)

    def _ask(self, call: Call, asked: bytes, granted_by: Call | None = None) -> int:
        """The outcome."""
        outcome = library.ask(self._connection.pointer, call, asked, granted_by)
        return self._connection.wait(call) if outcome == PENDING else outcome

    async def _ask_async(self, call: Call, asked: bytes, granted_by: Call | None = None) -> int:
        reader = self._connection.reader()
        outcome = library.ask(self._connection.pointer, call, asked if reader is None else in_loop(asked), granted_by)
        return await self._connection.wait_async(call, reader) if outcome == PENDING else outcome

    def _lock_of(self, request: LockRequest, wrap: Wrap, call: Call, outcome: int) -> Lock:
        if outcome:
            raise _error(call, outcome, repr(request.key))
        if request.items:
            key = pools.granted_key(request.name, request.items, call.reply())
            return wrap(Grant(_Hold(call, 0), key, request.mode), key.decode(errors="surrogateescape"))
        return wrap(Grant(_Hold(call, 0), request.name, request.mode), request.key)

    def lock(self, request: LockRequest, wrap: Wrap) -> Lock:
        call = Call()
        try:
            return self._lock_of(request, wrap, call, self._ask(call, _acquire(request, self._blocks)))
        except BaseException:
            library.free(call)  # now: the traceback refers to it
            raise

    async def lock_async(self, request: LockRequest, wrap: Wrap) -> Lock:
        call = Call()
        try:
            return self._lock_of(request, wrap, call, await self._ask_async(call, _acquire(request, False)))
        except BaseException:
            library.free(call)
            raise

    def lock_all(self, modes: dict[str | bytes, Mode], wait_ns: int, wrap: Wrap) -> Locks:
        call, what = Call(), repr(list(modes))
        members = b"".join(bytes([mode, len(key_bytes(key))]) + key_bytes(key) for key, mode in modes.items())
        try:
            head = question(Op.ACQUIRE_GROUP, 0, self._blocks, 0, 0, 0, wait_ns, 0, len(members))
            outcome = self._ask(call, head + members)
            if outcome:
                raise _error(call, outcome, what)
            return Locks([wrap(Grant(_Member(call, index), name_bytes(key), mode), key)
                          for index, (key, mode) in enumerate(modes.items())])
        except BaseException:
            library.free(call)
            raise

    def convert(self, key: str | bytes, hold: Any, mode: Mode, wait_ns: int) -> None:
        call = Call()
        try:
            outcome = self._ask(call, hold.question(Op.CONVERT, self._blocks, mode, wait_ns), hold.call)
            if outcome == Status.NOT_HELD:
                raise LockLost(f"{key!r} is not held any more")
            if outcome:
                raise _error(call, outcome, repr(key))
        finally:
            library.free(call)

    def release(self, key: str | bytes, hold: Any, _: int) -> Residuals:
        call = Call()
        return _residuals(key, call, self._ask(call, hold.question(Op.RELEASE, self._blocks), hold.call))

    async def release_async(self, key: str | bytes, hold: Any, _: int) -> Residuals:
        call = Call()
        return _residuals(key, call, await self._ask_async(call, hold.question(Op.RELEASE, False), hold.call))

    def query(self, key: str | bytes) -> LockState:
        call = Call()
        return _state(key, call, self._ask(call, self._who(key, self._blocks)))

    def next_change(self, key: str, after: int, wait_ns: int) -> LockState:
        call, name = Call(), key_bytes(key)
        asked = question(Op.QUERY, 0, self._blocks, 0, 0, 0, wait_ns, after, len(name)) + name
        return _state(key, call, self._ask(call, asked))

    async def query_async(self, key: str | bytes) -> LockState:
        call = Call()
        return _state(key, call, await self._ask_async(call, self._who(key, False)))

    def _who(self, key: str | bytes, blocks: bool) -> bytes:
        name = key_bytes(key)
        return question(Op.QUERY, 0, blocks, 0, 0, 0, 0, 0, len(name)) + name

    def ask(self, asked: TextQuestion) -> tuple[Reply, bytes]:
        call = Call()
        return _answer(call, self._ask(call, _text_question(asked, self._blocks)))

    async def ask_async(self, asked: TextQuestion) -> tuple[Reply, bytes]:
        call = Call()
        return _answer(call, await self._ask_async(call, _text_question(asked, False)))

    def list_locks(self, prefix: bytes) -> list[LockInUse]:
        call = Call()
        if outcome := green.call(library.list, self._connection.pointer, call, prefix, len(prefix)):
            raise _error(call, outcome, "list")
        return parse_listed(call.text())

    def held(self) -> list[wire.HeldLock]:
        call = Call()
        if outcome := green.call(library.held, self._connection.pointer, call):
            raise _error(call, outcome, "held")
        text, locks, at = call.text(), [], 0
        while at < len(text):
            *numbers, length = _HELD.unpack_from(text, at)
            at += _HELD.size + length
            locks.append(wire.HeldLock._make([*numbers, text[at - length:at]]))
        return locks


def _state(key: str | bytes, call: Call, outcome: int) -> LockState:
    if outcome in (NO_ANSWER, Status.WRONG_OWNER, Status.MOVING):
        raise _error(call, outcome, repr(key))
    return lock_state(*_answer(call, outcome))
