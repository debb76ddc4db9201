"""Client: the API. A backend speaks the protocol for it."""

import asyncio
import atexit
import functools
import math
import os
import threading
import time
import weakref
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from typing import Any, Self

from . import clocks, custody, election, kept, least_hold, protocol, split_group, system, wire
from .arguments import (LockRequest, duration_ns, item_names, key_bytes, lock_mode, lock_request, name_bytes, number,
                        text_name)
from .asker import Runner, current_runner
from .asynchronous import AsyncRequest
from .backend import Backend, Options
from .busy import HolderNames
from .description import describe_program
from .errors import Busy, DriftlockError, NodeSilent, Refused, WrongArgument
from .grants import Grant
from .keys import ClientKey, load_key
from .locked import Locked
from .locks import Lock, Locks, Residuals  # noqa: F401
from .pure import PureBackend
from .settings import host_settings
from .state import LockInUse, LockState
from .wire import Mode, Op, Status
from .work import patience_after

_AT_EXIT_S = 0.5
_FAREWELL_S = 2.0
_CLOSE_POLL_S = 0.002
_PAUSE_S = 0.25
_PASSING = Status.NOT_READY, Status.CLOCK_LOST, Status.FULL, Status.QUOTA  # refusals of a session
_LOCK_DELAY_MS_MAX = 60_000

_open_clients = weakref.WeakSet()


@atexit.register
def _close_all():
    for client in list(_open_clients):
        client._close(custody.is_idle_at_exit, _AT_EXIT_S, _AT_EXIT_S)


class Client:
    """`servers`: "address:port" of a node, or of some of a cluster, with commas between. The environment
    (DRIFTLOCK_SERVER, DRIFTLOCK_KEY_FILE, ...) and /etc/driftlock/client.toml fill in. The key comes from a key file,
    where `name` or `client_id` picks the entry, or as `client_id` and 32 bytes of `key`. `term`: seconds of lease
    wanted, 0 for the node's default. `patience`: seconds without any answer before NodeSilent. `lock_delay`: seconds,
    60 at most, for which locks stay taken after the lease of a program that has died. `description`: for people who
    ask who has a lock, beside this host, process and program; see description.py for how to tell less. `encrypt`: as
    in a key file. `early_grants`: a lock that it takes again and again stays with it, so that lock() needs no round
    trip; if the program dies, others wait for its lease as if it had held the lock. `lazy`: the first call connects,
    so the client can be made while the service is down, or before a fork. `resume_within`: seconds, 3600 at most, for
    which locks are suspended instead of lost if their lease runs out; see Lock.await_resume(). `pure_python`: on
    Linux, work without libdriftlock, although a long native call then costs the program its locks.

    Any thread may use it; a lock excludes other threads and asyncio tasks as it excludes other machines. It
    belongs to the process that connected it, and can be pickled until then. `native` tells whether it works through
    libdriftlock."""

    native = False

    def __init__(self, servers: str | None = None, *, key_file: str | os.PathLike[str] | None = None,
                 name: str | None = None, client_id: int | None = None, key: bytes | None = None,
                 namespace: int | None = None, term: float = 0.0, patience: float = 5.0, lock_delay: float = 0.0,
                 description: str = "", encrypt: bool = False, early_grants: bool = False,
                 lazy: bool = False, resume_within: float = 0.0, pure_python: bool = False) -> None:
        if not isinstance(servers, str | None) or servers == "":
            raise WrongArgument(f"servers is text, with commas between several, not {servers!r}")
        host = host_settings(servers, namespace, key_file is not None or key is not None)
        if key_file is not None or key is None:
            own = load_key(key_file or host.key_file, name, client_id or (None if name else host.client_id))
        elif not (client_id := client_id or host.client_id) or len(key) != 32:
            raise DriftlockError("a client needs a key_file, or a client_id and a key of 32 bytes")
        else:
            own = ClientKey(client_id, key)
        namespace = number(host.namespace, 0xFFFF, "a namespace")
        patience_ns = duration_ns(patience, "patience")
        delay_ms = duration_ns(lock_delay, "lock_delay") // 1_000_000
        if delay_ms > _LOCK_DELAY_MS_MAX:
            raise DriftlockError(f"lock_delay is 60 s at most, not {lock_delay!r}")
        resume_ns = duration_ns(resume_within, "resume_within")
        if resume_ns > protocol.RESUME_S_MAX * 10**9:
            raise DriftlockError(f"resume_within is {protocol.RESUME_S_MAX} s at most, not {resume_within!r}")
        options = Options(
            host.servers, own._replace(encrypt=own.encrypt or encrypt), namespace, duration_ns(term, "term"),
            patience_ns, delay_ms, bool(early_grants) and not resume_ns, b"", resume_ns)
        self._set_up(options, functools.partial(describe_program, description, host.telling), pure_python)
        if not lazy:
            self._open()

    def _set_up(self, options: Options, describe: Callable[[], bytes], pure_python: bool) -> None:
        self._options, self._describe, self._pure_python = options, describe, pure_python
        self._backend_type = _backend_type(pure_python)
        self._process = 0  # the one that has connected
        self._closed = False
        self._connecting = threading.RLock()
        self._custody = custody.Custody()
        self._holder_names = HolderNames()
        self._longest_grace_ns = 0  # of its leaders
        describe()  # refuses one that is too long

    def __getstate__(self) -> tuple[Any, ...]:
        """A key that has a file stays in that file."""
        if self._process or self._closed:
            raise WrongArgument("only a client that has not connected can be passed to another process: "
                                "make one with Client(lazy=True)")
        key = self._options.key
        has_file = key.path is not None and os.path.isfile(key.path)
        return self._options._replace(key=key._replace(key=b"") if has_file else key), self._describe, self._pure_python

    def __setstate__(self, state: tuple[Any, ...]) -> None:
        options, describe, pure_python = state
        if not (key := options.key).key:
            options = options._replace(key=key._replace(key=load_key(key.path, None, key.client_id).key))
        self._set_up(options, describe, pure_python)

    def _open(self, limit_ns: int = 0) -> None:
        limit_ns = limit_ns or self._options.patience_ns
        if not self._connecting.acquire(timeout=min(limit_ns / 1e9, threading.TIMEOUT_MAX)):
            raise NodeSilent(f"no answer from {self._options.servers}")
        try:
            if self._process or self._closed:
                return
            self._backend = self._backend_type(self._options._replace(description=self._describe()), limit_ns)
            self.native = not isinstance(self._backend, PureBackend)
            self._end = weakref.finalize(self, self._backend.end)
            self._end.atexit = False
            _open_clients.add(self)
            self._process = os.getpid()
        finally:
            self._connecting.release()
        if self._closed:  # by another thread, meanwhile
            self._end()

    def _try_to_open(self, wait: float | None) -> float | None:
        """One attempt of a lazy client's first call. Returns what is left of `wait`; raises if that is nothing."""
        wait_ns, patience_ns = duration_ns(wait, "wait"), self._options.patience_ns
        end = clocks.local_s() + wait_ns / 1e9
        try:
            self._open(min(wait_ns + patience_after(wait_ns, patience_ns), patience_ns))
        except (NodeSilent, Refused) as error:
            if clocks.local_s() + _PAUSE_S >= end or isinstance(error, Refused) and error.status not in _PASSING:
                raise
            time.sleep(_PAUSE_S)
        return None if wait in (None, math.inf) else max(end - clocks.local_s(), 0)

    def _open_within(self, wait: float | None) -> float | None:
        while not self._process and not self._closed:
            wait = self._try_to_open(wait)
        self._check_usable()
        return wait

    async def _open_within_async(self, wait: float | None) -> float | None:
        while not self._process and not self._closed:
            wait = await asyncio.to_thread(self._try_to_open, wait)
        self._check_usable()
        return wait

    def lock(self, key: str | bytes, *, wait: float | None = 0.0, mode: Mode | str = Mode.EXCLUSIVE, permits: int = 0,
             permits_max: int = 0, hold: float | None = None, reentrant: bool = True, hold_max: float | None = None,
             stands_by: bool = False, hold_min: float | None = None, resize: bool = False, priority: int = 0,
             ask_to_yield: bool = False, any_of: Iterable[str] | None = None) -> Lock:
        """A Lock. `wait`: seconds, 0 tries, None or float("inf") waits for as long as it takes. `hold`: seconds for
        which it will be held, as far as known; else as learnt from earlier holds of this key. The thread, task or
        request that has it may take it again, unless it is not `reentrant`: then it waits for itself, too. After
        `hold_max` seconds without Lock.extend() it is lost, and released. If it `stands_by`, as a candidate in an
        election does, its long wait raises no alert. It stays taken for `hold_min` seconds after its grant, as by
        Lock.keep(). With `resize`, a semaphore that is in use with another size gets `permits_max`. A higher
        `priority`, up to 100, is served first; with `ask_to_yield`, lower holders are asked to step down. With
        `any_of`, the key names a pool, and the lock is whichever of these items is free: see Lock.item."""
        lock = self._lock(key, wait, reentrant, hold_min, mode=mode, permits=permits, permits_max=permits_max,
                          hold=hold, hold_max=hold_max, stands_by=stands_by, resize=resize, priority=priority,
                          ask_to_yield=ask_to_yield, any_of=item_names(any_of))
        lock._mark[None] = lock._reference  # no call follows, so no signal handler runs before a `with` takes it
        return lock

    def _lock(self, key: str | bytes, wait: float | None, reentrant: bool = True, hold_min: float | None = None,
              **terms: Any) -> Lock:
        wait = self._open_within(wait)
        if hold_min is None:
            return self._take(lock_request(key, wait, **terms), reentrant)
        kept.kept_ns(hold_min, "hold_min")
        deadline = least_hold.deadline_of(wait)
        while True:
            lock = self._take(lock_request(key, wait, **terms), reentrant)
            with least_hold.storing(lock, deadline):
                while True:
                    with least_hold.attempt(deadline):
                        lock.keep(hold_min)
                        return lock
                    time.sleep(least_hold.PAUSE_S)
            wait = self._open_within(least_hold.rest_of(deadline))

    def _take(self, request: LockRequest, reentrant: bool) -> Lock:
        runner, grants = current_runner() if reentrant and not request.items else None, self._custody.grants
        if runner is not None and request.mode != Mode.SEMAPHORE and (own := grants.own(request.name, runner)):
            if request.mode == Mode.EXCLUSIVE and own.mode == Mode.SHARED:
                raise Refused(repr(request.key), Status.MODE_CONFLICT)  # an upgrade is Lock.convert()
            again = Lock(self, own, request.key)
            if own.hold.may_resume():
                again.check()
            if grants.join(own, again._record):
                if request.hold_max_ns:
                    own.hold.limit(request.hold_max_ns)
                return again
            del own, again  # the wait must not keep that grant alive
        try:
            return self._backend.lock(request, functools.partial(self._new_lock, runner))
        except Busy as busy:
            self._holder_names.add(busy, request.key, self._backend)
            raise

    def lock_async(self, key: str | bytes, *, wait: float | None = 0.0, mode: Mode | str = Mode.EXCLUSIVE,
                   permits: int = 0, permits_max: int = 0, hold: float | None = None, hold_max: float | None = None,
                   stands_by: bool = False, hold_min: float | None = None, resize: bool = False, priority: int = 0,
                   ask_to_yield: bool = False, any_of: Iterable[str] | None = None) -> AsyncRequest:
        """The same for an event loop: `async with client.lock_async(key) as lock:`, or `await` it. It is not
        reentrant. Who waits and is cancelled has nothing."""
        return AsyncRequest(functools.partial(
            self._lock_async, key, wait, hold_min, mode=mode, permits=permits, permits_max=permits_max, hold=hold,
            hold_max=hold_max, stands_by=stands_by, resize=resize, priority=priority, ask_to_yield=ask_to_yield,
            any_of=item_names(any_of)))

    async def _lock_async(self, key: str | bytes, wait: float | None, hold_min: float | None = None,
                          **terms: Any) -> Lock:
        wait = await self._open_within_async(wait)
        if hold_min is None:
            return await self._take_async(lock_request(key, wait, **terms))
        kept.kept_ns(hold_min, "hold_min")
        deadline = least_hold.deadline_of(wait)
        while True:
            lock = await self._take_async(lock_request(key, wait, **terms))
            with least_hold.storing(lock, deadline):
                while True:
                    with least_hold.attempt(deadline):
                        await lock.keep_async(hold_min)
                        return lock
                    await asyncio.sleep(least_hold.PAUSE_S)
            wait = await self._open_within_async(least_hold.rest_of(deadline))

    async def _take_async(self, request: LockRequest) -> Lock:
        try:
            return await self._backend.lock_async(request, functools.partial(self._new_lock, None))
        except Busy as busy:
            await self._holder_names.add_async(busy, request.key, self._backend)
            raise

    def locked(self, key: str, *, wait: float = math.inf, **options: Any) -> Locked:
        """`with client.locked("job"):` waits for the lock; `@client.locked("job")` makes a function run under it, and
        the coroutine, generator, context manager or future that it returns."""
        return Locked(self, text_name(key), {**options, "wait": wait, "any_of": item_names(options.get("any_of"))})

    def lead(self, key: str, *, value: str | bytes = "", grace: float = 1.0, hold_max: float | None = None,
             priority: int = 0, ask_to_yield: bool = False, any_of: Iterable[str] | None = None) -> Iterator[Lock]:
        """Leader election: `for lead in client.lead("leader"):` runs its body each time this client leads. The body is
        to end when lead.still_held() is false. The loop ends where the body has ended by itself. While this client
        leads, the lock has `value`, such as its address. The body has `grace` seconds to end. The other
        arguments are those of lock()."""
        return election.Candidate(self, text_name(key), value, grace, hold_max=hold_max, priority=priority,
                                  ask_to_yield=ask_to_yield, any_of=item_names(any_of)).lead()

    def lead_async(self, key: str, *, value: str | bytes = "", grace: float = 1.0, hold_max: float | None = None,
                   priority: int = 0, ask_to_yield: bool = False,
                   any_of: Iterable[str] | None = None) -> AsyncIterator[Lock]:
        """The same for an event loop: `async for lead in client.lead_async("leader"):`."""
        return election.Candidate(self, text_name(key), value, grace, hold_max=hold_max, priority=priority,
                                  ask_to_yield=ask_to_yield, any_of=item_names(any_of)).lead_async()

    def watch(self, key: str) -> Iterator[LockState]:
        """Who has a lock and with which value, at once and whenever that changes, without standing for it. `status` is
        not OK while no node can say it. Every change of holder comes in order; `follows_gap` says if some may have
        been missed."""
        return election.watch(self._next_change, text_name(key))

    def _next_change(self, key: str, after: int, wait_ns: int) -> LockState:
        self._check_usable()
        state = self._backend.next_change(key, after, wait_ns)
        self._check_usable()
        return self._with_value(key, state)

    def _value_question(self, key: str | bytes, state: LockState) -> kept.TextQuestion:
        return kept.TextQuestion(Op.GET_VALUE, kept.HoldName(self._options.namespace, key_bytes(key), state.token))

    def _with_value(self, key: str | bytes, state: LockState) -> LockState:
        if not state.has_value:
            return state
        asked = self._value_question(key, state)
        return state._replace(value=kept.value_in(asked, *self._backend.ask(asked)))

    def _new_lock(self, runner: Runner | None, grant: Grant, key: str | bytes) -> Lock:
        lock = Lock(self, grant, key)
        self._custody.grants.add(grant, lock._record, runner)
        if self._closed:  # the close has not seen this lock
            lock._give_up()
            self._check_usable()
        return lock

    def lock_all(self, keys: Iterable[str | bytes], *, wait: float | None = 0.0,
                 mode: Mode | str = Mode.EXCLUSIVE) -> Locks:
        """Locks, all or none: up to 16 keys, that nobody can deadlock over. A dict gives each key its mode."""
        locks = self._lock_all(keys, wait, mode)
        locks._mark[None] = locks._reference
        return locks

    def _lock_all(self, keys: Iterable[str | bytes], wait: float | None, mode: Mode | str) -> Locks:
        wait = self._open_within(wait)
        if isinstance(keys, (str, bytes)):
            raise WrongArgument(f"a group is a list of names: for one lock, [{keys!r}]")
        modes = {key: lock_mode(each) for key, each in
                 (dict(keys) if isinstance(keys, dict) else dict.fromkeys(keys, mode)).items()}
        wait_ns = duration_ns(wait, "wait")
        if not 1 <= len(modes) <= protocol.GROUP_KEYS_MAX:
            raise DriftlockError(f"a group has 1 to {protocol.GROUP_KEYS_MAX} keys, not {len(modes)}")
        runner = current_runner()
        if any(self._custody.grants.own(name_bytes(key), runner) for key in modes):
            raise Refused(repr(list(modes)), Status.MODE_CONFLICT,
                          "the caller holds one of them, and would wait for itself")
        wrap = functools.partial(self._new_lock, runner)
        deadline = clocks.local_s() + (math.inf if wait is None or wait == math.inf else wait_ns / 1e9)
        try:
            return self._backend.lock_all(modes, wait_ns, wrap)
        except Refused as refused:
            if refused.status != Status.WRONG_OWNER:
                raise

        def take(key: str | bytes, mode: Mode, wait: float) -> Lock:
            return self._backend.lock(lock_request(key, wait, mode), wrap)
        return split_group.take_in_order(take, modes, wait_ns == 0, deadline)

    def query(self, key: str | bytes) -> LockState:
        """Who has the lock and who waits for it."""
        self._check_usable()
        return self._with_value(key, self._backend.query(key))

    def expected_wait(self, key: str | bytes) -> float:
        """The node's forecast, in seconds, of this client's wait for the lock, or of a new one. 0 if the lock is free,
        or has not had waiters before."""
        return self.query(key).wait_forecast_us / 1e6

    async def query_async(self, key: str | bytes) -> LockState:
        """The same, for an event loop."""
        await self._open_within_async(0)
        state = await self._backend.query_async(key)
        if not state.has_value:
            return state
        asked = self._value_question(key, state)
        return state._replace(value=kept.value_in(asked, *await self._backend.ask_async(asked)))

    def extend_kept(self, handle: str, seconds: float) -> None:
        """Keeps a kept lock for at least that long from now. Raises LockLost if it has ended."""
        self._store(kept.extension(handle, seconds))

    def release_kept(self, handle: str) -> None:
        """Ends a kept lock. Raises LockLost if it has ended already. If the program that took the lock still holds it,
        it goes on holding it."""
        self._check_usable()
        # If an answer is lost, the repeat finds the lock gone. So the client first asks whether it is kept.
        was_kept = self._backend.ask(kept.extension(handle, 1e-6))[0].status == Status.OK
        asked = kept.ending(handle)
        reply = self._backend.ask(asked)[0]
        if not was_kept or reply.status != Status.NOT_HELD:
            kept.stored(asked, reply)

    def _store(self, asked: kept.TextQuestion) -> None:
        self._check_usable()
        kept.stored(asked, self._backend.ask(asked)[0])

    def list_locks(self, prefix: str | bytes = "") -> list[LockInUse]:
        """The locks in this client's namespace that anybody holds or waits for, sorted by name."""
        self._check_usable()
        return self._backend.list_locks(name_bytes(prefix) if prefix not in ("", b"") else b"")

    def held(self) -> list[wire.HeldLock]:
        """wire.HeldLock of every lock that this client's key holds, by whatever program: of all nodes in a
        cluster."""
        self._check_usable()
        return self._backend.held()

    def close(self, *, abandon: bool = False) -> None:
        """Ends all waits, and makes still_held() false. A lock stays taken until its block ends, or until the other
        thread or task that uses it releases it. Other locks are released now; with `abandon`, all are.

        It waits for other threads, for `patience` or a leader's grace, and the close then follows their work. In a
        process that was forked nothing of the parent's is ended."""
        is_interrupting = system.is_in_signal_handler()  # so this thread may be in the middle of a step
        self._close(lambda record: abandon or (custody.is_idle(record) and not is_interrupting),
                    max(self._options.patience_ns, self._longest_grace_ns) / 1e9, _FAREWELL_S)

    def _close(self, may_release, work_s, farewell_s):
        self._closed = True
        if not self._process:
            return
        if self._is_forked():
            return self._end()
        if self._end.alive:
            self._backend.end_waits()
        self._custody.close(self._end, may_release)
        thread, end = custody.current_user().thread, clocks.local_s() + work_s
        if any(each.taker.thread == thread for each in list(self._custody.records)):
            return
        while self._custody.records and clocks.local_s() < end:
            time.sleep(_CLOSE_POLL_S)
        if not self._custody.records:
            self._end()
            _open_clients.discard(self)
            self._backend.join(farewell_s)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _is_forked(self):
        return os.getpid() != self._process

    def _check_usable(self):
        if not self._process:
            self._open()
        if self._closed:
            raise DriftlockError("this client is closed")
        if self._is_forked():
            raise DriftlockError(f"this client belongs to process {self._process}, which made it before it forked "
                                 "this one: make another here")


def _backend_type(pure_python: bool) -> Callable[[Options, int], Backend]:
    if pure_python or not system.IS_LINUX or os.environ.get("DRIFTLOCK_LIBRARY") == "none":
        return PureBackend
    try:
        from . import binding, native
        binding.load()
    except (ImportError, OSError, AttributeError) as error:  # no ctypes, no library, or an older one
        raise DriftlockError(
            f"libdriftlock does not load ({error}). Install libdriftlock1 or a wheel that contains it, of this "
            "package's version, or name its path in DRIFTLOCK_LIBRARY. Or choose pure Python, in which a long native "
            "call costs the program its locks: Client(pure_python=True), or DRIFTLOCK_LIBRARY=none") from None
    return native.NativeBackend
