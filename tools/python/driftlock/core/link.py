"""Link: the way to one node. It opens a session whenever it has calls to send, or is wanted."""

from typing import Protocol

from .. import protocol, wire
from ..addresses import Endpoint, text_of
from ..wire import NO_SLOT, Op, Reply, Status
from .call import MAY_WAIT, Call, Fields, local_reply
from .context import MS, NEVER, Context
from .opening import Opened, Opening
from .outbox import Outbox
from .session import Session

SILENCE_NS = 400 * MS  # without an answer: the node may be gone
_UNUSED_NS = 2000 * MS  # a short program keeps its first sessions
_REFUSED_MIN_NS = 25 * MS
_REFUSED_MAX_NS = 500 * MS


class Listener(Protocol):
    def session_ended(self, session: Session) -> None:
        """Its lease says how long its locks are still held."""

    def lock_revoked(self, token: int) -> None:
        """The node has taken a hold away."""

    def asked_to_step_down(self, token: int) -> None:
        """The node expects this program to fail soon."""

    def renewed(self, link: "Link", reply: protocol.RenewReply) -> None:
        """The reply says what the node holds for the session."""

    def grant_recalled(self, link: "Link", token: int, body: bytes) -> None:
        """The node wants an early grant back."""

    def holds_locks(self) -> bool:
        """At any node."""


class Link:
    def __init__(self, context: Context, address: Endpoint, listener: Listener) -> None:
        self._context, self.address, self._listener = context, address, listener
        self.session: Session | None = None
        self.wanted_until_ns = 0
        self.needed_until_ns = context.now_ns + _UNUSED_NS  # then an idle session may close
        self.refusal = Status.OK  # of the last open
        self.awaited_life = 0  # a restarted single node waits for the session that this life had there
        self._last_opened = 0, 0  # the life and the epoch of the last session
        self._outbox = Outbox()
        self._opening: Opening | None = None
        self._opening_since_ns = NEVER
        self._may_open_ns = 0
        self._is_closing = False

    def silent_from(self) -> int:
        """The local time from which the node counts as silent."""
        since_ns = self.session.asked_ns + self.session.round_trip_ns if self.session else self._opening_since_ns
        return min(since_ns + SILENCE_NS, NEVER)

    def answers(self) -> bool:
        session = self.session
        return (session is not None and not session.is_doubted
                and self._context.now_ns < session.asked_ns + session.round_trip_ns + SILENCE_NS)

    def is_busy(self) -> bool:
        return bool(self._outbox or (self.session and any(call.op != Op.RENEW for call in self.session.calls)))

    def ask(self, call: Call) -> None:
        self._outbox.add(call)

    def describe(self, fields: Fields) -> None:
        if self.session and fields["text"]:
            self.session.start(Call(Op.DESCRIBE, dict), dict(fields, text_bytes=len(fields["text"])), NO_SLOT)

    def withdraw(self, call: Call) -> None:
        """A call that has a request slot still gets its final answer."""
        self._outbox.remove(call)
        if self.session and call.slot == NO_SLOT:
            self.session.finish(call)
        elif self.session and call.slot is None:
            self._outbox.leave_place(call)
        elif self.session and call.slot is not None and call.op in MAY_WAIT and not call.is_cancelled:
            call.is_cancelled = True
            self.session.cancel(call)

    def close(self) -> None:
        self._is_closing, self._outbox, self._opening = True, Outbox(), None
        if self.session:
            self.session.close()

    def leave(self) -> None:
        """Sends the close once. If it is lost, the session's lease runs out."""
        self.close()
        if self.session:
            self.session.send(self.address)
            self._end(self.session)

    def check_lease(self) -> None:
        session = self.session
        if session and (session.lease.until_ns <= self._context.now_ns or (self._is_closing and session.is_doubted)):
            self._end(session)

    def _end(self, session: Session) -> None:
        calls, self.session = list(session.calls), None
        if session.is_shared:
            self._last_opened = 0, 0
        for call in calls:
            session.finish(call)
            self._outbox.remove(call)
        calls = sorted([*calls, *self._outbox.take_waits()], key=lambda each: each.queued_ns or NEVER)
        self._listener.session_ended(session)
        for call in calls:
            if call.on_answer:
                call.on_answer(call, local_reply(Status.SESSION_ENDED))

    def send(self) -> int:
        """Sends what is due. Returns when to call again."""
        wake_ns = self._open()
        if self.session is None:
            return wake_ns
        if self._outbox.parked:  # they send nothing: renewals notice a restart, and keep a NAT open for pushes
            self.session.renew_by(self._context.now_ns + 1000 * MS)
        if self._outbox and not self._is_closing:
            wake_ns = min(wake_ns, self._outbox.fill(self.session, self._context.now_ns))
        return min(wake_ns, self.session.send(self.address))

    def _open(self) -> int:
        now_ns = self._context.now_ns
        is_wanted = self.session.is_doubted if self.session else self._outbox or now_ns < self.wanted_until_ns
        if not is_wanted or self._is_closing:
            self._opening, self._opening_since_ns = None, NEVER
            return NEVER
        self._opening_since_ns = min(self._opening_since_ns, now_ns)
        if now_ns < self._may_open_ns:
            return self._may_open_ns
        if self._opening is None or self._opening.is_spent():
            self._opening = Opening(self._context, self._opening)
        if self._opening.due_ns <= now_ns:
            self._opening.send(self.address)
        return self._opening.due_ns

    def opens_for_cookie(self) -> int | None:
        """The number of opens that the handshake's cookie took; 0 without a cookie, None without a handshake."""
        return self._opening.opens_for_cookie if self._opening else None

    def receive(self, session_id: int, nonce: int, data: bytes) -> None:
        """Ignores the datagrams of other links."""
        if self._opening and (outcome := self._opening.receive(nonce, data)):
            self._take_opening(outcome)
        elif self.session and self.session.id == session_id:
            for call, reply, more in self.session.receive(data):
                if call is not None:
                    self._take_answer(call, reply)
                elif reply.op == Op.PLACE:
                    self._outbox.call(protocol.PlaceNotice.unpack(reply.pack()).place)
                elif reply.op == Op.STEP_DOWN:
                    self._listener.asked_to_step_down(reply.token)
                elif reply.op == Op.RECALL and self.session:
                    self._listener.grant_recalled(self, reply.token, wire.bodies(more))
                elif reply.op == Op.NONE and reply.status == Status.REVOKED:
                    self._listener.lock_revoked(reply.token)
        self.check_lease()

    def _is_same_node(self, opened: Opened) -> bool:
        """A node that has lost its state may have the same epoch again."""
        session = self.session
        return session is not None and session.epoch == opened.epoch and session.service in (0, opened.service)

    def _take_opening(self, outcome: Opened | Status) -> None:
        now_ns, hurried, self._opening = self._context.now_ns, self._context.settings.hurried, None
        if isinstance(outcome, Status):
            self.refusal = outcome
            pause_ns = min(_REFUSED_MIN_NS + (now_ns - self._opening_since_ns) // 8, _REFUSED_MAX_NS)
            self._may_open_ns = now_ns + (hurried(pause_ns) if outcome == Status.NOT_READY else pause_ns)
        elif self._is_same_node(outcome) and self._listener.holds_locks():
            self._may_open_ns = now_ns + hurried(_REFUSED_MAX_NS)  # no restart: an unsigned error must cost no lock
        else:
            if self.session:
                self._end(self.session)
            self.session, self.refusal = Session(self._context, outcome), Status.OK
            (life, epoch), self._last_opened = self._last_opened, (outcome.life, outcome.epoch)
            if outcome.epoch > epoch and self.session.features & protocol.AWAITS_RECLAIMS:
                self.awaited_life = life
            self._may_open_ns = now_ns + _REFUSED_MIN_NS
            self.describe({"text": self._context.settings.description})

    def _take_answer(self, call: Call, reply: Reply) -> None:
        if call.is_poll and not call.is_cancelled and reply.status in (Status.QUEUED, Status.BUSY, Status.NOT_READY):
            if reply.status != Status.QUEUED:
                self._outbox.rest(call)
            return
        self._outbox.remove(call)
        if reply.status in (Status.QUEUED, Status.PARKED) and self._goes_on_waiting(call, reply):
            return
        if reply.status != Status.OK:
            self._outbox.leave_place(call)
        if call.stands_in_line() and not call.is_poll:
            self._outbox.wait_has_ended(call)
        if call.op == Op.RENEW and reply.status == Status.OK:
            renewal = protocol.RenewReply.unpack(reply.pack())
            self._outbox.note_evictions(renewal.evictions)
            self._listener.renewed(self, renewal)
        if call.on_answer:
            call.on_answer(call, reply)

    def _goes_on_waiting(self, call: Call, reply: Reply) -> bool:
        if protocol.WaitReply.unpack(reply.pack()).is_deadlocked and call.op != Op.QUERY and not call.is_deadlocked:
            call.is_deadlocked = True
            self._context.warnings.append(f"a wait at {text_of(self.address)} is part of a deadlock")
        if reply.status == Status.PARKED:
            parked = protocol.ParkedReply.unpack(reply.pack())
            call.place, call.evictions = parked.place, parked.evictions
            if call.is_cancelled or not call.waits:
                return False
            self._outbox.parked[call.place] = call
        return True
