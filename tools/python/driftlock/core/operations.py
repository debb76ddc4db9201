"""Operations: sends each operation to the owner of its lock, again and again, until it has an outcome.

Invariant: a release goes on until an owner has answered it, even if its program has stopped waiting."""

import functools
import heapq
import itertools
from typing import Protocol

from ..protocol import FROM_PLACE, MAY_PARK, RANKS_WAITS, WAITED_BEFORE
from ..wire import Op, Reply, Status
from .call import ASK_AGAIN, MAY_WAIT, UNNUMBERED, Call, Fields, local_reply
from .context import MS, NEVER, Admission, Context
from .link import Link
from .operation import Operation
from .router import Router

_ACQUIRES = Op.ACQUIRE, Op.ACQUIRE_GROUP
_PAUSE_MIN_NS = 2 * MS
_PAUSE_MAX_NS = 250 * MS


class Rules(Protocol):
    """What the operations mean."""

    def may_send(self, operation: Operation) -> bool:
        """False if the operation has to wait, or has been finished."""

    def fields(self, operation: Operation, wait_ns: int) -> Fields:
        """Of its request, which is sent now."""

    def answered(self, operation: Operation, link: Link, call: Call, reply: Reply) -> None:
        """Finishes the operation, unless it is to be asked again."""

    def clean_up(self, operation: Operation, call: Call, reply: Reply) -> None:
        """Undoes the effect of a call whose result the program does not get."""

    def finished(self, operation: Operation) -> None:
        """It has left `active`."""


class Operations:
    def __init__(self, context: Context, router: Router, rules: Rules) -> None:
        self._context, self._router, self._rules = context, router, rules
        self.active: dict[Operation, None] = {}
        self._timers: list[tuple[int, int, Operation]] = []  # a heap; an entry counts if it matches `due_ns`
        self._numbers = itertools.count()

    def submit(self, operation: Operation) -> None:
        operation.wait_until_ns = min(self._context.now_ns + operation.wait_ns, NEVER)
        operation.give_up_ns = min(operation.wait_until_ns + operation.patience_ns, NEVER)
        self.active[operation] = None
        self._send(operation)

    def finish(self, operation: Operation, reply: Reply | None) -> None:
        if operation in self.active:
            del self.active[operation]
            operation.due_ns = NEVER
            self._withdraw(operation)
            self._rules.finished(operation)
            operation.tell(reply)

    def send_again(self, operation: Operation) -> None:
        self._withdraw(operation)
        self._wake(operation, self._context.now_ns)

    def map_changed(self) -> None:
        for operation in self.active:
            if operation.attempt is None or operation.attempt[0] is not self._link_for(operation):
                self.send_again(operation)

    def set_admission(self, admission: Admission) -> None:
        """SHUT also ends every wait for a lock or for its change."""
        self._context.admission = admission
        for operation in list(self.active):
            if admission is Admission.SHUT and (operation.op in _ACQUIRES or operation.wait_ns):
                self.finish(operation, local_reply(Status.SESSION_ENDED))
            elif operation.op in _ACQUIRES and operation.attempt is None:
                self.send_again(operation)

    def step(self) -> None:
        while self.due_ns() <= self._context.now_ns:
            operation = heapq.heappop(self._timers)[2]
            operation.due_ns = NEVER
            self._check(operation)

    def due_ns(self) -> int:
        while self._timers and self._timers[0][0] != self._timers[0][2].due_ns:
            heapq.heappop(self._timers)
        return self._timers[0][0] if self._timers else NEVER

    def _check(self, operation: Operation) -> None:
        if self._context.now_ns >= operation.give_up_ns:
            link = self._link_for(operation)
            refusal = operation.reply if link is None or link.answers() else None
            if operation.op != Op.RELEASE:
                return self.finish(operation, refusal)
            operation.give_up_ns = NEVER
            operation.tell(None)
        if operation.attempt and operation.attempt[1].waits and operation.attempt[1].slot is None:
            if operation.op == Op.QUERY and operation.attempt[1].place:
                return self.finish(operation, local_reply(Status.TIMEOUT))
            self._withdraw(operation)  # its wait is over, and it has no request slot: it gets one last try
        if operation.attempt is None:
            self._send(operation)
        else:
            call = operation.attempt[1]
            has_no_deadline = call.is_poll or call.may_park or (call.waits and call.op == Op.QUERY)  # at the node
            self._wake(operation, self._context.now_ns + _PAUSE_MIN_NS if has_no_deadline else NEVER)

    def _link_for(self, operation: Operation) -> Link | None:
        if operation.node:
            return self._router.link_to(operation.node)
        return self._router.owner_of(operation.claims[0].slot)

    def _send(self, operation: Operation) -> None:
        if self._context.admission is not Admission.OPEN and operation.op in _ACQUIRES:
            is_shut = self._context.admission is Admission.SHUT
            return self.finish(operation, local_reply(Status.SESSION_ENDED)) if is_shut else self._pause(operation)
        if not self._rules.may_send(operation) or (link := self._link_for(operation)) is None:
            return self._pause(operation)
        waits = self._context.now_ns < operation.wait_until_ns
        names = () if operation.op in UNNUMBERED else tuple(claim.name for claim in operation.claims)
        operation.attempt = link, Call(operation.op, lambda: self._prepare(operation),
                                       functools.partial(self._answered, operation, link), names, waits,
                                       operation.items)
        link.ask(operation.attempt[1])
        self._wake(operation, operation.wait_until_ns if waits else NEVER)

    def _prepare(self, operation: Operation) -> Fields | None:
        assert operation.attempt
        (link, call), until_ns = operation.attempt, operation.wait_until_ns
        if (operation.priority or operation.items) and link.session and not link.session.features & RANKS_WAITS:
            self.finish(operation, local_reply(Status.BAD_VERSION))
            return None
        operation.sendings += not call.records  # a poll that was refused has had no effect
        left_ns = NEVER if until_ns == NEVER else max(until_ns - self._context.now_ns, 0)
        if not call.may_park:
            return self._rules.fields(operation, 0 if call.is_poll else left_ns)
        fields = self._rules.fields(operation, max(left_ns, 1))
        fields["flags"] |= MAY_PARK
        if call.place:
            fields.pop("waiting_since_ns", None)
            fields.pop("predicted_release_ns", None)
            fields.update(flags=fields["flags"] & ~WAITED_BEFORE | FROM_PLACE, place=call.place)
        return fields

    def _answered(self, operation: Operation, link: Link, call: Call, reply: Reply) -> None:
        if operation.attempt and operation.attempt[1] is call:
            operation.attempt, operation.more = None, call.more
            operation.queued_ns = operation.queued_ns or call.queued_ns
            operation.is_deadlocked |= call.is_deadlocked
            self._judge(operation, link, call, reply)
            self._pause(operation)
        self._rules.clean_up(operation, call, reply)

    def _judge(self, operation: Operation, link: Link, call: Call, reply: Reply) -> None:
        status, slot_map = reply.status, self._router.map
        if status == Status.SESSION_ENDED:
            operation.pause_ns = 0  # equal pauses keep the order
        else:
            self._router.wants_map |= status == Status.WRONG_OWNER or reply.map_version < slot_map.version
        if status in ASK_AGAIN or call.is_cancelled:
            if status in (Status.WRONG_OWNER, Status.MOVING) and operation.hold is None:
                operation.reply = reply
            is_split = len({slot_map.owners[claim.slot] for claim in operation.claims}) > 1
            if is_split and status == Status.WRONG_OWNER and reply.map_version == slot_map.version:
                self.finish(operation, reply)
        elif status == Status.BUSY and operation.wait_ns and operation.op in MAY_WAIT:
            self.finish(operation, local_reply(Status.TIMEOUT))
        elif status != Status.NOT_READY or call.op == Op.QUERY or self._context.now_ns >= operation.wait_until_ns:
            self._rules.answered(operation, link, call, reply)

    def _withdraw(self, operation: Operation) -> None:
        if operation.attempt:
            (link, call), operation.attempt = operation.attempt, None
            operation.queued_ns = operation.queued_ns or call.queued_ns
            operation.is_deadlocked |= call.is_deadlocked
            link.withdraw(call)

    def _pause(self, operation: Operation) -> None:
        if operation in self.active:
            operation.pause_ns = min(max(2 * operation.pause_ns, _PAUSE_MIN_NS), _PAUSE_MAX_NS)
            self._wake(operation, self._context.now_ns + operation.pause_ns)

    def _wake(self, operation: Operation, at_ns: int) -> None:
        operation.due_ns = min(at_ns, operation.give_up_ns)
        if len(self._timers) > 2 * len(self.active) + 64:
            self._timers = sorted({each[2]: each for each in self._timers if each[0] == each[2].due_ns}.values())
        if operation.due_ns != NEVER:
            heapq.heappush(self._timers, (operation.due_ns, next(self._numbers), operation))
