"""Session: the request slots and the lease that a client has at one node. docs/protocol.md, "Exactly once".

Invariant: a request slot has at most one call, which is repeated as the same bytes until its final answer."""

import operator
from collections import deque
from collections.abc import Iterator

from .. import protocol, wire
from ..addresses import Endpoint
from ..wire import NO_SLOT, Kind, Op, Reply, Status
from .call import MAY_WAIT, NEW_WORK, Call, Fields, salted
from .context import MS, NEVER, Context, least_gap_ns
from .opening import Opened

_OWN_SLOT = 0  # for renewals, cancels and the close, which must never wait for other calls
_FIRST_RETRY_NS = 50 * MS
_LAST_RETRY_NS = 500 * MS
_PAUSE_NS = 20 * MS
_NONCES_KEPT = 256
_OUT_OF_STEP = Status.STALE_SEQUENCE, Status.MISORDERED, Status.FALSE_REPEAT
_DUE_NS = operator.attrgetter("due_ns")

Answer = tuple[Call | None, Reply, bytes]  # without a call: a notice


class Session:
    def __init__(self, context: Context, opened: Opened) -> None:
        self._context, self._key = context, opened.key
        self.id, self.features, self.term_ns = opened.reply.session_id, opened.reply.features, opened.reply.term_ns
        self.epoch, self.service, self.lease = opened.epoch, opened.service, opened.lease
        self.grace_ns = context.settings.grace_ns(self.term_ns)  # any thread may read it
        self.client_key, self.hold_max_ns = opened.client_key, opened.reply.hold_max_ms * MS
        self.map_version = 0  # the newest that the node has reported
        self.calls: dict[Call, None] = {}  # in flight
        self.slots: list[Call | None] = [None] * opened.reply.slots
        self.is_doubted = False  # an unsigned error says that the node does not know the session
        self.is_shared = False  # a copy of this process has used the session, and keeps its locks
        self.asked_ns = NEVER  # of the first datagram since the last answer
        self.round_trip_ns = min(opened.round_trip_ns, _LAST_RETRY_NS)
        self.renewed_ns = 0  # when the last successful renewal was first sent
        self._cannot_resume = False
        self.repairs = 0  # of holds; renewals report them
        self._sequences = [0] * opened.reply.slots
        self._keep_numbers = iter(range(1, 1 << 32))  # by these the node knows a late copy of a keep_for
        self._sent: dict[int, tuple[int, list[Call]]] = {}  # by nonce
        self._own_calls: deque[Call] = deque()
        self._heard_loss = 0  # a token; the next renewal acknowledges it
        self._renew_ns = self._next_renewal(3)
        self._answered_ns = context.now_ns  # the last renewal

    def free_slot(self) -> int | None:
        try:
            return self.slots.index(None, _OWN_SLOT + 1)
        except ValueError:
            return None

    def start(self, call: Call, fields: Fields, slot: int) -> None:
        call.slot, call.retry_ns, self.calls[call] = slot, max(_FIRST_RETRY_NS, 2 * self.round_trip_ns), None
        call.started_ns = self._context.now_ns
        if slot != NO_SLOT:
            call.sequence = self._sequences[slot] = (self._sequences[slot] + 1) % (1 << 32)
            self.slots[slot] = call
        elif call.op == Op.KEEP_FOR:
            call.sequence = next(self._keep_numbers, 0)
        call.records = call.encode(fields)
        if call.op in MAY_WAIT or call.op == Op.RENEW:
            call.records, call.is_confirmed = salted(call.records, self._context.random(4)), False

    def finish(self, call: Call) -> None:
        del self.calls[call]
        if call.slot is not None and call.slot != NO_SLOT:
            self.slots[call.slot] = None
        call.slot, call.due_ns = None, 0

    def cancel(self, call: Call, due_ns: int = 0) -> None:
        def answered(_: Call, reply: Reply) -> None:
            if reply.status == Status.MOVING:  # the hand-over may fail, and then this node keeps the grant
                self.cancel(call, self._context.now_ns + _PAUSE_NS)
            else:
                call.awaits_cancel, call.due_ns = False, 0

        call.awaits_cancel, call.due_ns = True, NEVER
        self._own_calls.append(Call(Op.CANCEL, lambda: {"other_slot": call.slot, "other_sequence": call.sequence},
                                    answered, due_ns=due_ns))

    def renew_by(self, at_ns: int) -> None:
        self._renew_ns = min(self._renew_ns, at_ns)

    def keep_grace(self) -> None:
        """For a session with locks: it outlasts an outage of two thirds of the term, and then still has its grace."""
        if self.grace_ns and self.slots[_OWN_SLOT] is None:
            plain_ns = self._context.settings.plain_term_ns(self.term_ns)
            self.renew_by(max(self.lease.until_ns - self.term_ns + plain_ns // 3 - self.grace_ns,
                              self._answered_ns + max(plain_ns // 20, least_gap_ns(plain_ns))))

    def close(self) -> None:
        """Prefers the request slot of the next acquire. If a copy of this process has used that, the node refuses."""
        if (slot := self.free_slot()) is not None:
            self.start(Call(Op.CLOSE, dict), {}, slot)
        else:
            self._own_calls.appendleft(Call(Op.CLOSE, dict))

    def send(self, address: Endpoint) -> int:
        """Sends what is due. Returns when to call again."""
        now_ns, size = self._context.now_ns, 0
        if self.slots[_OWN_SLOT] is None:
            self._fill_own_slot()
        batch: list[Call] = []
        for call in self.calls:
            if call.due_ns <= now_ns:
                if batch and size + len(call.records) > protocol.OPS_SENT_MAX * wire.RECORD_BYTES:
                    self._transmit(address, batch)
                    batch, size = [], 0
                batch.append(call)
                size += len(call.records)
        if batch:
            self._transmit(address, batch)
        return min(self.lease.until_ns, NEVER if self.slots[_OWN_SLOT] else self._renew_ns, *map(_DUE_NS, self.calls))

    def _fill_own_slot(self) -> None:
        if self._renew_ns <= self._context.now_ns:
            fields = {"heard_loss": self._heard_loss, "repairs": min(self.repairs, 255),
                      "term_ns": self._context.settings.term_ns if self._context.has_changed_term else 0}
            self._renew_ns, self.repairs = NEVER, self.repairs - fields["repairs"]
            self.start(Call(Op.RENEW, dict), fields, _OWN_SLOT)
        elif self._own_calls:
            call = self._own_calls.popleft()
            self.start(call, call.prepare() or {}, _OWN_SLOT)

    def _transmit(self, address: Endpoint, calls: list[Call]) -> None:
        calls.sort(key=lambda call: call.op in NEW_WORK)  # the node ranks an encrypted datagram by its first record
        context, nonce = self._context, self._context.nonce()
        term_ns = context.settings.plain_term_ns(self.term_ns)
        longest_ns = min(_LAST_RETRY_NS, max(term_ns // 10, least_gap_ns(term_ns)))
        for call in calls:
            call.due_ns = context.now_ns + min(call.retry_ns, longest_ns) * (384 + nonce % 256) // 512
            call.retry_ns = min(2 * call.retry_ns, _LAST_RETRY_NS)
        self._sent[nonce], self.asked_ns = (context.now_ns, calls), min(self.asked_ns, context.now_ns)
        if len(self._sent) > _NONCES_KEPT:
            del self._sent[next(iter(self._sent))]
        context.datagrams.append((address, wire.datagram(
            self._key, b"".join(call.records for call in calls), session_id=self.id, nonce=nonce,
            time_ns=context.tai_ns, epoch=self.epoch, stamp_source=protocol.STEP_UNIT)))

    def receive(self, data: bytes) -> Iterator[Answer]:
        """Yields notices, final answers and QUEUED. If the node has ended the session, the lease ends."""
        header, records = wire.parse(data, self._key) or (None, b"")
        if header is None or (header.kind != Kind.PUSH and header.nonce not in self._sent):
            return
        self.is_doubted = header.kind == Kind.ERROR
        now_ns = self._context.now_ns
        asked: list[Call] = []
        if header.kind == Kind.REPLY:
            (sent_ns, asked), self.asked_ns = self._sent.pop(header.nonce), NEVER
            # It rises slowly, so that one pause of either side delays no repeat.
            self.round_trip_ns = min(now_ns - sent_ns, self.round_trip_ns * 9 // 8 + MS, _LAST_RETRY_NS)
            self.lease.learn_clock(header, sent_ns, now_ns, wire.clock_steps(data))
        elif self.lease.was_set(header, now_ns, wire.clock_steps(data)):
            return  # the answer to the next repeat tells by how much
        for index, (record, more) in enumerate(wire.replies(records)):
            reply = wire.parse_reply(record)
            if self.lease.stepped_ns is not None and reply.slot != NO_SLOT:
                reply = reply._replace(lease_end_ns=self.lease.believed(reply.lease_end_ns, header.kind == Kind.PUSH))
            if self.lease.until_ns <= now_ns:
                return
            if header.kind == Kind.PUSH and reply.slot == NO_SLOT:
                if reply.op == Op.ASK_RENEWAL:
                    self._renew_now()
                yield None, reply, more
            elif call := self._call_of(reply, asked[index:]):
                call.is_confirmed |= header.kind == Kind.REPLY
                if call.op in MAY_WAIT and not (call.is_confirmed or call.is_cancelled):
                    call.due_ns = 0
                elif self._take(call, reply, more, header.time_ns):
                    yield call, reply, more

    def _call_of(self, reply: Reply, asked: list[Call]) -> Call | None:
        if reply.slot == NO_SLOT:
            return asked[0] if asked and asked[0].slot == NO_SLOT else None
        call = self.slots[reply.slot] if reply.slot < len(self.slots) else None
        return call if call and call.sequence == reply.sequence else None

    def _take(self, call: Call, reply: Reply, more: bytes, node_ns: int) -> bool:
        """False if the call's owner is not to hear of this answer."""
        status, self.map_version = reply.status, max(self.map_version, reply.map_version)
        if status in (Status.QUEUED, Status.PARKED):
            call.queued_ns = call.queued_ns or node_ns
        if status == Status.QUEUED:
            return True
        self.is_shared |= status in _OUT_OF_STEP and call.op != Op.CANCEL
        if call.op == Op.CLOSE or status in (Status.NO_SESSION, Status.SESSION_ENDED) or self.is_shared:
            self.lease.until_ns = min(self.lease.until_ns, self._context.now_ns)
            return False
        if status == Status.OK and call.op in (Op.RENEW, Op.RECLAIM, *MAY_WAIT):
            self.lease.extend(reply.lease_end_ns)
        call.more = more
        call.note_grants(reply)
        if call.op == Op.RENEW:
            self.renewed_ns = call.started_ns if status == Status.OK else self.renewed_ns
            self._take_renewal(protocol.RenewReply.unpack(reply.pack()))
        elif (call.op == Op.ACQUIRE_GROUP and status == Status.WRONG_OWNER and not call.is_cancelled and
              protocol.RedirectReply.unpack(reply.pack()).is_divided):
            call.is_cancelled = True  # the group was granted, and a part has moved: a cancel frees the rest
            self.cancel(call)
        if call.awaits_cancel:
            return False
        self.finish(call)
        return True

    def _take_renewal(self, reply: protocol.RenewReply) -> None:
        is_renewed = reply.status == Status.OK
        self.term_ns, self._answered_ns = reply.term_ns or self.term_ns, self._context.now_ns
        self.grace_ns = self._context.settings.grace_ns(self.term_ns)
        self._renew_ns = min(self._renew_ns, self._next_renewal(3 if is_renewed else 10))
        if is_renewed and reply.cannot_resume != self._cannot_resume:
            self._cannot_resume = not self._cannot_resume
            if self._cannot_resume:
                self._context.warnings.append("a lock cannot be resumed, and ends with its lease: the node's table or "
                                              "quota of kept locks is full")
        if is_renewed and reply.lost_token not in (0, self._heard_loss):  # the node reports one loss at a time
            self._heard_loss, self._renew_ns = reply.lost_token, 0

    def _next_renewal(self, part: int) -> int:
        now_ns, settings = self._context.now_ns, self._context.settings
        left_ns = min(self.term_ns, self.lease.until_ns - now_ns) - settings.added_term_ns
        return now_ns + max(left_ns // part, least_gap_ns(settings.plain_term_ns(self.term_ns)))

    def _renew_now(self) -> None:
        self._renew_ns = 0
        if call := self.slots[_OWN_SLOT]:
            call.due_ns = 0
