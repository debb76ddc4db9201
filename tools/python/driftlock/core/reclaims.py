"""Reclaims: shows the tickets of loose holds to their owners, a datagram full in each request."""

from typing import Protocol

from .. import protocol, wire
from ..wire import Op, Reply, Status
from .call import ASK_AGAIN, Call, Fields
from .context import Context
from .hold import Hold, Place
from .lease import Deadline
from .link import Link
from .router import Router
from .slot_map import SlotMap

_BATCH_BYTES = (protocol.OPS_SENT_MAX - 1) * (wire.RECORD_BYTES - 1)
_MAY_SUCCEED_LATER = Status.OK, Status.FULL, Status.CLOCK_LOST, *ASK_AGAIN


class Outcomes(Protocol):
    def check_by(self, at_ns: int) -> None:
        """The deadline of some holds was lowered."""

    def reclaimed(self, hold: Hold, place: Place, deadline: Deadline, resumes: bool) -> None:
        """A node has the hold, which may have ended meanwhile. If it `resumes`, nobody else has had the lock."""

    def retry(self) -> None:
        """Some loose holds have no reclaim any more."""

    def lose(self, hold: Hold) -> None:
        """Its owner has refused it."""


class _Batch:
    def __init__(self, link: Link) -> None:
        self.link, self.call = link, Call(Op.RECLAIM, dict)
        self.holds: dict[Hold, None] = {}  # not withdrawn
        self.sent: list[Hold] = []
        self.room = _BATCH_BYTES
        self.resumes = False


class Reclaims:
    def __init__(self, context: Context, router: Router, outcomes: Outcomes) -> None:
        self._context, self._router, self._outcomes = context, router, outcomes
        self._batches: dict[Hold, _Batch] = {}
        self._filling: dict[Link, _Batch] = {}

    def send_to(self, link: Link | None, hold: Hold) -> None:
        """Does nothing if the hold is on its way there already."""
        if hold in self._batches:
            if self._batches[hold].link is link:
                return
            self.withdraw(hold)
        if link:
            size, batch = protocol.RECLAIM_ENTRY_LAYOUT.size + len(hold.claim.name[1]), self._filling.get(link)
            if batch is None or batch.room < size:
                batch = self._filling[link] = self._new_batch(link)
            batch.room -= size
            self._add(batch, hold)

    def withdraw(self, hold: Hold) -> None:
        if batch := self._batches.pop(hold, None):
            del batch.holds[hold]
            if not batch.holds:
                batch.room = 0
                batch.link.withdraw(batch.call)

    def _new_batch(self, link: Link) -> _Batch:
        batch = _Batch(link)
        batch.call.prepare = lambda: self._prepare(batch)
        link.ask(batch.call)
        return batch

    def _add(self, batch: _Batch, hold: Hold) -> None:
        batch.holds[hold], self._batches[hold] = None, batch
        batch.call.touches.add(hold.claim.name)

    def _split(self, batch: _Batch) -> None:
        for hold in batch.holds:
            self._add(self._new_batch(batch.link), hold)

    def _prepare(self, batch: _Batch) -> Fields | None:
        session, now_ns, slot_map, batch.room = batch.link.session, self._context.now_ns, self._router.map, 0
        assert session
        batch.sent = [hold for hold in batch.holds
                      if self._context.settings.lost_at_ns(hold.deadline.until_ns) > now_ns]
        batch.resumes = any(hold.deadline.until_ns <= now_ns for hold in batch.sent)
        flags = protocol.RESUMES if batch.resumes else 0
        # If its answer is lost, the node keeps a hold for one term. The former lease may be longer.
        kept = Deadline(now_ns + int(session.term_ns / (1 + self._context.settings.drift)))
        self._outcomes.check_by(kept.until_ns)
        for hold in batch.sent:
            hold.was_shown = True
            if hold.deadline.until_ns > kept.until_ns:
                hold.deadline = kept
        batch.call.on_answer = lambda _, reply: self._answered(batch, reply, slot_map)
        if len(batch.sent) == 1:
            hold = batch.sent[0]
            return {**hold.claim.fields(), "token": hold.token, "ticket": hold.ticket, "flags": flags}
        return {"flags": flags, "text": b"".join(map(_entry, batch.sent))} if batch.sent else None

    def _answered(self, batch: _Batch, reply: Reply, asked_under: SlotMap) -> None:
        is_single, session = len(batch.sent) == 1, batch.link.session
        for hold in batch.holds:
            del self._batches[hold]
        if reply.status == Status.OK and session:
            deadline = Deadline(session.lease.local_time_of(reply.lease_end_ns))
            places: dict[int, Place] = {}  # by epoch; a new object for each hold would start the garbage collector
            for hold in batch.sent[:1 if is_single else protocol.ReclaimListReply.unpack(reply.pack()).reclaimed]:
                if hold in batch.holds or hold.has_ended:
                    batch.holds.pop(hold, None)
                    hold.ticket = reply.ticket if is_single else hold.ticket
                    epoch = asked_under.epochs[hold.claim.slot] if reply.map_version >= asked_under.version else 0
                    if epoch not in places:
                        places[epoch] = Place(batch.link, session, reply.map_version, epoch)
                    self._outcomes.reclaimed(hold, places[epoch], deadline, batch.resumes)
        if batch.holds and reply.status in _MAY_SUCCEED_LATER:
            self._outcomes.retry()
        elif is_single:
            for hold in batch.holds:
                self._outcomes.lose(hold)
        else:
            self._split(batch)  # each gets an answer of its own


def _entry(hold: Hold) -> bytes:
    (namespace, key), _, mode, permits, permits_max = hold.claim
    return protocol.ReclaimEntry(hold.token, hold.ticket, namespace, permits, permits_max, mode, len(key)).pack() + key
