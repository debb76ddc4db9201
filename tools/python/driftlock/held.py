"""What a client holds: Lease, by which it is sure, and Hold, a lock with what proves it to a node."""

import threading
from typing import Any, NamedTuple

from . import clocks, wire
from .slots import slot_of
from .wire import Mode, Op, Status

_EPOCH_SHIFT = 40  # of a token


class Lease:
    """An end by the node's clock, which its session moves out. Once over, over for good. Any thread."""

    def __init__(self, bound, end_ns):
        self._bound, self._end_ns, self._over = bound, bound.steady(end_ns), False

    def left_ns(self):
        left_ns = 0 if self._over else self._end_ns - self._bound.steady_latest_ns(clocks.local_ns())
        if left_ns <= 0:
            self._over = True
        return max(left_ns, 0)

    def extend(self, end_ns):
        if self.left_ns() > 0:
            self._end_ns = max(self._end_ns, self._bound.steady(end_ns))

    def fork(self, until_ns=None):
        """For the locks that stay: what has this one is not extended any more."""
        lease = Lease(self._bound, 0)
        lease._end_ns, lease._over = self._end_ns, self._over
        if until_ns is not None:
            lease._end_ns = min(self._end_ns, self._bound.steady(until_ns))
        return lease


class Place(NamedTuple):
    """Where a lock is held: `epoch` is its slot's there. Under another one the slot has been away."""
    session: Any
    lease: Lease
    epoch: int


class Hold:
    """A lock that is held, through one session or, after a restart or a move, the next. `guard` is had by
    who asks a node about it."""

    def __init__(self, request, token, ticket, session, lease):
        self.guard = threading.Lock()
        self.name = {"namespace_id": request.namespace_id, "key": request.key}
        self.slot = slot_of(request.namespace_id, request.key)
        self.permits = {"permits": request.permits, "permits_max": request.permits_max}
        self.mode, self.token, self.ticket = request.mode, token, ticket
        self.place = Place(session, lease, token >> _EPOCH_SHIFT)  # replaced whole: read without the guard
        self.lost = False
        self.shown_until_ns = None  # local: see will_show()
        self.shares = set()  # see pending.py
        self.counted = 0     # how often its node counts it as taken
        self.sessions = {session}  # those that may have it at their nodes
        self.lowered = False  # asked to be shared: others may read from when the node hears of it
        self.leave_turn = lambda: None  # see turns.py

    def left_ns(self):
        """For how long it is sure to be held."""
        until_ns, place = self.shown_until_ns, self.place
        if until_ns is not None and clocks.local_ns() >= until_ns:
            self.lost = True
        left_ns = 0 if self.lost or place.session.is_revoked(self.token) else place.lease.left_ns()
        return left_ns if until_ns is None else max(0, min(left_ns, until_ns - clocks.local_ns()))

    def will_show(self, session: Any) -> None:
        """A node that takes it up keeps it for one term, whether its answer arrives or not. The former lease may be
        longer: its node's term, or the error of its clock, may have been."""
        self.sessions.add(session)
        if self.shown_until_ns is not None or session is not self.place.session:
            until_ns = clocks.local_ns() + int(session.term_ns / (1 + clocks.RATE_ERROR))
            self.shown_until_ns = min(until_ns, self.shown_until_ns or until_ns)

    def settle_in(self, place: Place) -> None:
        self.place, self.shown_until_ns, self.sessions = place, None, {place.session}

    def is_settled(self):
        """Whether its session extends its lease."""
        session, lease, _ = self.place
        return lease is session.lease and session.is_usable() and not session.is_silent()

    def as_request(self):
        """Fields of a request to take it up."""
        return {"mode": Mode.SHARED if self.lowered else self.mode, "argument": self.token,
                "predicted_release_ns": wire.signed(self.ticket), **self.name, **self.permits}

    def note_shown(self, reply):
        if reply.status == Status.OK:
            self.counted = 1
            self.ticket = reply.ticket

    def show_to(self, session, timeout_s):
        """Asks a node to take it up. The answer."""
        call = session.call(Op.RECLAIM, timeout_s=timeout_s, **self.as_request())
        self.note_shown(call.reply)
        return call
