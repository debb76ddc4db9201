"""Outbox: the calls for one node that have no request slot yet. No step takes longer with more calls.

Waits stand in one line for each lock. A wait leaves its line once the node has queued or answered it, so waits reach
the node's queue in order. If waits fill their share of the request slots, further acquires are parked at the
node. Groups and upgrades cannot be parked: their lines take turns to poll."""

from collections import OrderedDict

from ..protocol import NO_SLOT, Op
from .call import ACQUIRES, UNNUMBERED, Call, Name
from .context import MS, NEVER
from .session import Session

_POLL_NS = 25 * MS
_POLLS_AT_A_TIME = 4
_QUERIES_AT_A_TIME = 4  # they are long datagrams, and must not delay renewals

_Calls = OrderedDict[Call, None]


class Outbox:
    def __init__(self) -> None:
        self._unnumbered, self._queries, self._upkeep, self._tries = _Calls(), _Calls(), _Calls(), _Calls()
        self._lines: dict[Name, _Calls] = {}  # none is empty
        self._ready = OrderedDict[Name, None]()  # lines whose first call is to be sent
        self._resting = OrderedDict[Name, None]()  # lines that wait for a request slot, or for their turn to poll
        self._poll_ns = 0
        self.parked: dict[int, Call] = {}  # by place

    def __bool__(self) -> bool:
        return bool(self._unnumbered or self._queries or self._upkeep or self._tries or self._lines)

    def add(self, call: Call) -> None:
        if not call.stands_in_line():
            self._queue_of(call)[call] = None
            return
        name = _line_of(call)
        if name not in self._lines:
            self._lines[name], self._ready[name] = _Calls(), None
        self._lines[name][call] = None

    def remove(self, call: Call) -> None:
        if not call.stands_in_line():
            self.parked.pop(call.place, None)
            self._queue_of(call).pop(call, None)
            return
        name = _line_of(call)
        line = self._lines.get(name)
        if line is None or call not in line:
            return
        del line[call]
        if not line:
            del self._lines[name]
            self._ready.pop(name, None)
            self._resting.pop(name, None)
        elif next(iter(line)).slot is None:
            self._wake(name)

    def call(self, place: int) -> None:
        """Queues the request that is parked at this place."""
        if place in self.parked:
            self.add(self.parked[place])

    def note_evictions(self, evictions: int) -> None:
        """The node may have ended the waits that were parked under another count."""
        for call in self.parked.values():
            if call.op == Op.ACQUIRE and call.evictions != evictions:
                self.add(call)

    def leave_place(self, call: Call) -> None:
        if call.place and call.op == Op.ACQUIRE:
            self.add(Call(Op.PLACE, lambda: {"place": call.place}, names=call.names))

    def take_waits(self) -> list[Call]:
        """At the end of a session. Its places are void, and unsent waits must not overtake the others."""
        waits = [*self.parked.values(), *(call for line in self._lines.values() for call in line)]
        for call in [*waits, *(each for each in self._tries if each.op == Op.PLACE)]:
            self.remove(call)
        return waits

    def rest(self, call: Call) -> None:
        """Its poll has found the lock taken."""
        self._resting[_line_of(call)] = None

    def wait_has_ended(self, call: Call) -> None:
        """Its request slot goes to the line that has rested longest."""
        if self._resting:
            self._wake(next(iter(self._resting)))
        if _line_of(call) in self._resting:
            self._wake(_line_of(call))

    def fill(self, session: Session, now_ns: int) -> int:
        """Starts calls; those that keep or end a hold go first. Returns when to call again."""
        while self._unnumbered:
            self._start(next(iter(self._unnumbered)), session, NO_SLOT)
        while self._queries and sum(call.op == Op.QUERY for call in session.calls) < _QUERIES_AT_A_TIME:
            self._start(next(iter(self._queries)), session, NO_SLOT)
        if self._resting and now_ns >= self._poll_ns:
            self._poll_ns = now_ns + _POLL_NS
            for _ in range(min(_POLLS_AT_A_TIME, len(self._resting))):
                self._wake(next(iter(self._resting)))
        while (call := self._next()) and (slot := session.free_slot()):
            if session.calls and any(other.excludes(call) for other in session.calls):
                break
            if not call.stands_in_line() or self._admit_wait(call, session):
                self._start(call, session, slot)
        return max(self._poll_ns, now_ns + MS) if self._resting else NEVER

    def _next(self) -> Call | None:
        if self._upkeep or self._tries:
            return next(iter(self._upkeep or self._tries))
        return next(iter(self._lines[next(iter(self._ready))])) if self._ready else None

    def _admit_wait(self, call: Call, session: Session) -> bool:
        """Waits leave one request slot to other calls, and those for one lock leave half."""
        name, slots = _line_of(call), len(session.slots)
        del self._ready[name]
        waiting = [_line_of(other) for other in session.calls if other.stands_in_line() and not other.is_poll]
        if call.op == Op.ACQUIRE:
            call.is_poll, call.may_park = False, len(waiting) >= min(slots - 2, slots // 2)
            return True
        call.is_poll = len(waiting) >= min(slots - 2, slots // 2 if name in waiting else slots)
        if call.is_poll and name in waiting:
            self.rest(call)
            return False
        return True

    def _start(self, call: Call, session: Session, slot: int) -> None:
        fields = call.prepare()
        if fields is None or not call.stands_in_line():
            self.remove(call)
        if fields is not None:
            session.start(call, fields, slot)

    def _wake(self, name: Name) -> None:
        self._resting.pop(name, None)
        self._ready[name] = None

    def _queue_of(self, call: Call) -> _Calls:
        if call.op in UNNUMBERED:
            return self._queries if call.op == Op.QUERY else self._unnumbered
        return self._tries if call.op in (Op.PLACE, *ACQUIRES) else self._upkeep


def _line_of(call: Call) -> Name:
    """Upgrades have lines of their own, because the acquires of the same lock may be waiting for them."""
    namespace, key = call.names[0]
    return (~namespace if call.op == Op.CONVERT else namespace), key
