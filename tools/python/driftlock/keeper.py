"""Keeper: what a client holds. Holds locks on when their node restarts, dies or gives their slot to another, and
releases those that the program has lost or given up."""

import contextlib
import os
import threading
import time

from .errors import DriftlockError, LockLost
from .held import Hold
from .pending import Share
from .slots import slot_of
from .successors import Successors
from .wire import HELD_NO_MORE, Op, Status

_PAUSE_S = 0.025
_PATIENCE_S = 0.5
_TELLINGS = 3
_BATCH = 112  # reclaims: eight rounds of a session's request slots
_LATER = Status.MOVING, Status.SESSION_ENDED, Status.FULL, Status.CLOCK_LOST
_STOP, _CLOSE = "stop", "close"


class Keeper:
    """A thread that acts only when something has changed: a lock whose slot has another owner, or has been
    away, is shown to the owner with its ticket, until one takes it up or its lease is over."""

    def __init__(self, nodes, changes, delays_locks=False):
        self._nodes = nodes
        # Under the guard. A lock that was lost is to stay taken for its delay: such a client tells nobody.
        self._successors = None if delays_locks else Successors()
        self._has_told = False
        self._holds = {}  # by token
        self._stopped = False
        self._guard = threading.Lock()
        self._changes = changes  # a Mailbox
        nodes.holds_locks = lambda: bool(self._holds)
        self._thread = threading.Thread(target=self._run, name="driftlock keeper", daemon=True)
        self._thread.start()

    def add(self, hold, grant, pending):
        """Gives the grant its Share. A node without separate holds grants a session the hold that it has."""
        share = grant.hold = Share(grant, self._changes.put)
        share.hold, share.post, share.is_over = hold, self._changes.put, False
        pending.shares.append(share)
        with self._guard:
            if self._stopped:
                raise DriftlockError("this client is closed")
            if self._has_told and self._successors.is_too_late(hold):
                raise LockLost("it was granted by a node that has failed since")
            known = self._holds.get(hold.token)
            if known is not None and known.shares and not known.lost:
                known.leave_turn = _both(known.leave_turn, hold.leave_turn)
                hold = share.hold = known
            hold.counted += 1
            hold.shares.add(share)
            self._holds[hold.token] = hold
        if not self.is_settled(hold):
            self.note_change()

    def has_told_successors(self) -> bool:
        return self._has_told

    def is_too_late(self, hold: Hold) -> bool:
        with self._guard:
            return self._has_told and self._successors.is_too_late(hold)

    def rename(self, hold, token, ticket):
        with self._guard:
            if self._holds.get(hold.token) is hold:
                self._holds[token] = hold
                if token != hold.token:
                    del self._holds[hold.token]
            hold.token, hold.ticket = token, ticket

    def leave(self, share):
        """True if it is the hold's last share: that one stays until remove(). Otherwise the node's count is lowered."""
        hold = share.hold
        with self._guard:
            if share not in hold.shares:
                return False
            if len(hold.shares) == 1:
                return True
            hold.shares.remove(share)
            if hold.counted <= len(hold.shares):  # a reclaim has counted it once
                return False
            hold.counted -= 1
        hold.place.session.release_later({**hold.name, "argument": hold.token})
        return False

    def remove(self, hold):
        """No node has it any more."""
        hold.lost = True
        hold.leave_turn()
        with self._guard:
            if self._holds.get(hold.token) is hold:
                del self._holds[hold.token]
            hold.shares.clear()

    def _give_up(self, hold):
        """A node renews whatever a live session holds, so each that may have it is told. A node that got it by a
        hand-over does not renew it."""
        hold.lost = True
        if self._holds.get(hold.token) is hold:
            for session in list(hold.sessions):
                for _ in range(hold.counted):
                    session.release_later({**hold.name, "argument": hold.token, "flags": HELD_NO_MORE})
        self.remove(hold)

    def note_change(self):
        """Any thread."""
        self._changes.put(True)

    def stop(self):
        with self._guard:
            self._stopped = True
            for hold in self._holds.values():
                hold.lost = True
            self._holds.clear()
        self._changes.put(_STOP)

    def join(self, timeout_s):
        self._thread.join(timeout_s)

    def settle_now(self, hold):
        """As settle, for one alone."""
        self._nodes.refresh_map()
        return self.settle(hold)

    def settle(self, hold):
        """One attempt, by who has the hold's guard: whether it is held on, or known to be lost."""
        session = self._where_to_show(hold)
        if isinstance(session, bool):
            return session
        try:
            call = hold.show_to(session, _PATIENCE_S)
        except DriftlockError:
            return False
        return self._take_answer(hold, session, call)

    def _where_to_show(self, hold):
        """The session that is to take it up; or whether nothing is left to be done, where none is to."""
        if self._needs_no_reclaim(hold):
            return True
        if not self._nodes.is_up_to_date() or not self._nodes.owner_answers(hold.slot):
            return False
        try:
            session = self._nodes.session_for(hold.slot)
        except DriftlockError:
            return False
        if session.is_silent():
            return False
        hold.will_show(session)
        return session

    def _needs_no_reclaim(self, hold):
        if hold.left_ns() == 0:
            self._give_up(hold)
            return True
        return self.is_settled(hold) or self._has_stayed(hold)

    def _take_answer(self, hold, session, call):
        reply = call.reply
        if reply.status == Status.OK:
            self._nodes.refresh_map()
            epoch = self._nodes.epoch_of(hold.slot, reply.map_version)
            if epoch is None or hold.left_ns() == 0:
                return False  # lost meanwhile, or the map has changed again: the next attempt sees to it
            # The lease of the answer's map. The session's may be of a newer map, under which the slot has left.
            with self._guard:
                hold.settle_in(hold.place._replace(session=session, lease=call.lease, epoch=epoch))
            return self.is_settled(hold)
        if reply.status == Status.WRONG_OWNER:
            if reply.token:
                self._nodes.learn_owner(hold.slot, reply.token)
        elif reply.status not in _LATER and not (reply.status == Status.DENIED and
                                                 session is hold.place.session):
            self._give_up(hold)
            return True
        return False

    # A node that has died has not told its sessions of the map by which its slots are others'.
    def is_settled(self, hold):
        return hold.is_settled() and not self._nodes.has_moved(hold.slot, hold.place)

    # The session may have heard of a newer map: then it is asked for at the next attempt.
    def _has_stayed(self, hold):
        session, _, epoch = place = hold.place
        if not session.is_usable() or session.is_silent():
            return False
        version = session.map_version
        if self._nodes.serves(session.address, hold.slot, version) and \
                self._nodes.epoch_of(hold.slot, version) == epoch:
            lease = session.lease_under(version)
            with self._guard:
                if lease is not None and hold.place is place:
                    hold.settle_in(place._replace(lease=lease))
                    return True
        return False

    def _run(self):
        settled = True
        while True:
            changes = self._changes.take_all(wait=settled)
            if _CLOSE in changes:
                self._nodes.close()
            if _STOP in changes or _CLOSE in changes:
                return
            for share in changes:
                if isinstance(share, Share) and self.leave(share):
                    self._give_up(share.hold)
            if not settled or True in changes:
                settled = self._settle_all()
            if not settled:
                time.sleep(_PAUSE_S)

    # Thousands may have to be shown while a lease runs: many at a time.
    def _settle_all(self):
        replaced = self._nodes.replace_doubted()
        self._nodes.refresh_map()
        replaced = self._release_stale_grants() and replaced and self._nodes.is_up_to_date()
        with self._guard:
            holds = list(self._holds.values())
        settled, to_show = replaced, {}
        for hold in holds:
            if self.is_settled(hold):
                continue
            if not hold.guard.acquire(blocking=False):  # being converted or released; an upgrade may wait long
                settled = self._needs_no_reclaim(hold) and settled
                continue
            session = self._where_to_show(hold)
            if isinstance(session, bool):
                hold.guard.release()
                settled = settled and session
            else:
                to_show.setdefault(session, []).append(hold)
        for session, mine in to_show.items():
            settled = self._show_all(session, mine) and settled
        if self._successors is not None:
            self._tell_successors()
            if settled:
                self._nodes.keep_a_spare()
        return settled

    def _tell_successors(self) -> None:
        slot_map, asked = self._nodes.slot_map(), self._nodes.asked()
        with self._guard:
            self._successors.follow(slot_map, asked)
            due, version = self._successors.take_due(self._holds.values())
            self._has_told |= bool(due)
        for endpoint in due:
            for _ in range(_TELLINGS):  # then it waits for this client's lease
                with contextlib.suppress(DriftlockError):
                    self._nodes.session_at(endpoint).call(Op.RECLAIM_COMPLETE, timeout_s=_PATIENCE_S, argument=version)
                    break

    def _release_stale_grants(self) -> bool:
        """False where an owner is to be asked again. What stays with its node is called back by that."""
        done = True
        for session in self._nodes.open_sessions():
            for (namespace_id, key), token in session.stale_grants().items():
                try:
                    owner = self._nodes.session_for(slot_of(namespace_id, key))
                    if owner is session:
                        continue
                    status = owner.call(Op.RELEASE, timeout_s=_PATIENCE_S, namespace_id=namespace_id, key=key,
                                        argument=token, flags=HELD_NO_MORE).reply.status
                except DriftlockError:
                    status = None  # it ends with its lease
                if status in (Status.MOVING, Status.WRONG_OWNER) and session.held():
                    done = False
                else:
                    session.forget_stale_grant((namespace_id, key), token)
        return done

    def _show_all(self, session, holds):
        settled = True
        try:
            # In batches: an answer counts only if it is taken before the hold's former lease ends.
            for at in range(0, len(holds), _BATCH):
                batch = holds[at:at + _BATCH]
                answers = session.call_all(Op.RECLAIM, [hold.as_request() for hold in batch], _PATIENCE_S)
                for hold, call in zip(batch, answers, strict=True):
                    if call is not None and call.reply is not None:
                        hold.note_shown(call.reply)
                        settled = self._take_answer(hold, session, call) and settled
                if None in answers:
                    return False
        finally:
            for hold in holds:
                hold.guard.release()
        return settled


def _both(first, second):
    return lambda: (first(), second())


def close_later(changes, process):
    """For a garbage collection, which may happen in a forked child."""
    if os.getpid() == process:
        changes.put(_CLOSE)
