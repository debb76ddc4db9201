"""Client: the API, and its implementation in pure Python."""

import atexit
import math
import os
import weakref
from collections.abc import Iterator
from typing import Any

from . import clocks, election, green, keeper, wire
from .arguments import FOREVER_NS, LockRequest, duration_ns, key_bytes, lock_mode, lock_request, name_bytes, number, \
    text_name
from .asker import Runner, current_runner
from .asynchronous import AsyncRequest
from .description import describe_program
from .errors import REFUSALS, DriftlockError, LockLost, NodeSilent, Refused, refusal
from .grants import Grant, Grants
from .held import Hold
from .keys import ClientKey, load_key
from .locked import Locked
from .locks import Lock, Locks, Residuals
from .names import key_of_name
from .nodes import Nodes
from .opening import Wishes
from .pending import Pending
from .slots import slot_of
from .state import LockState, lock_state
from .steps import Ask, Pause, Work, run, run_async
from .turns import Turns
from .wire import Mode, Op, Status

_LEARN = 0.25
_HOLDS_KNOWN = 4096
_LATER_S = 0.025   # before a node is asked again that said no for now
_GUARD_S = 0.002   # between two tries for a hold's guard
_LONGER = 1.5      # each time
_LATEST_S = 0.5
_WAITED_NS = 1_000_000_000  # an answer that took so long was one to a wait
_ELSEWHERE = Status.WRONG_OWNER, Status.MOVING, Status.SESSION_ENDED
_AT_EXIT_S = 0.5
_LOCK_DELAY_MS_MAX = 60_000

_open_clients = weakref.WeakSet()


@atexit.register
def _close_all():
    for client in list(_open_clients):
        client._close(_AT_EXIT_S)


class Client:
    """`servers`: "address:port" of a node, or of some of a cluster, with commas between; without it the environment
    says all, as the `driftlock` command has it (DRIFTLOCK_SERVER, DRIFTLOCK_KEY_FILE, ...). The key comes from a
    key file, or as `client_id` and 32 bytes of `key`. `term`: seconds of lease wanted, 0 for the node's
    default. `patience`: seconds without any answer before NodeSilent. `lock_delay`: seconds, 60 at most, for
    which locks stay taken after the lease of a program that has died. `description`: for people who ask who has a
    lock, beside this host, process and program; see description.py for how to tell less. `encrypt`: as in a key file.
    `early_grants`: a lock that it takes again and again stays with it, so that lock() needs no round trip; if the
    program dies, others wait for its lease as if it had held the lock.

    Any thread may use it; a lock excludes other threads and asyncio tasks as it excludes other machines. It
    belongs to the process that made it. `native` tells whether it works through libdriftlock."""

    native = False

    def __new__(cls, *_: Any, **__: Any) -> "Client":
        return super().__new__(_implementation() if cls is Client else cls)

    def __init__(self, servers: str | None = None, *, key_file: str | os.PathLike[str] | None = None,
                 name: str | None = None, client_id: int | None = None, key: bytes | None = None,
                 namespace: int | None = None, term: float = 0.0, patience: float = 5.0, lock_delay: float = 0.0,
                 description: str = "", encrypt: bool = False, early_grants: bool = False) -> None:
        if servers is None:
            servers = os.environ.get("DRIFTLOCK_SERVER") or "127.0.0.1:4780"
            if key_file is None and key is None:
                key_file = os.environ.get("DRIFTLOCK_KEY_FILE") or "/etc/driftlock/client.key"
            if namespace is None:
                namespace = int(os.environ.get("DRIFTLOCK_NAMESPACE") or 0)
        elif key_file is None and key is None:
            key_file = os.environ.get("DRIFTLOCK_KEY_FILE") or None
        if key_file is not None:
            own = load_key(key_file, name)
        elif client_id is None or key is None or len(key) != 32:
            raise DriftlockError("a client needs a key_file, or a client_id and a key of 32 bytes")
        else:
            own = ClientKey(client_id, key)
        self._namespace = number(namespace or 0, 0xFFFF, "a namespace")
        self._patience_s = duration_ns(patience, "patience") / 1e9
        delay_ms = duration_ns(lock_delay, "lock_delay") // 1_000_000
        if delay_ms > _LOCK_DELAY_MS_MAX:
            raise DriftlockError(f"lock_delay is 60 s at most, not {lock_delay!r}")
        self._process = os.getpid()
        self._closed = False
        self._grants = Grants()
        wishes = Wishes(own._replace(encrypt=own.encrypt or encrypt), os.urandom(8), duration_ns(term, "term"),
                        delay_ms, bool(early_grants))
        self._connect(servers, wishes, describe_program(description))
        _open_clients.add(self)

    def _connect(self, servers: str, wishes: Wishes, description: bytes) -> None:
        self._holds_ns = {}  # mean by key
        self._turns = Turns()
        self._early_grants = wishes.early_grants
        # Its threads know nothing of this object, so that it can be forgotten.
        self._changes = changes = green.Mailbox()
        self._nodes = Nodes(servers, wishes=wishes, patience_s=self._patience_s, description=description,
                            on_change=lambda _: changes.put(True))
        self._keeper = keeper.Keeper(self._nodes, changes, delays_locks=wishes.lock_delay_ms != 0)
        self._end = weakref.finalize(self, keeper.close_later, changes, self._process)
        self._end.atexit = False
        try:
            self._nodes.session_for(None)
        except BaseException:
            self._end()
            raise

    def lock(self, key: str | bytes, *, wait: float | None = 0.0, mode: Mode | str = Mode.EXCLUSIVE, permits: int = 0,
             permits_max: int = 0, hold: float | None = None, reentrant: bool = True) -> Lock:
        """A Lock. `wait`: seconds, 0 tries, None or float("inf") waits for as long as it takes. `hold`: seconds for
        which it will be held, as far as known; else as learnt from earlier holds of this key. The thread, task or
        request that has it may take it again, unless it is not `reentrant`: then it waits for itself, too."""
        self._check_usable()
        request = lock_request(key, wait, mode, permits, permits_max, hold)
        runner = current_runner() if reentrant else None
        if runner is not None and request.mode != Mode.SEMAPHORE and (own := self._grants.own(request.name, runner)):
            again = Lock(self, own, key)
            if self._grants.join(own, again, request.mode):
                return again
            del own, again  # the wait must not keep that grant alive
        return self._lock(request, runner)

    def lock_async(self, key: str | bytes, *, wait: float | None = 0.0, mode: Mode | str = Mode.EXCLUSIVE,
                   permits: int = 0, permits_max: int = 0, hold: float | None = None) -> AsyncRequest:
        """The same for an event loop: `async with client.lock_async(key) as lock:`, or `await` it. It is not
        reentrant. Who waits and is cancelled has nothing."""
        async def take() -> Lock:
            self._check_usable()
            return await self._lock_async(lock_request(key, wait, mode, permits, permits_max, hold))
        return AsyncRequest(take)

    def locked(self, key: str, *, wait: float = math.inf, **options: Any) -> Locked:
        """`with client.locked("job"):` waits for the lock; `@client.locked("job")` makes a function run under it."""
        return Locked(self, text_name(key), wait, options)

    def lead(self, key: str) -> Iterator[Lock]:
        """Leader election: `for lead in client.lead("leader"):` runs its body each time this client leads. The body is
        to end when lead.still_held() is false. The loop ends where the body has ended by itself."""
        return election.lead(self, text_name(key))

    def watch(self, key: str) -> Iterator[LockState]:
        """Who has a lock, at once and whenever that changes, without standing for it. `status` is not OK while no node
        can say it."""
        return election.watch(self, text_name(key))

    def _new_lock(self, grant: Grant, key: str | bytes, runner: Runner | None) -> Lock:
        lock = Lock(self, grant, key)
        self._grants.add(grant, lock, runner)
        return lock

    def _lock(self, request: LockRequest, runner: Runner | None) -> Lock:
        return run(self._lock_steps(request, runner))

    async def _lock_async(self, request: LockRequest) -> Lock:
        return await run_async(self._lock_steps(request, None))

    def _lock_steps(self, request, runner):
        key, full, mode, wait_ns, permits, permits_max, hold_ns = request
        name, pending = key_of_name(full), Pending()
        try:
            hold = self._take_early(name, pending) if self._early_grants and mode == Mode.EXCLUSIVE else None
            if hold is None:
                session, call = yield from self._acquire(
                    Op.ACQUIRE, repr(key), [name], wait_ns, mode == Mode.SHARED, pending,
                    namespace_id=self._namespace, key=name, mode=mode, permits=permits, permits_max=permits_max,
                    predicted_release_ns=self._predict(name, hold_ns))
                hold = Hold(wire.parse_request(call.records), call.reply.token, call.reply.ticket, session, call.lease)
                if full != name:
                    session.tell_name({"namespace_id": self._namespace, "key": name}, full)
            return self._granted({key: hold}, runner, pending)[0]
        except BaseException:  # an interrupt, too
            pending.abandon()
            raise

    def _take_early(self, name: bytes, pending: Pending) -> Hold | None:
        session = self._nodes.ready_session(slot_of(self._namespace, name))
        if taken := session and session.take_early((self._namespace, name), pending):
            request = wire.parse_request(wire.request(Op.ACQUIRE, namespace_id=self._namespace, key=name))
            hold = Hold(request, taken[0].token, taken[0].ticket, session, taken[1])
            if not self._keeper.is_too_late(hold):
                return hold
        pending.give_back()
        return None

    def lock_all(self, keys, *, wait=0.0, mode=Mode.EXCLUSIVE):
        """Locks, all or none: up to 16 keys, that nobody can deadlock over. A dict gives each key its mode.
        In a cluster one node must serve them all: see name_beside()."""
        self._check_usable()
        modes = {key: lock_mode(each) for key, each in
                 (dict(keys) if isinstance(keys, dict) else dict.fromkeys(keys, mode)).items()}
        wait_ns = duration_ns(wait, "wait")
        if not 1 <= len(modes) <= wire.GROUP_MAX:
            raise DriftlockError(f"a group has 1 to {wire.GROUP_MAX} keys, not {len(modes)}")
        runner = current_runner()
        if any(self._grants.own(name_bytes(key), runner) for key in modes):
            raise Refused(repr(list(modes)), Status.MODE_CONFLICT)  # it would wait for itself
        return self._lock_all(modes, wait_ns, runner)

    def _lock_all(self, modes: dict[str | bytes, Mode], wait_ns: int, runner: Runner) -> Locks:
        members = [{"namespace_id": self._namespace, "mode": each, "key": key_bytes(key)}
                   for key, each in modes.items()]
        names, pending = [member["key"] for member in members], Pending()
        try:
            session, call = run(self._acquire(Op.ACQUIRE_GROUP, repr(list(modes)), names, wait_ns, False, pending,
                                              members=members))
            holds = {key: Hold(wire.parse_request(wire.request(Op.ACQUIRE, **member)), *grant, session, call.lease)
                     for key, member, grant in zip(modes, members, wire.parse_grants(call.more), strict=False)}
            return Locks(self._granted(holds, runner, pending))
        except BaseException:
            pending.abandon()
            raise

    def query(self, key: str | bytes) -> LockState:
        """Who has the lock and who waits for it."""
        return run(self._query(key))

    async def query_async(self, key: str | bytes) -> LockState:
        """The same, for an event loop."""
        return await run_async(self._query(key))

    def _query(self, key):
        self._check_usable()
        name = key_bytes(key)

        def ask(session):
            return (yield Ask(session, Op.QUERY, {"timeout_s": self._patience_s, "namespace_id": self._namespace,
                                                  "key": name, "who": session.names_clients}))
        _, call = yield from self._routed(name, 0, ask)
        return lock_state(call.reply, wire.bodies(call.more))

    def held(self):
        """wire.HeldLock of every lock that this client's key holds, by whatever program: of all nodes in a
        cluster."""
        self._check_usable()
        self._nodes.session_for(None).call(Op.HELD, timeout_s=self._patience_s)  # tells whether it is one
        locks = []
        for session in self._nodes.owner_sessions():
            start = None
            while start != 0:
                call = session.call(Op.HELD, timeout_s=self._patience_s, start=start or 0)
                if call.reply.status != Status.OK:
                    raise Refused("held", call.reply.status)
                locks += wire.parse_held(call.more)
                start = call.reply.token
        return locks

    def close(self):
        """Ends its sessions, which releases all locks. In a process that was forked nothing of the parent's is
        ended."""
        self._close(2.0)

    def _close(self, timeout_s):
        if self._closed:
            return
        self._closed = True
        self._end.detach()
        self._disconnect(timeout_s)

    def _disconnect(self, timeout_s: float) -> None:
        if self._is_forked():
            self._nodes.leave_to_parent()
            return
        self._keeper.stop()
        self._nodes.close(timeout_s)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def _is_forked(self):
        return os.getpid() != self._process

    def _check_usable(self):
        if self._closed:
            raise DriftlockError("this client is closed")
        if self._is_forked():
            raise DriftlockError(f"this client belongs to process {self._process}, which made it before it forked "
                                 "this one: make another here")

    def _acquire(self, op, what, names, wait_ns, shares, pending, **fields):
        """(session, call) of one that was granted."""
        deadline_ns = min(clocks.local_ns() + wait_ns, FOREVER_NS)

        def ask(session):
            if not session.separates_holds and pending.turn is None:
                pending.turn = yield Work(lambda: self._take_turn(what, names, shares, deadline_ns, wait_ns > 0))
            left_ns = max(deadline_ns - clocks.local_ns(), 0)
            endless = deadline_ns == FOREVER_NS
            return (yield Ask(session, op, {
                "argument": FOREVER_NS if endless else left_ns, **fields, "pending": pending, "waits": wait_ns > 0,
                "flags": wire.OWN_HOLD, "timeout_s": None if endless else left_ns / 1e9 + self._patience_s}))

        pause_s = _LATER_S
        while True:
            try:
                session, call = yield from self._routed(names[0], deadline_ns, ask)
                if call.reply.status == Status.OK and self._is_too_late(session, call, fields):
                    pending.give_back()
                    continue
                if call.reply.status != Status.NOT_READY or clocks.local_ns() >= deadline_ns:
                    break
            except NodeSilent:  # who waits does so while its node is away
                if clocks.local_ns() >= deadline_ns:
                    raise
            yield Pause(pause_s)  # old leases may still live
            pause_s = min(pause_s * _LONGER, _LATEST_S)
        if call.reply.status == Status.BUSY and wait_ns > 0:  # nothing was left of the wait when it was sent
            raise refusal(what, Status.TIMEOUT, False)
        if call.reply.status != Status.OK:
            raise refusal(what, call.reply.status, call.deadlocked)
        return session, call

    def _is_too_late(self, session: Any, call: Any, fields: dict[str, Any]) -> bool:
        """Whether the grant is that of an owner whose successor has been told that this client holds nothing more."""
        if not self._keeper.has_told_successors():
            return False
        if call.op == Op.ACQUIRE:
            grants = [(call.records, call.reply.token)]
        else:
            grants = [(wire.request(Op.ACQUIRE, **member), token) for member, (token, _) in
                      zip(fields["members"], wire.parse_grants(call.more), strict=False)]
        return any(self._keeper.is_too_late(Hold(wire.parse_request(records), token, 0, session, call.lease))
                   for records, token in grants)

    def _take_turn(self, what, names, shares, deadline_ns, waits):
        turns, taken = self._turns, []  # a hold must not keep its client

        def leave():
            while taken:
                turns.leave(taken.pop(), shares)

        for name in sorted(names):
            if not turns.enter(name, shares, deadline_ns):
                leave()
                status = Status.TIMEOUT if waits else Status.BUSY
                raise REFUSALS[status](what, status)
            taken.append(name)
        return leave

    def _granted(self, holds, runner, pending):
        """A Lock for each hold, by key."""
        if pending.turn is not None:
            next(iter(holds.values())).leave_turn = pending.turn
        grants = {key: Grant(None, name_bytes(key), Mode(hold.mode)) for key, hold in holds.items()}
        for key, hold in holds.items():
            self._keeper.add(hold, grants[key], pending)
        pending.hand_over()
        return [self._new_lock(grant, key, runner) for key, grant in grants.items()]

    def _routed(self, name, until_ns, ask):
        """(session, call) of what ask(session) yields, from the node that serves the lock."""
        slot, give_up_ns, pause_s = slot_of(self._namespace, name), None, _LATER_S
        while True:
            asked_ns = clocks.local_ns()
            session = self._nodes.ready_session(slot)
            if session is None:
                session = yield Work(lambda: self._nodes.session_for(slot))
            call = yield from ask(session)
            reply = call.reply
            if reply.status not in _ELSEWHERE:
                return session, call
            if reply.op == Op.ACQUIRE_GROUP and reply.holders:
                yield Work(lambda asked=session, gone=call: asked.cancel(gone))  # granted before some of it moved
            if reply.op == Op.ACQUIRE_GROUP and call.records:
                yield Work(lambda group=wire.parse_group(call.records): self._nodes.check_one_owner(group))
            now_ns = clocks.local_ns()
            if give_up_ns is None or now_ns - asked_ns > _WAITED_NS:
                give_up_ns = max(now_ns + int(self._patience_s * 1e9), until_ns)
            if now_ns > give_up_ns:
                raise Refused(repr(name), reply.status)
            if reply.status == Status.WRONG_OWNER and reply.token:
                if self._nodes.learn_owner(slot, reply.token):
                    continue
                yield Work(self._nodes.refresh_map)
            yield Pause(pause_s)
            pause_s = min(pause_s * _LONGER, _LATEST_S)

    def _ask_holder(self, key, hold, op, timeout_s, **fields):
        """The answer about a lock that is held, from whoever it is held by when it comes to that."""
        while True:
            call = yield Ask(hold.place[0], op, {"argument": hold.token, "timeout_s": timeout_s, **hold.name, **fields})
            status = call.reply.status
            # If its slot has been away and is back, the node knows the hold only after a reclaim.
            if status not in _ELSEWHERE and (status != Status.NOT_HELD or self._keeper.is_settled(hold)):
                return call.reply
            yield Pause(_LATER_S)
            while not (yield Work(lambda: self._keeper.settle_now(hold))):
                yield Pause(_LATER_S)
            if hold.lost:
                raise LockLost(f"{key!r} is not held any more")

    def _convert(self, key: str | bytes, share: Any, mode: Mode, wait_ns: int) -> None:
        run(self._convert_steps(key, share.hold, mode, wait_ns))

    def _convert_steps(self, key, hold, mode, wait_ns):
        timeout_s = None if wait_ns == FOREVER_NS else wait_ns / 1e9 + self._patience_s
        pending = Pending()
        yield from _enter(key, hold)
        try:
            hold.lowered = mode == Mode.SHARED
            reply = yield from self._ask_holder(key, hold, Op.CONVERT, timeout_s, mode=mode, pending=pending,
                                                predicted_release_ns=wait_ns)
            if reply.status == Status.OK:
                hold.mode = mode
                self._keeper.rename(hold, reply.token, reply.ticket)
            hold.lowered = False
            if reply.status == Status.NOT_HELD or hold.lost:
                raise LockLost(f"{key!r} is not held any more")
        except BaseException:
            pending.give_back()  # an upgrade has a token of its own
            raise
        finally:
            hold.guard.release()
        if reply.status != Status.OK:
            raise REFUSALS.get(reply.status, Refused)(repr(key), reply.status)

    def _release(self, lock: Lock, share: Any) -> Residuals:
        return run(self._release_steps(lock, share))

    async def _release_async(self, lock: Lock, share: Any) -> Residuals:
        return await run_async(self._release_steps(lock, share))

    def _release_steps(self, lock, share):
        hold = share.hold
        if not self._keeper.leave(share):
            return Residuals(0, 0)
        yield from _enter(lock.key, hold)
        try:
            again = wire.GRANT_AGAIN if self._early_grants and hold.mode == Mode.EXCLUSIVE else 0
            reply = yield from self._ask_holder(lock.key, hold, Op.RELEASE, self._patience_s,
                                                flags=again | wire.HELD_NO_MORE, predicted_release_ns=clocks.tai_ns())
            self._keeper.remove(hold)
        finally:
            hold.guard.release()
        if reply.status != Status.OK:
            raise LockLost(f"{lock.key!r}: {reply.status.name.lower().replace('_', ' ')}")
        self._learn_hold(hold.name["key"], clocks.local_ns() - lock._since_ns)
        return Residuals(reply.clock_residual_ns, reply.behaviour_residual_ns)

    def _predict(self, name, hold_ns):
        expected_ns = self._holds_ns.get(name, 0) if hold_ns is None else hold_ns
        return min(clocks.tai_ns() + expected_ns, FOREVER_NS) if expected_ns > 0 else 0

    def _learn_hold(self, name, held_ns):
        if len(self._holds_ns) >= _HOLDS_KNOWN:
            self._holds_ns.pop(next(iter(self._holds_ns)), None)
        mean_ns = self._holds_ns.get(name, held_ns)
        self._holds_ns[name] = int(mean_ns + _LEARN * (held_ns - mean_ns))


def _implementation() -> type[Client]:
    if green.is_patched():  # a call into the library would stop all greenlets
        return Client
    try:
        from . import binding, native
    except ImportError:  # a Python without ctypes
        return Client
    return native.NativeClient if binding.load() else Client


def _enter(key, hold):
    """Takes a hold's guard without holding up an event loop. After an interrupt it may stay taken: the hold is given
    up then."""
    while not hold.guard.acquire(blocking=False):
        if hold.lost:
            raise LockLost(f"{key!r} is not held any more")
        yield Pause(_GUARD_S)
