"""Outbox: the calls of a session that wait for a request slot. There may be very many, one for each task of an event
loop, so only those at the head of a line are ever looked at. Guarded by the session's lock."""

import heapq
import itertools
from collections import OrderedDict
from collections.abc import Callable
from typing import Any

from .arguments import FOREVER_NS
from .calls import Call
from .wire import Op

Fields = dict[str, Any]
Put = Callable[[Call, Fields], bool]  # gives it a slot, or says that there is none
_Line = OrderedDict[Call, tuple[Fields, int]]  # with the local time at which its wait ends


class Outbox:
    def __init__(self) -> None:
        self._upkeep: _Line = OrderedDict()
        self._tries: _Line = OrderedDict()
        self._waits: OrderedDict[bytes, _Line] = OrderedDict()  # by lock; none is empty
        self._ends: list[tuple[int, int, Call]] = []  # a heap; it may name calls that have left
        self._numbers = itertools.count()
        self._tidy_at = 0

    def __bool__(self) -> bool:
        return bool(self._upkeep or self._tries or self._waits)

    def add(self, call: Call, fields: Fields, now_ns: int) -> None:
        end_ns = min(now_ns + fields["argument"], FOREVER_NS) if call.waits else FOREVER_NS
        if call.waits and call.key not in self._waits:
            self._waits[call.key] = OrderedDict({call: (fields, end_ns)})
        else:
            self._line_of(call)[call] = fields, end_ns
        if end_ns == FOREVER_NS:
            return
        if len(self._ends) >= self._tidy_at:
            self._ends = sorted(each for each in self._ends if each[2] in self._line_of(each[2]))
            self._tidy_at = 2 * len(self._ends) + 64
        heapq.heappush(self._ends, (end_ns, next(self._numbers), call))

    def remove(self, call: Call) -> None:
        line = self._line_of(call)
        line.pop(call, None)
        if call.waits and not line:
            self._waits.pop(call.key, None)

    def offer(self, put: Put, slots: int, now_ns: int) -> None:
        """What keeps or ends a hold goes first. Waits go before tries, for which they leave a slot."""
        self._end_waits(now_ns)
        while self._upkeep and self._offer_head(self._upkeep, put, now_ns):
            pass
        while self._offer_to_a_wait(put, slots, now_ns):
            pass
        while self._tries and self._offer_head(self._tries, put, now_ns):
            pass

    def next_end_ns(self) -> int:
        """No wait ends before this local time."""
        return self._ends[0][0] if self._ends and self._waits else FOREVER_NS

    def take_all(self) -> list[Call]:
        calls = list(itertools.chain(self._upkeep, self._tries, *self._waits.values()))
        self._upkeep, self._tries, self._waits, self._ends = OrderedDict(), OrderedDict(), OrderedDict(), []
        return calls

    def _line_of(self, call: Call) -> _Line:
        if call.waits:
            return self._waits.get(call.key, OrderedDict())
        return self._tries if call.op in (Op.ACQUIRE, Op.ACQUIRE_GROUP) else self._upkeep

    def _end_waits(self, now_ns: int) -> None:
        """Its lock may have been free all the while: it gets a try."""
        while self.next_end_ns() <= now_ns:
            call = heapq.heappop(self._ends)[2]
            if (entry := self._line_of(call).get(call)) is not None:
                self.remove(call)
                call.waits = False
                self.add(call, {**entry[0], "argument": 0}, now_ns)

    def _offer_to_a_wait(self, put: Put, slots: int, now_ns: int) -> bool:
        """The locks take turns. A line stands still while too many wait for its lock in slots. That holds for fewer
        locks than there are slots, so the first line that can move is among so many."""
        for key, line in list(itertools.islice(self._waits.items(), slots)):
            if self._offer_head(line, put, now_ns):
                if line:
                    self._waits.move_to_end(key)
                return True
        return False

    def _offer_head(self, line: _Line, put: Put, now_ns: int) -> bool:
        call, (fields, end_ns) = next(iter(line.items()))
        taken = put(call, fields if end_ns == FOREVER_NS else {**fields, "argument": end_ns - now_ns})
        if taken:
            self.remove(call)
        return taken
