"""Holds: the locks that a client holds, and the lease under which it holds each.

An attached hold shares its session's deadline, and costs nothing. A hold becomes loose if its session ends or its slot
moves. It then keeps the deadline that it had, until the slot's owner has answered its reclaim.

Invariant: no answer extends a hold unless the client has a map at least as new, by which the hold has not moved."""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from .. import wire
from ..wire import Mode, Op, Reply, Status
from .call import ASK_AGAIN, Call, Fields, Name, named
from .context import MS, NEVER, Context
from .lease import Deadline
from .link import Link
from .router import Router
from .session import Session

EPOCH_SHIFT = 40  # of a token
_RETRY_NS = 20 * MS
_REVOKED_KEPT = 256


class Claim(NamedTuple):
    name: Name
    slot: int
    mode: Mode = Mode.EXCLUSIVE
    permits: int = 0
    permits_max: int = 0

    def fields(self) -> Fields:
        return {**named(self.name), "mode": self.mode, "permits": self.permits, "permits_max": self.permits_max}


class Place(NamedTuple):
    """Where a node last confirmed a hold. If the slot's epoch is another by now, the slot has been away."""
    link: Link
    session: Session
    map_version: int
    epoch: int


@dataclass(slots=True, eq=False)
class Hold:
    """Any thread may read `token` and `deadline`."""
    claim: Claim
    token: int
    ticket: int
    place: Place
    deadline: Deadline
    users: set[object] = field(default_factory=set)  # several only at a node without separate holds
    reclaim: tuple[Link, Call] | None = None
    was_shown: bool = False  # a reclaim was sent, so a node other than that of `place` may have it
    has_ended: bool = False


class Holds:
    def __init__(self, context: Context, router: Router, on_lost: Callable[[Hold, bool], None]) -> None:
        """`on_lost` is also told whether a live session may still have the hold."""
        self._context, self._router, self._on_lost = context, router, on_lost
        self.by_token: dict[int, Hold] = {}
        self.loose: dict[Hold, None] = {}
        self.due_ns = NEVER
        self._attached: dict[Session, tuple[Deadline, dict[Hold, None]]] = {}
        self._revoked: deque[int] = deque(maxlen=_REVOKED_KEPT)  # a notice may overtake its grant

    def granted(self, claim: Claim, grant: tuple[int, int], link: Link, reply: Reply) -> Hold | None:
        """None if the grant cannot be believed. If its slot has moved, the new owner may have been told that this
        client holds nothing more."""
        assert link.session
        place = Place(link, link.session, reply.map_version, grant[0] >> EPOCH_SHIFT)
        lease = link.session.lease
        until_ns = lease.until_ns if reply.op == Op.RELEASE else lease.local_time_of(reply.lease_end_ns)
        if until_ns <= self._context.now_ns or grant[0] in self._revoked or self._has_moved(claim.slot, place):
            return None
        if grant[0] in self.by_token:  # from a node without separate holds
            return None
        return Hold(claim, *grant, place, Deadline(until_ns))

    def add(self, hold: Hold) -> None:
        self.by_token[hold.token], self.loose[hold] = hold, None
        self._settle(hold)

    def is_attached(self, hold: Hold) -> bool:
        return not hold.has_ended and hold not in self.loose

    def has_stayed(self, hold: Hold) -> bool:
        """Whether the session that last confirmed it still has it, as far as the map here tells."""
        place = hold.place
        return place.link.session is place.session and not (hold.was_shown or self._has_moved(hold.claim.slot, place))

    def converted(self, hold: Hold, mode: Mode, reply: Reply) -> None:
        if not hold.has_ended:
            self.by_token[reply.token] = self.by_token.pop(hold.token)
        hold.claim, hold.token, hold.ticket = hold.claim._replace(mode=mode), reply.token, reply.ticket
        if hold.token in self._revoked:
            self.lose(hold)

    def end(self, hold: Hold) -> None:
        if hold.has_ended:
            return
        del self.by_token[hold.token]
        del (self.loose if hold in self.loose else self._attached[hold.place.session][1])[hold]
        hold.has_ended, hold.deadline = True, Deadline(0)
        self._withdraw_reclaim(hold)

    def lose(self, hold: Hold) -> None:
        if not hold.has_ended:
            self.end(hold)
            self._on_lost(hold, hold.was_shown or hold.place.link.session is hold.place.session)

    def revoke(self, token: int) -> None:
        self._revoked.append(token)
        if token in self.by_token:
            self.lose(self.by_token[token])

    def follow_leases(self) -> None:
        for session in list(self._attached):
            self._follow_lease(session)

    def _follow_lease(self, session: Session) -> None:
        deadline, holds = self._attached[session]
        deadline.until_ns = min(deadline.until_ns, session.lease.until_ns)
        if deadline.until_ns <= self._context.now_ns:
            for hold in list(holds):
                self.lose(hold)
        if session.map_version <= self._router.map.version:
            deadline.until_ns = session.lease.until_ns

    def session_ended(self, session: Session) -> None:
        if session in self._attached:
            for hold in list(self._attached[session][1]):
                self._detach(hold)
            del self._attached[session]
        for hold in self.loose:
            if hold.place.session is session:
                hold.deadline, self.due_ns = Deadline(min(hold.deadline.until_ns, session.lease.until_ns)), 0

    def map_changed(self) -> None:
        for _, holds in self._attached.values():
            for hold in [each for each in holds if self._has_moved(each.claim.slot, each.place)]:
                self._detach(hold)
        self.due_ns = 0

    def step(self) -> None:
        if self._context.now_ns >= self.due_ns:
            self.due_ns = NEVER
            for hold in list(self.loose):
                self._settle(hold)
            self.due_ns = max(self.due_ns, self._context.now_ns + _RETRY_NS)

    def _has_moved(self, slot: int, place: Place) -> bool:
        slot_map = self._router.map
        if place.map_version > slot_map.version:  # not known yet, unless the node has become a lone one
            return slot_map.version == 0 and slot_map.owners[slot] != place.link.address
        return slot_map.owners[slot] != place.link.address or (
            place.map_version != slot_map.version and slot_map.epochs[slot] != place.epoch)

    def _detach(self, hold: Hold) -> None:
        del self._attached[hold.place.session][1][hold]
        self.loose[hold], hold.deadline = None, Deadline(hold.deadline.until_ns)

    def _attach(self, hold: Hold) -> None:
        session = hold.place.session
        deadline, holds = self._attached.setdefault(session, (Deadline(0), {}))
        self._follow_lease(session)
        self._withdraw_reclaim(hold)
        del self.loose[hold]
        hold.place = hold.place._replace(epoch=self._router.map.epochs[hold.claim.slot])
        holds[hold], hold.deadline, hold.was_shown = None, deadline, False

    def _settle(self, hold: Hold) -> None:
        """Takes the next step for a loose hold."""
        place, slot = hold.place, hold.claim.slot
        if hold.deadline.until_ns <= self._context.now_ns:
            return self.lose(hold)
        has_stayed = self.has_stayed(hold)
        if has_stayed and place.session.map_version <= self._router.map.version:
            return self._attach(hold)
        self.due_ns = min(self.due_ns, hold.deadline.until_ns)
        owner = None if has_stayed else self._router.owner_of(slot)
        if hold.reclaim is None or hold.reclaim[0] is not owner:
            self._withdraw_reclaim(hold)
            if owner:
                self._reclaim(hold, owner)

    def _withdraw_reclaim(self, hold: Hold) -> None:
        if hold.reclaim:
            hold.reclaim[0].withdraw(hold.reclaim[1])
            hold.reclaim = None

    def _reclaim(self, hold: Hold, link: Link) -> None:
        slot_map = self._router.map

        def prepare() -> Fields | None:
            assert link.session
            now_ns = self._context.now_ns
            if hold.deadline.until_ns <= now_ns:
                return None
            # If its answer is lost, the node keeps the hold for one term. The former lease may be longer.
            kept_until_ns = now_ns + int(link.session.term_ns / (1 + self._context.settings.drift))
            hold.deadline, hold.was_shown = Deadline(min(hold.deadline.until_ns, kept_until_ns)), True
            self.due_ns = min(self.due_ns, kept_until_ns)
            return {**hold.claim.fields(), "argument": hold.token, "predicted_release_ns": wire.signed(hold.ticket)}

        def answered(call: Call, reply: Reply) -> None:
            if hold.reclaim and hold.reclaim[1] is call:
                hold.reclaim = None
                epoch = slot_map.epochs[hold.claim.slot] if reply.map_version >= slot_map.version else 0
                self._take_reclaim(hold, link, reply, epoch)
            elif hold.has_ended and reply.status == Status.OK:
                self._on_lost(hold, True)

        hold.reclaim = link, Call(Op.RECLAIM, prepare, answered, (hold.claim.name,))
        link.ask(hold.reclaim[1])

    def _take_reclaim(self, hold: Hold, link: Link, reply: Reply, epoch: int) -> None:
        if reply.status not in (Status.OK, Status.FULL, Status.CLOCK_LOST, *ASK_AGAIN):
            return self.lose(hold)
        if reply.status == Status.OK and link.session and hold.deadline.until_ns > self._context.now_ns:
            hold.ticket, place = reply.ticket, Place(link, link.session, reply.map_version, epoch)
            if not self._has_moved(hold.claim.slot, place):
                hold.place, hold.was_shown = place, False
                hold.deadline = Deadline(link.session.lease.local_time_of(reply.lease_end_ns))
                return self._settle(hold)
        self._router.wants_map = True
        self.due_ns = min(self.due_ns, self._context.now_ns + _RETRY_NS)
