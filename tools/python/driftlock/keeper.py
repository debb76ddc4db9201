"""Keeper: what a client holds, and by whom of its program; holds locks on when their node restarts, dies or gives
their slot to another."""

import contextlib
import queue
import threading
import time

from .errors import DriftlockError, LockLost, Refused
from .held import Hold
from .slots import slot_of
from .successors import Successors
from .wire import HELD_NO_MORE, Mode, Op, Status

_PAUSE_S = 0.025
_PATIENCE_S = 0.5
_TELLINGS = 3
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
        self._by_asker = {}  # by lock and who asked for it
        self._guard = threading.Lock()
        self._changes = changes  # a queue that a garbage collection may put into, too
        self._thread = threading.Thread(target=self._run, name="driftlock keeper", daemon=True)
        self._thread.start()

    def again(self, key, name, mode, asker):
        """The hold of who asks, taken once more; None where it has none."""
        with self._guard:
            hold = self._by_asker.get((name, asker))
            if hold is None or hold.left_ns() == 0:
                return None
            if mode == Mode.EXCLUSIVE and hold.mode == Mode.SHARED:
                raise Refused(repr(key), Status.MODE_CONFLICT)  # an upgrade is Lock.convert()
            hold.depth += 1
            hold.depth_here += 1  # the node knows one
            return hold

    def holds_any(self, names, asker):
        with self._guard:
            return any((name, asker) in self._by_asker and self._by_asker[name, asker].left_ns() > 0
                       for name in names)

    def add(self, hold, name, asker):
        """The hold to go by: a node without separate holds gives a session the one that it has."""
        with self._guard:
            if self._has_told and self._successors.is_too_late(hold):
                raise LockLost("it was granted by a node that has failed since")
            known = self._holds.get(hold.token)
            if known is None or known.lost:
                known = self._holds[hold.token] = hold
                known.asked_by = name, asker
                self._by_asker[name, asker] = hold
            else:
                known.depth += 1
        if not known.is_settled():
            self.note_change()
        return known

    def has_told_successors(self) -> bool:
        return self._has_told

    def is_too_late(self, hold: Hold) -> bool:
        with self._guard:
            return self._has_told and self._successors.is_too_late(hold)

    def rename(self, hold, token, ticket):
        with self._guard:
            self._holds.pop(hold.token, None)
            hold.token, hold.ticket = token, ticket
            self._holds[token] = hold

    def begin_release(self, hold):
        """Whether the node is to hear of it: of a lock that it was shown it knows the last release only."""
        with self._guard:
            hold.depth -= 1
            here = hold.depth_here > 0
            hold.depth_here -= here
            return not here

    def end_release(self, hold):
        with self._guard:
            if hold.depth > 0:
                return
        self.remove(hold)

    def remove(self, hold):
        hold.lost = True
        with self._guard:
            self._holds.pop(hold.token, None)
            if self._by_asker.get(hold.asked_by) is hold:
                del self._by_asker[hold.asked_by]
        hold.leave_turn()

    def note_change(self):
        """Any thread."""
        self._changes.put(True)

    def stop(self):
        with self._guard:
            for hold in self._holds.values():
                hold.lost = True
            self._holds.clear()
            self._by_asker.clear()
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
            reply = hold.show_to(session, _PATIENCE_S).reply
        except DriftlockError:
            return False
        return self._take_answer(hold, session, reply)

    def _where_to_show(self, hold):
        """The session that is to take it up; or whether nothing is left to be done, where none is to."""
        if hold.lost or self._is_settled(hold):
            return True
        if hold.left_ns() == 0:
            self.remove(hold)
            return True
        if self._has_stayed(hold):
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

    def _take_answer(self, hold, session, reply):
        if reply.status == Status.OK:
            self._nodes.refresh_map()
            epoch = self._nodes.epoch_of(hold.slot, reply.map_version)
            if epoch is None:
                return False  # the map has changed again: once more, under the newer one
            hold.settle_in(hold.place._replace(session=session, lease=session.lease, epoch=epoch))
            return True
        if reply.status == Status.WRONG_OWNER:
            if reply.token:
                self._nodes.learn_owner(hold.slot, reply.token)
        elif reply.status not in _LATER and not (reply.status == Status.DENIED and
                                                 session is hold.place.session):
            self.remove(hold)
            return True
        return False

    # A node that has died has not told its sessions of the map by which its slots are others'.
    def _is_settled(self, hold):
        return hold.is_settled() and not self._nodes.has_moved(hold.slot, hold.place)

    # The session may have heard of a newer map: then it is asked for at the next attempt.
    def _has_stayed(self, hold):
        session, _, epoch = hold.place
        if not session.is_usable() or session.is_silent():
            return False
        version = session.map_version
        if self._nodes.serves(session.address, hold.slot, version) and \
                self._nodes.epoch_of(hold.slot, version) == epoch:
            lease = session.lease_under(version)
            if lease is not None:
                hold.settle_in(hold.place._replace(lease=lease))
                return True
        return False

    def _run(self):
        while (change := self._changes.get()) not in (_STOP, _CLOSE):
            if isinstance(change, Hold):
                self._release_dropped(change)
                continue
            while not self._settle_all():
                time.sleep(_PAUSE_S)
        if change == _CLOSE:
            self._nodes.close()

    # Its Lock was forgotten, not released.
    def _release_dropped(self, hold):
        if hold.lost:
            return
        with hold.guard:
            if self.begin_release(hold):
                hold.place.session.release_later({**hold.name, "argument": hold.token})
            self.end_release(hold)

    # Thousands may have to be shown while a lease runs: many at a time.
    def _settle_all(self):
        replaced = self._nodes.replace_doubted()
        self._nodes.refresh_map()
        replaced = self._release_stale_grants() and replaced and self._nodes.is_up_to_date()
        with self._guard:
            holds = list(self._holds.values())
        settled, to_show = replaced, {}
        for hold in holds:
            if self._is_settled(hold):
                continue
            if not hold.guard.acquire(blocking=False):  # being converted or released
                settled = False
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
            answers = session.call_all(Op.RECLAIM, [hold.as_request() for hold in holds], _PATIENCE_S)
            for hold, call in zip(holds, answers, strict=True):
                if call is None or call.reply is None:
                    settled = False
                else:
                    hold.note_shown(call.reply)
                    settled = self._take_answer(hold, session, call.reply) and settled
        finally:
            for hold in holds:
                hold.guard.release()
        return settled


def dropped(changes, hold):
    """For who cannot wait, nor take a lock: a garbage collection."""
    changes.put(hold)


def close_later(changes):
    changes.put(_CLOSE)
