"""Leftovers: the cancels and releases of one session that nobody waits for. Guarded by the session's lock.

Invariant: each is repeated until the node has acted on it, or no longer has the lock's slot."""

import collections
from collections.abc import Callable
from typing import Any

from . import wire
from .calls import Call
from .wire import Op, Status

Fields = dict[str, Any]
_MOVING_NS = 25_000_000  # a hand-over may fail, and then the node keeps the hold


class Leftovers:
    def __init__(self) -> None:
        self._ready: collections.deque[tuple[Call, Fields]] = collections.deque()
        self._delayed: collections.deque[tuple[int, Call, Fields]] = collections.deque()  # with the local time

    def has_ready(self) -> bool:
        return bool(self._ready)

    def release(self, fields: Fields) -> None:
        self._ready.append(_release(fields))

    def cancel(self, call: Call) -> None:
        if not call.cancelling:
            self._ready.append(_cancel(call))
            call.cancelling = True

    def offer(self, put: Callable[[Call, Fields], bool], now_ns: int) -> int | None:
        """`put` gives a call a request slot, or returns False. Returns the time until the next one is due."""
        while self._delayed and self._delayed[0][0] <= now_ns:
            self._ready.append(self._delayed.popleft()[1:])
        while self._ready:
            call, fields = self._ready[0]
            if call.cancels is not None and call.cancels.reply is not None:  # its slot may be another call's by now
                call.cancels.cancelling = False
                self.give_back(call.cancels)
            elif not put(call, fields):
                break
            self._ready.popleft()
        return self._delayed[0][0] - now_ns if self._delayed else None

    def settle(self, call: Call, now_ns: int) -> None:
        """An abandoned call has its final answer."""
        status, given_up = call.reply.status, call.cancels
        if status == Status.MOVING and given_up is not None:
            self._delayed.append((now_ns + _MOVING_NS, *_cancel(given_up)))
        elif status == Status.MOVING and call.op == Op.RELEASE:
            asked = wire.parse_request(call.records)
            self._delayed.append((now_ns + _MOVING_NS, *_release({
                "namespace_id": asked.namespace_id, "key": asked.key, "argument": asked.argument,
                "flags": asked.flags & wire.HELD_NO_MORE})))
        elif given_up is not None:
            given_up.cancelling, given_up.due_ns = False, 0
            given_up.returned |= status == Status.OK and given_up.op != Op.CONVERT  # a conversion stays
            self.give_back(given_up)
        else:
            self.give_back(call)

    def give_back(self, call: Call) -> None:
        """Releases what a call was granted, unless its cancel does that."""
        if call.reply is None or call.reply.status != Status.OK or call.returned or call.cancelling:
            return
        if call.op in (Op.ACQUIRE, Op.CONVERT):
            granted = [(wire.parse_request(call.records)._asdict(), call.reply.token)]
        elif call.op == Op.ACQUIRE_GROUP:
            granted = [(member, token) for member, (token, _) in
                       zip(wire.parse_group(call.records), wire.parse_grants(call.more), strict=False)]
        else:
            return
        call.returned = True
        for lock, token in granted:
            self.release({"namespace_id": lock["namespace_id"], "key": lock["key"], "argument": token,
                          "flags": wire.HELD_NO_MORE})


def _release(fields: Fields) -> tuple[Call, Fields]:
    call = Call(Op.RELEASE)
    call.abandoned, call.key = True, wire.name_of(fields)
    return call, fields


def _cancel(given_up: Call) -> tuple[Call, Fields]:
    call = Call(Op.CANCEL)
    call.abandoned, call.cancels = True, given_up
    return call, {"other_slot": given_up.slot, "argument": given_up.sequence}
