"""Locking: what the operations on locks mean. It implements operations.Rules.

Invariant: every token that a node reveals belongs to a Hold, or is being released."""

from .. import protocol, wire
from ..wire import Mode, Op, Reply, Status
from . import storing
from .call import ACQUIRES, PAGE_RECORDS, TEXT_REQUESTS, Call, Fields, local_reply, named
from .context import NEVER, Context
from .early_grants import EarlyGrants
from .hold import Hold
from .holds import Holds
from .link import Link
from .operation import Operation
from .operations import Operations
from .router import Router

_CHANGES = Op.CONVERT, Op.ADVANCE  # these are asked in the session that has the hold


class Locking:
    def __init__(self, context: Context, router: Router) -> None:
        self._context, self._router = context, router
        self.holds = Holds(context, router, self._lost)
        self.operations = Operations(context, router, self)
        self.early = EarlyGrants(context, self.holds, self.submit)
        self._values = storing.UnstoredValues(self.operations)
        self.has_lost_locks = False
        self._changing: dict[Hold, list[Operation]] = {}  # only the first of each list is sent
        self._recalls: dict[int, Operation] = {}  # by token

    def submit(self, operation: Operation) -> None:
        if operation.op in ACQUIRES:
            self.early.count_acquire(operation, 1)
        elif operation.op in _CHANGES and operation.hold:
            changes = self._changing.setdefault(operation.hold, [])
            changes.insert(0 if operation.op == Op.ADVANCE else len(changes), operation)
        elif operation.op == Op.RECALL and operation.hold:
            if operation.hold.token in self._recalls:  # the node has repeated its push
                return
            self._recalls[operation.hold.token] = operation
        self.operations.submit(operation)

    def release(self, operation: Operation) -> None:
        assert operation.hold
        self.holds.end(operation.hold)
        self._end_changes(operation.hold)
        self.submit(operation)

    def follow_holds(self) -> None:
        """Holds may have become loose. A hold moves as the client knew it, so a change is asked again afterwards."""
        self.early.drop_loose()
        for hold, changes in self._changing.items():
            if hold in self.holds.loose:
                self.operations.send_again(changes[0])

    def _lost(self, hold: Hold, is_at_a_node: bool) -> None:
        self.has_lost_locks = True
        self._end_changes(hold)
        if is_at_a_node:
            self.submit(Operation(Op.RELEASE, (hold.claim,), hold))
        else:
            self.early.forget(hold)

    def _end_changes(self, hold: Hold) -> None:
        for change in list(self._changing.get(hold, ())):
            self.operations.finish(change, local_reply(Status.NOT_HELD))

    def may_send(self, operation: Operation) -> bool:
        op, hold = operation.op, operation.hold
        is_plain = op == Op.ACQUIRE and not (operation.priority or operation.items)
        if is_plain and (grant := self.early.take(operation.claims[0])):
            self._hand_out(operation, [grant])
            return False
        if op in ACQUIRES:
            return self.early.make_way(operation.claims)
        if op in _CHANGES and hold:
            if hold.has_ended:
                self._end_changes(hold)
            return (self.holds.is_attached(hold) and (op == Op.ADVANCE or self.early.make_way(operation.claims)) and
                    self._changing[hold][0] is operation)
        if op == Op.RECALL and hold and not self.holds.has_stayed(hold):
            operation.op = Op.RELEASE  # its new owner takes it for an ordinary hold
        return True

    def fields(self, operation: Operation, wait_ns: int) -> Fields:
        op, hold = operation.op, operation.hold
        if op == Op.HELD:
            return {"page": operation.argument, "more_count": PAGE_RECORDS}
        if op == Op.RECLAIM_COMPLETE:
            return {"map_version": operation.argument, "former_life": operation.token}
        if op in ACQUIRES:
            return self._acquire_fields(operation, wait_ns)
        if op in TEXT_REQUESTS:
            return storing.fields(operation, self._context)
        claim = operation.claims[0]
        if op == Op.QUERY:
            return {**named(claim.name), "more_count": PAGE_RECORDS,
                    "flags": protocol.NEXT_CHANGE if operation.wait_ns else 0, "after_change": operation.argument}
        fields = {**named(claim.name), "token": hold.token if hold else operation.argument}
        if op == Op.CONVERT and hold:
            if claim.mode == Mode.SHARED and hold.claim.mode == Mode.EXCLUSIVE:
                hold.claim = claim  # the node admits readers before its answer is here
            fields.update(mode=claim.mode, wait_ns=wait_ns)
        elif op == Op.RELEASE:
            expects_grant = hold and operation.on_done and self.early.expect(hold)
            again = protocol.GRANT_AGAIN | protocol.KNOWS_LANES if expects_grant else 0
            ending = hold.end_flag if hold else 0
            fields.update(flags=protocol.HELD_NO_MORE | again | ending, client_time_ns=self._context.tai_ns)
        return fields

    def _acquire_fields(self, operation: Operation, wait_ns: int) -> Fields:
        members = [claim.fields() for claim in operation.claims]
        fields = members[0] if operation.op == Op.ACQUIRE else {"members": members}
        fields.update(wait_ns=wait_ns, flags=protocol.OWN_HOLD)
        if operation.op == Op.ACQUIRE:
            fields["standing"] = 2 * operation.priority + bool(operation.stands_by)
        if wait_ns and operation.queued_ns:
            fields.update(flags=protocol.OWN_HOLD | protocol.WAITED_BEFORE, waiting_since_ns=operation.queued_ns)
        elif operation.hold_ns:
            fields.update(predicted_release_ns=min(self._context.tai_ns + operation.hold_ns, NEVER))
        if operation.resizes:
            fields["flags"] |= protocol.RESIZES
        if operation.asks_to_yield:
            fields["flags"] |= protocol.ASKS_YIELD
        return fields

    def answered(self, operation: Operation, link: Link, call: Call, reply: Reply) -> None:
        op, hold, is_ok = operation.op, operation.hold, reply.status == Status.OK
        if op in ACQUIRES and is_ok:
            return self._take_grants(operation, link, call, reply)
        if op in TEXT_REQUESTS:
            outcome = None if self._values.goes_on(operation, reply) else storing.outcome(operation, reply)
            return None if outcome is None else self.operations.finish(operation, outcome)
        if op in _CHANGES and hold:
            if reply.status in (Status.NOT_HELD, Status.STALE_TOKEN):
                # Under a newer map the slot may have been away and back: then a reclaim follows.
                return self.holds.lose(hold) if reply.map_version <= self._router.map.version else None
            self.early.forget(hold)
            if op == Op.CONVERT and is_ok:
                self.holds.converted(hold, operation.claims[0].mode, reply)
        elif hold:
            self.early.released(hold, link, reply)
            if not is_ok and (operation.sendings > 1 or not self.holds.has_stayed(hold) or
                              reply.map_version > self._router.map.version):
                reply = local_reply(Status.OK)  # the lock is free because it was not reclaimed
        self.operations.finish(operation, reply)

    def _take_grants(self, operation: Operation, link: Link, call: Call, reply: Reply) -> None:
        grants = [(reply.token, reply.ticket)] if operation.op == Op.ACQUIRE else wire.parse_grants(call.more)
        claims = [operation.claims[0]._replace(name=call.granted_name(reply))] if call.items else operation.claims
        holds = [hold for claim, grant in zip(claims, grants, strict=False)
                 if (hold := self.holds.granted(claim, grant, link, reply))]
        if len(holds) < len(operation.claims):
            return
        for hold in holds:
            self.holds.add(hold)
            if hold.token in self._recalls:  # the node has answered with its early grant
                self.operations.finish(self._recalls[hold.token], None)
        link.describe({**named(operation.claims[0].name), "text": operation.full_name})
        self._hand_out(operation, holds)

    def _hand_out(self, operation: Operation, holds: list[Hold]) -> None:
        operation.holds = holds
        for hold in holds:
            hold.user = operation
        self.operations.finish(operation, local_reply(Status.OK))

    def clean_up(self, operation: Operation, call: Call, reply: Reply) -> None:
        claims = [operation.claims[0]._replace(name=name) for name in call.granted] if call.items else operation.claims
        for claim in claims:
            if (token := call.granted.get(claim.name)) and token not in self.holds.by_token:
                self.submit(Operation(Op.RELEASE, (claim,), argument=token))
        hold = operation.hold
        if call.op == Op.CONVERT and reply.status == Status.OK and hold and hold.has_ended:
            self.submit(Operation(Op.RELEASE, operation.claims, argument=reply.token))

    def finished(self, operation: Operation) -> None:
        if operation.op in ACQUIRES:
            self.early.count_acquire(operation, -1)
        elif operation.op in _CHANGES and operation.hold:
            self._changing[operation.hold].remove(operation)
            if not self._changing[operation.hold]:
                del self._changing[operation.hold]
        elif operation.hold:
            self._recalls.pop(operation.hold.token, None)
        elif undo := storing.undo(operation):
            self.submit(undo)
