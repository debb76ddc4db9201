"""The backend in pure Python: turns calls into operations of the core, and outcomes into results and exceptions."""

import functools
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from . import clocks, protocol, wire
from .answered import Answered
from .arguments import LockRequest, key_bytes, name_bytes
from .backend import Options, Wrap
from .core.call import local_reply
from .core.context import Settings
from .core.hold import Claim
from .core.operation import Operation
from .driver import Driver
from .errors import DriftlockError, LockLost, NodeSilent, Refused, WrongArgument, refusal
from .grants import Grant
from .kept import TextQuestion
from .locks import Lock, Locks, Residuals
from .names import key_of_name, may_begin_with
from .seal import KeyShare
from .slots import slot_of
from .state import LockInUse, LockState, lock_state, parse_listed
from .wire import Mode, Op, Reply, Status
from .work import patience_after

_LEARN = 0.25
_NEW_MAP_S = 0.05  # the time to fetch it
_HOLDS_KNOWN = 4096


def _operation_of(asked: TextQuestion) -> Operation:
    namespace, key, token = asked.hold
    claim = Claim((namespace, key), slot_of(namespace, key), Mode.EXCLUSIVE, 0, 0)
    return Operation(asked.op, (claim,), token=token, argument=asked.argument, text=asked.text)


def _name_grant(grant: Grant, request: LockRequest, acquire: Operation) -> str | bytes:
    """Returns the key of its Lock."""
    if not request.items:
        return request.key
    grant.name = acquire.holds[0].claim.name[1]
    return grant.name.decode(errors="surrogateescape")


class PureBackend:
    def __init__(self, options: Options, connect_ns: int) -> None:
        self._namespace, self._patience_ns = options.namespace, options.patience_ns
        self._holds_ns: dict[bytes, int] = {}  # the mean length of holds, by key
        if options.key.encrypt:
            KeyShare(bytes(32))  # raises here if the package `cryptography` is missing
        self._driver = Driver(options.servers, options.key, Settings(
            options.term_ns, options.lock_delay_ms, options.early_grants, options.description, drift=clocks.RATE_ERROR,
            namespace=options.namespace, resume_within_ns=options.resume_within_ns, has_grace=True))
        try:
            if not self._driver.opened.wait(connect_ns / 1e9):
                raise NodeSilent(f"{self._driver.trouble()} (waited {connect_ns / 1e9:g} s)")
            if self._driver.services.conflict:
                raise WrongArgument(self._driver.services.explain())
        except BaseException:
            self._driver.close(0)
            raise

    def end_waits(self) -> None:
        self._driver.end_waits()

    def end(self) -> None:
        self._driver.close(min(self._patience_ns / 1e9, 2))

    def prepare_work(self, grace_ns: int) -> int | None:
        return None if self._driver.await_term(grace_ns) else self._driver.core.grace_term.longest_grace_ns

    def join(self, timeout_s: float) -> None:
        self._driver.thread.join(timeout_s)

    def lock(self, request: LockRequest, wrap: Wrap) -> Lock:
        operation, grant = self._acquire(request)
        try:
            self._start(operation, shares=[grant.hold]).wait()
            self._check(operation, repr(request.key))
            return wrap(grant, _name_grant(grant, request, operation))
        except BaseException:  # an interrupt, too
            grant.hold.give_up()
            raise

    async def lock_async(self, request: LockRequest, wrap: Wrap) -> Lock:
        operation, grant = self._acquire(request)
        try:
            await self._start(operation, shares=[grant.hold]).wait_async(grant.hold.give_up)
            self._check(operation, repr(request.key))
            return wrap(grant, _name_grant(grant, request, operation))
        except BaseException:
            grant.hold.give_up()
            raise

    def lock_all(self, modes: dict[str | bytes, Mode], wait_ns: int, wrap: Wrap) -> Locks:
        claims = tuple(self._claim(key_bytes(key), mode) for key, mode in modes.items())
        operation = Operation(Op.ACQUIRE_GROUP, claims, wait_ns=wait_ns)
        grants = [self._grant(name_bytes(key), operation, index) for index, key in enumerate(modes)]
        try:
            self._start(operation, shares=[grant.hold for grant in grants]).wait()
            self._check(operation, repr(list(modes)))
            return Locks(list(map(wrap, grants, modes)))
        except BaseException:
            for grant in grants:
                grant.hold.give_up()
            raise

    def convert(self, key: str | bytes, share: Any, mode: Mode, wait_ns: int) -> None:
        hold = share.acquire.holds[share.index]
        operation = Operation(Op.CONVERT, (hold.claim._replace(mode=mode),), hold, wait_ns)
        self._start(operation).wait()
        if self._reply(operation).status == Status.NOT_HELD:
            raise LockLost(f"{key!r} is not held any more")
        self._check(operation, repr(key))

    def release(self, key: str | bytes, share: Any, held_ns: int) -> Residuals:
        operation, done = self._start_release(share, held_ns)
        done.wait()
        return self._residuals(operation, key)

    async def release_async(self, key: str | bytes, share: Any, held_ns: int) -> Residuals:
        operation, done = self._start_release(share, held_ns)
        await done.wait_async()
        return self._residuals(operation, key)

    def query(self, key: str | bytes) -> LockState:
        operation = Operation(Op.QUERY, (self._claim(key_bytes(key)),))
        self._start(operation).wait()
        return self._state(operation, key)

    def next_change(self, key: str, after: int, wait_ns: int) -> LockState:
        operation = Operation(Op.QUERY, (self._claim(key_bytes(key)),), wait_ns=wait_ns, argument=after)
        self._start(operation).wait()
        return self._state(operation, key)

    async def query_async(self, key: str | bytes) -> LockState:
        operation = Operation(Op.QUERY, (self._claim(key_bytes(key)),))
        await self._start(operation).wait_async()
        return self._state(operation, key)

    def ask(self, asked: TextQuestion) -> tuple[Reply, bytes]:
        operation = _operation_of(asked)
        self._start(operation).wait()
        return self._reply(operation), wire.bodies(operation.more)

    async def ask_async(self, asked: TextQuestion) -> tuple[Reply, bytes]:
        operation = _operation_of(asked)
        await self._start(operation).wait_async()
        return self._reply(operation), wire.bodies(operation.more)

    def held(self) -> list[wire.HeldLock]:
        return [lock for page in self._pages(Op.HELD) for lock in wire.parse_held(page)]

    def list_locks(self, prefix: bytes) -> list[LockInUse]:
        claim = Claim((self._namespace, prefix[:wire.KEY_BYTES_MAX]), 0, Mode.EXCLUSIVE, 0, 0)
        # A lock that moves meanwhile may come from two owners.
        by_name = {lock.name.encode(errors="surrogateescape"): lock
                   for page in self._pages(Op.LIST, claim) for lock in parse_listed(wire.bodies(page))}
        return [by_name[name] for name in sorted(by_name) if may_begin_with(name, prefix)]

    def _pages(self, op: Op, *claims: Claim) -> list[bytes]:
        """The More records of each page, of each owner. If an owner is silent, its slots may get another. Then all are
        asked again."""
        left_ns, patience_ns = self._patience_ns, 1_000_000_000
        while patience_ns < left_ns:
            try:
                return list(self._ask_owners(op, claims, patience_ns))
            except NodeSilent:
                pass
            except Refused as refused:
                if refused.status != Status.MOVING:
                    raise
                time.sleep(_NEW_MAP_S)
            left_ns, patience_ns = left_ns - patience_ns, 2 * patience_ns
        return list(self._ask_owners(op, claims, left_ns))

    def _ask_owners(self, op: Op, claims: tuple[Claim, ...], patience_ns: int) -> Iterator[bytes]:
        """If owners answer by different maps, a slot may have moved to one that was asked before."""
        slot_map = self._driver.core.router.map
        for node in slot_map.serving:
            start = None
            while start != 0:
                operation = Operation(op, claims, argument=start or 0, node=node)
                self._start(operation, patience_ns=patience_ns).wait()
                reply = self._check(operation, op.name.lower())
                if slot_map.version not in (0, reply.map_version):
                    raise Refused(op.name.lower(), Status.MOVING)
                start = protocol.HeldReply.unpack(reply.pack()).next_page
                yield operation.more

    def _claim(self, key: bytes, mode: Mode = Mode.EXCLUSIVE, permits: int = 0, permits_max: int = 0) -> Claim:
        return Claim((self._namespace, key), slot_of(self._namespace, key), mode, permits, permits_max)

    def _grant(self, name: bytes, acquire: Operation, index: int, hold_max_ns: int = 0) -> Grant:
        grant = Grant(None, name, acquire.claims[index].mode)
        grant.hold = self._driver.share(grant, acquire, index, hold_max_ns)
        return grant

    def _acquire(self, request: LockRequest) -> tuple[Operation, Grant]:
        key = key_of_name(request.name)
        operation = Operation(Op.ACQUIRE, (self._claim(key, request.mode, request.permits, request.permits_max),),
                              wait_ns=request.wait_ns, full_name=b"" if key == request.name else request.name,
                              hold_ns=self._holds_ns.get(key, 0) if request.hold_ns is None else request.hold_ns,
                              stands_by=request.stands_by, resizes=request.resizes, priority=request.priority,
                              asks_to_yield=request.asks_to_yield, items=request.items)
        return operation, self._grant(request.name, operation, 0, request.hold_max_ns)

    def _start(self, operation: Operation, submit: Callable[[Operation], None] | None = None,
               shares: Sequence[Any] = (), patience_ns: int = 0) -> Answered:
        done, driver = Answered(), self._driver
        if shares:
            patience_ns = patience_after(operation.wait_ns, self._patience_ns)

        def on_done(ended: Operation) -> None:
            # A short wait ends before the nodes count as silent.
            if (ended.reply is None and shares and ended.wait_ns + patience_ns < self._patience_ns and
                    any(link.session for link in driver.core.router.links.values())):
                ended.reply = local_reply(Status.TIMEOUT)
            for share in shares if ended.holds else ():
                driver.start_limit(share)
            done.set()

        operation.patience_ns, operation.on_done = patience_ns or self._patience_ns, on_done
        self._driver.post(functools.partial(submit or self._driver.core.submit, operation))
        if self._driver.has_ended:
            raise DriftlockError("this client is closed")
        return done

    def _start_release(self, share: Any, held_ns: int) -> tuple[Operation, Answered]:
        hold = share.acquire.holds[share.index]
        if len(self._holds_ns) >= _HOLDS_KNOWN:
            self._holds_ns.clear()
        mean_ns = self._holds_ns.get(hold.claim.name[1], held_ns)
        self._holds_ns[hold.claim.name[1]] = int(mean_ns + _LEARN * (held_ns - mean_ns))
        operation = Operation(Op.RELEASE, hold=hold)
        return operation, self._start(operation, functools.partial(self._driver.release, share))

    def _reply(self, operation: Operation) -> Reply:
        if operation.reply is None:
            raise NodeSilent(self._driver.trouble())
        if operation.reply.status == Status.SESSION_ENDED:
            raise DriftlockError(self._driver.why_shut())
        return operation.reply

    def _check(self, operation: Operation, what: str) -> Reply:
        reply = self._reply(operation)
        if reply.status != Status.OK:
            raise refusal(what, reply.status, operation.is_deadlocked,
                          protocol.ConflictReply.unpack(reply.pack()).lock_size)
        return reply

    def _residuals(self, operation: Operation, key: str | bytes) -> Residuals:
        reply = self._reply(operation)
        if reply.status != Status.OK:
            raise LockLost(f"{key!r}: {reply.status.name.lower().replace('_', ' ')}")
        return Residuals(reply.clock_residual_ns, reply.behaviour_residual_ns)

    def _state(self, operation: Operation, key: str | bytes) -> LockState:
        reply = self._reply(operation)
        if reply.status in (Status.WRONG_OWNER, Status.MOVING):
            raise Refused(repr(key), reply.status)
        return lock_state(reply, wire.bodies(operation.more))
