"""Early grants of one session: the node answers a release with the next grant of the same lock. That is held like any
other, and handed to the program when it asks. Used under the session's lock."""

import collections
from collections.abc import Callable
from typing import Any

from . import wire
from .wire import Op, Status

Name = tuple[int, bytes]  # namespace and key
_UNUSED_MAX = 4096
_UNTOLD_NS = 25_000_000  # up to twice that: a query does not show the hold before


def names_in(fields: dict[str, Any]) -> list[Name]:
    return [(each["namespace_id"], each["key"]) for each in fields.get("members") or [fields]]


class EarlyGrants:
    def __init__(self) -> None:
        self._expected: dict[Name, int] = {}  # the token whose release is under way
        self._unused: dict[Name, wire.Reply] = {}
        self._in_use: dict[Name, int] = {}    # and the node does not know that yet
        self._stale: dict[Name, int] = {}     # never to be used: of another map, or being given back
        self._untold: set[int] = set()        # in use at the last check already
        self._checked_ns = 0
        self._keeping: set[int] = set()
        self.to_say: collections.deque[tuple[Op, dict[str, Any]]] = collections.deque()

    def _say(self, op: Op, name: Name, token: int) -> None:
        self.to_say.append((op, {"namespace_id": name[0], "key": name[1], "argument": token}))

    def _keep(self, name: Name) -> None:
        if self._in_use[name] not in self._keeping:
            self._keeping.add(self._in_use[name])
            self._say(Op.ADVANCE, name, self._in_use[name])

    def check(self, now_ns: int) -> int | None:
        """Tells the node of holds that last. Returns the time until the next check, if one is needed."""
        if now_ns - self._checked_ns >= _UNTOLD_NS:
            for name, token in self._in_use.items():
                if token in self._untold:
                    self._keep(name)
            self._untold, self._checked_ns = set(self._in_use.values()), now_ns
        return _UNTOLD_NS if self._unused or self._in_use else None

    def expect(self, name: Name, token: int) -> bool:
        """Whether a release may ask for one."""
        if len(self._unused) >= _UNUSED_MAX:
            return False
        self._expected[name] = token
        return True

    def make_way(self, names: list[Name]) -> bool:
        """Whether the locks may be asked for. The node would answer with its early grant: none may be in use."""
        for name in names:
            self._expected.pop(name, None)
            self._unused.pop(name, None)
            self._stale.pop(name, None)
            if name in self._in_use:
                self._keep(name)
        return not any(name in self._in_use for name in names)

    def take(self, name: Name, note: Callable[[wire.Reply], None]) -> wire.Reply | None:
        """`note` is told of the grant before it counts as used, so that an interrupt finds it. Until then the node
        can still call it back."""
        granted = self._unused.pop(name, None)
        if granted is not None:
            note(granted)
            self._in_use[name] = granted.token
        return granted

    def settle(self, request: wire.Request, reply: wire.Reply, map_version: int) -> None:
        """Of a release, a conversion, a keep or a recall."""
        name, token = (request.namespace_id, request.key), request.argument
        if reply.op == Op.RECALL:
            if reply.status not in (Status.MOVING, Status.WRONG_OWNER):
                self.forget_stale(name, token)
            return
        if reply.op == Op.ADVANCE:
            self._keeping.discard(token)
        # Where its slot has moved, an acquire is sent after it, too.
        if self._in_use.get(name) == token and reply.status in (Status.OK, Status.NOT_HELD, Status.STALE_TOKEN,
                                                                Status.WRONG_OWNER):
            del self._in_use[name]
        if reply.op == Op.RELEASE and self._expected.get(name) == token:
            del self._expected[name]
            if reply.status == Status.OK and reply.token and reply.map_version == map_version:
                self._unused[name] = reply

    def recall(self, token: int, body: bytes) -> None:
        """What is in use is kept, anything else is given back."""
        if len(body) < 4:
            return
        name = int.from_bytes(body[:2], "little"), body[4:4 + body[3]]
        if self._in_use.get(name) == token:
            return self._keep(name)
        if self._expected.get(name, token) < token:
            del self._expected[name]
        if name in self._unused and self._unused[name].token == token:
            self._stale[name] = self._unused.pop(name).token
        self._say(Op.RECALL, name, token)

    def map_has_changed(self) -> None:
        self._stale |= {name: granted.token for name, granted in self._unused.items()}
        self._unused.clear()

    def stale(self) -> dict[Name, int]:
        """Those whose slots have moved are to be released at their new owner, which cannot call them back."""
        return dict(self._stale)

    def forget_stale(self, name: Name, token: int) -> None:
        if self._stale.get(name) == token:
            del self._stale[name]
