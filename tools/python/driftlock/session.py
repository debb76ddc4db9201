"""One session with one node: slots, repeats, the lease. A thread of its own sends and receives; every
method may be called from any thread.

Invariant: a slot has one unanswered request at most, which is repeated as the same bytes until its final
answer has arrived."""

import collections
import logging
import random
import secrets
import socket
import threading

from . import clocks, wire
from .addresses import text_of
from .calls import LAST_RETRY_NS, MAY_GRANT, RENEWAL_SLOT, UNNUMBERED, Call, free_slot, must_wait, request_records
from .early import EarlyGrants, names_in
from .errors import NodeSilent
from .held import Lease
from .leftovers import Leftovers
from .opening import open_session
from .outbox import Fields, Outbox
from .path import Path
from .wire import Kind, Op, Status

_LOG = logging.getLogger("driftlock")
_RENEWALS_A_TERM = 3
_SILENT_NS = 600_000_000  # without an answer to what was sent: the node may be gone
_DOUBT_NS = 25_000_000


class Session:
    """`on_change(session)` is called by its thread when locks may have to be held on by other means: the map
    of slots has changed, the node is silent or says that it does not know the session, or it is over.
    `next_address(session)` says where it is to go on after silence."""

    def __init__(self, address, wishes, *, patience_s, open_within_s, on_change, next_address, description=b""):
        self.address, self._on_change, self._next_address = address, on_change, next_address
        self._patience_s = patience_s
        self._path = Path(address)
        self._lock = threading.Lock()
        self._bound = clocks.NodeBound()
        self._calls = {}  # by slot
        self._sequences = {}  # last one answered, by slot
        self._leftovers = Leftovers()
        self._texts = collections.deque()     # fields of describe requests that nobody waits for
        self._outbox = Outbox()
        self._named = set()                   # keys whose full names the node has been told
        self._revoked = set()
        self._early = EarlyGrants() if wishes.early_grants else None
        self._heard_loss = 0  # token of the last hold that the node said is lost: it tells the next one then
        self._doubted = self._silent = self._changed = False
        self._heard_ns = clocks.local_ns()
        self.epoch = 0
        self.map_version = 0
        try:
            self._open(wishes, open_within_s)
        except BaseException:
            self._path.close()
            raise
        if description and self.names_clients:
            self._texts.append({"text": description})
        self._wake_read, self._wake_write = socket.socketpair()
        self._wake_write.setblocking(False)
        self._ending = False
        self._renew_asked = False
        self._thread = threading.Thread(target=self._run, name="driftlock", daemon=True)
        self._thread.start()

    # -- opening

    def _open(self, wishes, within_s):
        header, reply, self._session_key, sent_ns = open_session(self._path, text_of(self.address), wishes, within_s)
        self._bound.learn(sent_ns, clocks.local_ns(), header.time_ns, header.error_ns, header.residence_ns)
        self._round_trip_ns = clocks.local_ns() - sent_ns
        self.session_id, self.term_ns = reply.session_id, reply.term_ns
        self.separates_holds = reply.features & wire.SEPARATE_HOLDS != 0
        self.names_clients = reply.features & wire.NAMES_CLIENTS != 0
        self._packs_groups = reply.features & wire.PACKS_GROUPS != 0
        self.lease = Lease(self._bound, reply.lease_end_ns)
        self._slots = reply.slots
        self.epoch = header.epoch

    # -- the lease

    def held(self):
        """Whether the lease is sure not to be over. Once false it stays so."""
        with self._lock:
            return self._held()

    def _held(self):
        if not self._ending and self.lease.left_ns() == 0:
            self._end()
        return not self._ending

    def _end(self):
        """Its thread answers the calls: no signal handler interrupts that one."""
        self._ending = True
        self._wake()

    def is_usable(self):
        """Whether the node knows the session, as far as is known."""
        return self.held() and not self._doubted

    def lease_under(self, version):
        """The lease as it is extended under that version of the map; None under another."""
        with self._lock:
            return self.lease if self.map_version == version else None

    def is_silent(self):
        return self._silent

    def is_revoked(self, token):
        return token in self._revoked

    def take_early(self, name, pending):
        """(answer, lease) of an early grant of the lock; None where there is none."""
        def note(granted):
            pending.early = self, {"namespace_id": name[0], "key": name[1], "argument": granted.token}

        with self._lock:
            granted = self._early.take(name, note) if self._early and self._held() else None
            return None if granted is None or granted.token in self._revoked else (granted, self.lease)

    def stale_grants(self):
        with self._lock:
            return self._early.stale() if self._early else {}

    def forget_stale_grant(self, name, token):
        with self._lock:
            self._early.forget_stale(name, token)

    # -- calls

    def call(self, op, *, timeout_s, pending=None, waits=False, **fields):
        """A Call that has its final answer. Raises NodeSilent after `timeout_s`; where that was an acquire, it has
        been cancelled, and what it was granted meanwhile is given back. `pending` is told of the call before it is
        sent."""
        call = Call(op, waits)
        if pending is not None:
            pending.watch(self, call)
        try:
            self.start([call], [fields])
            call.done.wait(timeout_s)
        except BaseException:  # an interrupt: nothing may be granted to nobody
            self.give_up(call)
            raise
        if call.reply is None:
            self.give_up(call)
            raise NodeSilent(f"{text_of(self.address)} did not answer")
        return call

    def call_all(self, op, requests, timeout_s):
        """For what another node may have to answer instead: calls with their answers, None for those without. Many
        go at a time, and no more once one of them has had no answer."""
        answers = []
        at_once = max(self._slots - 2, 1)
        for at in range(0, len(requests), at_once):
            some = requests[at:at + at_once]
            calls = [Call(op) for _ in some]
            self.start(calls, some)
            self._await_unless_doubted(calls, timeout_s)
            for call in calls:
                if not call.done.is_set():
                    self.give_up(call)
                answers.append(call if call.done.is_set() else None)
            if None in answers[at:]:
                break
        return answers + [None] * (len(requests) - len(answers))

    # The doubt is not signed: a real answer has the time of a round trip to come all the same.
    def _await_unless_doubted(self, calls: list[Call], timeout_s: float) -> None:
        give_up_ns = clocks.local_ns() + int(timeout_s * 1e9)
        for call in calls:
            doubted = self._doubted
            while not call.done.wait(min(give_up_ns - clocks.local_ns(), _DOUBT_NS + self._round_trip_ns) / 1e9):
                if (doubted and self._doubted) or clocks.local_ns() >= give_up_ns:
                    return
                doubted = self._doubted

    def start(self, calls: list[Call], requests: list[Fields]) -> None:
        """Sends them as slots come free, without waiting; the `done` of each says when it has its answer."""
        with self._lock:
            for call, fields in zip(calls, requests, strict=True):
                call.key = wire.name_of(fields)
                has_turn = not (self._outbox or self._leftovers.has_ready()) or call.op in (*UNNUMBERED, Op.CLOSE)
                if not (has_turn and self._put(call, fields)):
                    request_records(call.op, 1, 1, fields, self._packs_groups)  # what it raises is for this thread
                    self._outbox.add(call, fields, clocks.local_ns())
        self._wake()

    def tell_name(self, fields, full_name):
        """What a lock is called whose name is longer than its key: for people, once."""
        with self._lock:
            if not self.names_clients or fields["key"] in self._named:
                return
            self._named.add(fields["key"])
            self._texts.append({"text": full_name, **fields})
        self._wake()

    def cancel(self, call):
        """Gives back what a call was granted that was answered otherwise."""
        self.start([Call(Op.CANCEL)], [{"other_slot": call.slot, "argument": call.sequence}])

    def _put(self, call, fields):
        """False where it must wait for a slot. What is counted is counted by the thread that hears the answer: an
        interrupt leaves no gap."""
        if self._ending:
            call.answer_here(Status.SESSION_ENDED)
            return True
        if call.done.is_set():  # stopped meanwhile
            return True
        if self._early and call.op in (Op.ACQUIRE, Op.ACQUIRE_GROUP) and not self._early.make_way(names_in(fields)):
            return False
        slot = free_slot(self._calls, self._slots, call)
        if slot is None or must_wait(self._calls, call, self.separates_holds):
            return False
        if fields.get("flags", 0) & wire.GRANT_AGAIN and not self._expect_again(call, fields):
            fields = {**fields, "flags": fields["flags"] & ~wire.GRANT_AGAIN}
        sequence = (self._sequences.get(slot, 0) + 1) % (1 << 32) if slot >= 0 else 0
        call.records = request_records(call.op, slot, sequence, fields, self._packs_groups)
        call.sequence, call.slot = sequence, slot
        self._calls[slot] = call
        return True

    # An acquire under way would be answered with the same grant.
    def _expect_again(self, call, fields):
        asked = any(other.op == Op.ACQUIRE_GROUP or (other.op == Op.ACQUIRE and other.key == call.key)
                    for other in self._calls.values())
        return self._early is not None and not asked and self._early.expect(names_in(fields)[0], fields["argument"])

    def give_up(self, call):
        """Nobody waits for it any more. An acquire keeps its slot until it is told how it ended; a grant is
        released then."""
        with self._lock:
            call.abandoned = True
            if call.op != Op.RELEASE:  # the node must hear of that all the same
                self._outbox.remove(call)
            if call.slot is None or self._ending:
                return
            if call.op not in MAY_GRANT:
                if call.slot < 0:
                    self._calls.pop(call.slot, None)
                return
            if call.reply is not None:  # just now
                self._leftovers.give_back(call)
            else:
                self._leftovers.cancel(call)
        self._wake()

    def close(self, timeout_s=2.0):
        if not self._thread.is_alive():
            return
        try:
            self.call(Op.CLOSE, timeout_s=min(self._patience_s, timeout_s))
        except NodeSilent:
            pass  # its lease ends by itself
        self.forget()
        self._thread.join()

    def forget(self):
        """Asks for nothing any more; the node ends it when its lease does."""
        with self._lock:
            self._end()

    def leave_to_parent(self):
        """In a process that was forked: the descriptors here are not the parent's."""
        for one in (self._path, self._wake_read, self._wake_write):
            one.close()

    def release_later(self, request):
        """Fields of a release that nobody waits for."""
        with self._lock:
            self._leftovers.release(request)
        self._wake()

    # -- the thread

    def _wake(self):
        try:
            self._wake_write.send(b"w")
        except OSError:
            pass

    def _run(self):
        while True:
            if self._path.is_silent():
                self._path.move_to(self._next_address(self))
            with self._lock:
                if self._ending:
                    self._finish_all(Status.SESSION_ENDED)
                    break
                wait_ns = self._send_due()
                changed, self._changed = self._changed, False
            if changed:
                self._on_change(self)
            if self._path.wait(wait_ns, self._wake_read):
                self._wake_read.recv(4096)
            self._receive_all()
        for one in (self._path, self._wake_read, self._wake_write):
            one.close()
        self._on_change(self)

    def _send_due(self):
        """Sends what is due; ns until something is due next."""
        now_ns = clocks.local_ns()
        if not self._held():
            return 0
        left_ns = self.lease.left_ns()
        renew_in_ns = left_ns - self.term_ns * (_RENEWALS_A_TERM - 1) // _RENEWALS_A_TERM
        if RENEWAL_SLOT not in self._calls and (renew_in_ns <= 0 or self._renew_asked):
            self._renew_asked = False
            self._put_own(RENEWAL_SLOT, Op.RENEW, {"predicted_release_ns": wire.signed(self._heard_loss)})
        check_in_ns = self._early and self._early.check(now_ns)
        retry_in_ns = self._leftovers.offer(self._put, now_ns)
        self._put_due()
        if self._outbox:
            self._outbox.offer(self._put, self._slots, now_ns)
            self._put_due()  # what has to be said of an early grant before one of them can go
        self._notice_silence(now_ns)
        due = [call for call in self._calls.values() if call.due_ns <= now_ns]
        while due:
            some, count = [], 0
            while due and (not some or count + due[-1].count() <= wire.RECORDS_MAX):
                count += due[-1].count()
                some.append(due.pop())
            self._transmit(some, now_ns)
        next_ns = min((call.due_ns for call in self._calls.values()), default=now_ns + 1_000_000_000)
        next_ns = min(next_ns, self._outbox.next_end_ns())
        return max(min(next_ns - now_ns, max(renew_in_ns, 1_000_000), check_in_ns or 1_000_000_000,
                       retry_in_ns or 1_000_000_000), 0)

    # Sends background requests, in any request slot except the renewal's.
    def _put_due(self):
        while self._texts:
            self._put_own(free_slot(self._calls, self._slots, Call(Op.DESCRIBE)), Op.DESCRIBE, self._texts.popleft())
        while self._early and self._early.to_say and \
                (slot := free_slot(self._calls, self._slots, Call(Op.RELEASE))) is not None:
            self._put_own(slot, *self._early.to_say.popleft())

    def _put_own(self, slot, op, fields):
        call = Call(op)
        call.slot, call.sequence = slot, (self._sequences.get(slot, 0) + 1) % (1 << 32) if slot >= 0 else 0
        call.records = request_records(op, slot, call.sequence, fields)
        self._calls[slot] = call

    def _notice_silence(self, now_ns):
        asked_ns = min((min(call.sent.values()) for call in self._calls.values()
                        if call.sent and not call.queued), default=now_ns)
        silent = now_ns - max(asked_ns, self._heard_ns) > _SILENT_NS
        self._changed |= silent and not self._silent
        self._silent = silent

    def _transmit(self, calls, now_ns):
        nonce = secrets.randbits(64)
        for call in calls:
            call.sent[nonce] = now_ns
            if len(call.sent) > 8:
                del call.sent[next(iter(call.sent))]
            # A lease that is short leaves no time for slow repeats.
            longest_ns = min(LAST_RETRY_NS, max(self.term_ns // 10, 10_000_000))
            call.due_ns = now_ns + int(min(call.retry_ns, longest_ns) * random.uniform(0.75, 1.25))
            call.retry_ns = LAST_RETRY_NS if call.queued else min(2 * call.retry_ns, LAST_RETRY_NS)
        self._path.send(wire.datagram(self._session_key, b"".join(call.records for call in calls),
                                      session_id=self.session_id, nonce=nonce,
                                      time_ns=clocks.tai_ns(), epoch=self.epoch))

    def _receive_all(self):
        for data in self._path.received():
            parsed = wire.parse(data, self._session_key)
            if parsed is None or parsed[0].session_id != self.session_id:
                continue
            with self._lock:
                if not self._ending:
                    self._take(*parsed)

    def _take(self, header, records):
        if header.kind == Kind.ERROR:
            # A hint, which a new session there can prove. This one goes on meanwhile.
            known = any(header.nonce in call.sent for call in self._calls.values())
            self._changed |= known and not self._doubted
            self._doubted |= known
            return
        self._heard_ns = clocks.local_ns()
        self._doubted = False  # the node knows it after all
        asked = [call for call in self._calls.values() if header.nonce in call.sent]
        if header.kind == Kind.REPLY and asked:
            self._bound.learn(asked[0].sent[header.nonce], self._heard_ns, header.time_ns,
                              header.error_ns, header.residence_ns)
        if header.kind == Kind.PUSH and self._bound.is_behind(self._heard_ns, header.time_ns, header.error_ns):
            return  # its lease end cannot be judged: the answer to the next repeat can
        for record, more in wire.replies(records):
            self._take_reply(header, wire.parse_reply(record), more, asked)

    def _take_reply(self, header, reply, more, asked):
        if header.kind == Kind.PUSH and reply.slot == wire.NO_SLOT:
            if reply.op == Op.ASK_RENEWAL:
                self._renew_now()
            elif reply.op == Op.RECALL and self._early:
                self._early.recall(reply.token, wire.bodies(more))
            elif reply.op == Op.NOTICE and reply.status == Status.REVOKED:
                self._revoked.add(reply.token)
            return
        call = self._calls.get(reply.slot)
        if reply.slot == wire.NO_SLOT:
            call = next((one for one in asked if one.slot < 0 and one.op == reply.op and one.reply is None), None)
        if call is None or call.sequence != reply.sequence:
            return  # late
        self._take_lease(reply)
        if reply.status == Status.QUEUED:
            call.queued = True
            if reply.holders and not call.deadlocked:
                call.deadlocked = True
                _LOG.warning("a wait at %s is part of a deadlock", text_of(self.address))
            return
        self._finish(call, reply, more)

    def _renew_now(self):
        self._renew_asked = True
        if RENEWAL_SLOT in self._calls:
            self._calls[RENEWAL_SLOT].due_ns = 0

    # Under another map some locks may have another owner: what was granted before keeps the lease that
    # it has, until a node has taken it up again.
    def _take_lease(self, reply):
        newer = (reply.map_version - self.map_version) % (1 << 32)
        if newer >= 1 << 31:
            return
        if newer > 0:
            self.map_version = reply.map_version
            self.lease = self.lease.fork()
            if self._early:
                self._early.map_has_changed()
            self._changed = True
        if reply.status != Status.OK or reply.op in UNNUMBERED:
            return
        self.lease.extend(reply.lease_end_ns)
        if reply.op == Op.RENEW:
            self.term_ns = reply.term_ns or self.term_ns
            if reply.token not in (0, self._heard_loss):  # a hold that was taken away, perhaps unheard
                self._revoked.add(reply.token)
                self._heard_loss = reply.token
                self._renew_asked = True

    def _finish(self, call, reply, more):
        if call.slot >= 0:
            self._sequences[call.slot] = call.sequence
        del self._calls[call.slot]
        if self._early and call.op in (Op.RELEASE, Op.CONVERT, Op.ADVANCE, Op.RECALL):
            self._early.settle(wire.parse_request(call.records), reply, self.map_version)
        call.more, call.lease = more, self.lease
        if reply.map_version != self.map_version:  # late: its slot may have moved since
            call.lease = self.lease.fork(reply.lease_end_ns)
        call.reply = reply
        call.done.set()
        if call.abandoned:
            self._leftovers.settle(call, clocks.local_ns())
        # To a cancel these say that the call it names is over already.
        out_of_step = reply.status in (Status.STALE_SEQUENCE, Status.MISORDERED, Status.FALSE_REPEAT)
        if reply.status in (Status.NO_SESSION, Status.SESSION_ENDED) or (out_of_step and call.op != Op.CANCEL):
            self._end()

    def _finish_all(self, status):
        for call in [*self._calls.values(), *self._outbox.take_all()]:
            call.answer_here(status)
        self._calls.clear()
