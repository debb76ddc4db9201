"""Holds: the locks that a client holds, and the lease under which it holds each.

An attached hold shares its session's deadline, and costs nothing. A hold becomes loose if its session ends or its slot
moves. It then keeps the deadline that it had, until the slot's owner has answered its reclaim. A loose hold that is
past its deadline is suspended, if the client may resume.

Invariant: no answer extends a hold unless the client has a map at least as new, by which the hold has not moved."""

from collections import deque
from collections.abc import Callable

from ..slots import slot_of
from ..wire import Mode, Op, Reply, digest_of_hold
from .call import Name
from .context import MS, NEVER, Context
from .hold import Attachment, Claim, Hold, Place
from .lease import Deadline
from .link import Link
from .reclaims import Reclaims
from .router import Router
from .session import Session

EPOCH_SHIFT = 40  # of a token
_RETRY_NS = 20 * MS
_REVOKED_KEPT = 256


class Holds:
    def __init__(self, context: Context, router: Router, on_lost: Callable[[Hold, bool], None]) -> None:
        """`on_lost` is also told whether a live session may still have the hold."""
        self._context, self._router, self._on_lost = context, router, on_lost
        self.by_token: dict[int, Hold] = {}
        self.loose: dict[Hold, None] = {}
        self.due_ns = NEVER
        self._attached: dict[Session, Attachment] = {}
        self._reclaims = Reclaims(context, router, self)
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

    def missed(self, name: Name, token: int, link: Link) -> Hold:
        """Stands for a grant that a node has made and that never arrived, so that it can be given back."""
        assert link.session
        place = Place(link, link.session, self._router.map.version, token >> EPOCH_SHIFT)
        return Hold(Claim(name, slot_of(*name)), token, 0, place, Deadline(0), has_ended=True)

    def add(self, hold: Hold) -> None:
        self.by_token[hold.token], self.loose[hold] = hold, None
        self._settle(hold)

    def attachment_of(self, session: Session) -> Attachment:
        if session not in self._attached:
            self._attached[session] = Attachment()
        return self._attached[session]

    def is_attached(self, hold: Hold) -> bool:
        return not hold.has_ended and hold not in self.loose

    def has_stayed(self, hold: Hold) -> bool:
        """Whether the session that last confirmed it still has it, as far as the map here tells."""
        place = hold.place
        return place.link.session is place.session and not (hold.was_shown or self._has_moved(hold.claim.slot, place))

    def converted(self, hold: Hold, mode: Mode, reply: Reply) -> None:
        if not hold.has_ended:
            self.by_token[reply.token] = self.by_token.pop(hold.token)
        if self.is_attached(hold):
            self._attached[hold.place.session].digest += digest_of_hold(reply.token) - digest_of_hold(hold.token)
        hold.claim, hold.token, hold.ticket = hold.claim._replace(mode=mode), reply.token, reply.ticket
        if hold.token in self._revoked:
            self.lose(hold)

    def end(self, hold: Hold) -> None:
        if hold.has_ended:
            return
        del self.by_token[hold.token]
        if hold in self.loose:
            del self.loose[hold]
        else:
            self._attached[hold.place.session].remove(hold)
        hold.has_ended, hold.deadline = True, Deadline(0)
        self._reclaims.withdraw(hold)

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
        deadline, holds = self._attached[session].deadline, self._attached[session].holds
        deadline.until_ns = min(deadline.until_ns, session.lease.until_ns)
        if deadline.until_ns <= self._context.now_ns:
            for hold in list(holds):
                self._detach(hold)
                self._settle(hold)
        if session.map_version <= self._router.map.version:
            deadline.until_ns = session.lease.until_ns

    def session_ended(self, session: Session) -> None:
        if session.is_shared:
            for hold in [each for each in self.by_token.values() if each.place.session is session]:
                self.end(hold)
        attachment = self._attached.pop(session, Attachment())
        for hold in self.loose:
            if hold.place.session is session:
                hold.deadline = Deadline(min(hold.deadline.until_ns, session.lease.until_ns))
        attachment.deadline.until_ns = min(attachment.deadline.until_ns, session.lease.until_ns)  # final from now on
        self.loose.update(attachment.holds)
        self.due_ns = 0

    def map_changed(self) -> None:
        for attachment in self._attached.values():
            for hold in [each for each in attachment.holds if self._has_moved(each.claim.slot, each.place)]:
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
        self._attached[hold.place.session].remove(hold)
        self.loose[hold], hold.deadline = None, Deadline(hold.deadline.until_ns)

    def _attach(self, hold: Hold) -> None:
        session, epoch = hold.place.session, self._router.map.epochs[hold.claim.slot]
        attachment = self.attachment_of(session)
        self._follow_lease(session)
        self._reclaims.withdraw(hold)
        del self.loose[hold]
        if hold.place.epoch != epoch:
            hold.place = Place(hold.place.link, session, hold.place.map_version, epoch)
        attachment.add(hold)

    def _settle(self, hold: Hold) -> None:
        """Takes the next step for a loose hold."""
        place, slot = hold.place, hold.claim.slot
        lost_at_ns = self._context.settings.lost_at_ns(hold.deadline.until_ns)
        if lost_at_ns <= self._context.now_ns:
            return self.lose(hold)
        is_suspended = hold.deadline.until_ns <= self._context.now_ns
        hold.was_shown |= is_suspended  # only a reclaim resumes it, and a node may keep it without a session
        has_stayed = self.has_stayed(hold)
        if has_stayed and place.session.map_version <= self._router.map.version:
            return self._attach(hold)
        self.due_ns = min(self.due_ns, lost_at_ns if is_suspended else hold.deadline.until_ns)
        self._reclaims.send_to(None if has_stayed else self._router.owner_of(slot), hold)

    # -- reclaims.Outcomes

    def check_by(self, at_ns: int) -> None:
        self.due_ns = min(self.due_ns, at_ns)

    def reclaimed(self, hold: Hold, place: Place, deadline: Deadline, resumes: bool) -> None:
        until_ns = self._context.settings.lost_at_ns(hold.deadline.until_ns) if resumes else hold.deadline.until_ns
        if hold.has_ended:
            self._on_lost(hold, True)
        elif until_ns > self._context.now_ns and not self._has_moved(hold.claim.slot, place):
            hold.place, hold.was_shown, hold.deadline = place, False, deadline
            self._settle(hold)
        else:
            self.retry()

    def retry(self) -> None:
        self._router.wants_map = True
        self.check_by(self._context.now_ns + _RETRY_NS)
