"""Lock and Locks: what a program holds."""

import asyncio
import contextlib
import functools
import logging
import os
import time
import weakref
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from . import clocks, kept, pools
from .arguments import duration_ns, key_bytes, lock_mode
from .custody import Enter, Mark, Record, current_user
from .errors import DriftlockError, LockLost, Refused
from .grants import Grant
from .wire import Mode, Op

# A program that has not configured logging prints nothing about its locks.
_LOG = logging.getLogger("driftlock.locks")
_LOG.addHandler(logging.NullHandler())
_RESUME_POLL_S = 0.002


class Residuals(NamedTuple):
    """What the node said of a release: this clock less the node's, and held longer (+) or shorter
    (-) than predicted."""
    clock_ns: int
    behaviour_ns: int


class Lock:
    """A lock held; a context manager that releases it. `token` rises with every grant: pass it to the
    resource, which refuses a lower one than it has seen. One that is forgotten stays held until its client is
    closed."""

    yields = False  # of a leader: a request to step down makes still_held() false
    _is_suspended = False  # a leader stays so until await_resume(), or its election would take it to be done
    _was_told = False  # by the last check; a release then does not wait for a silent node

    def __init__(self, client: Any, grant: Grant, key: str | bytes) -> None:
        self._client, self.key = client, key
        self._grant: Grant | None = grant  # None once it is released, like the record
        self._since_ns = clocks.local_ns()
        self._last_token = 0
        self._over = False
        self._mark: Mark = {}
        self._reference = weakref.ref(self)
        self._take_mark = functools.partial(self._mark.pop, None, self._reference)
        self._record: Record | None = client._custody.record(client, self, grant, self._mark)

    @property
    def token(self) -> int:
        self._note_user()
        grant = self._grant
        return self._last_token if grant is None else grant.hold.token

    @property
    def item(self) -> str:
        """Empty unless the lock is an item of a pool."""
        return pools.split_key(key_bytes(self.key))[1].decode(errors="replace")

    def _left_ns(self) -> int:
        grant = self._grant
        if self._over or grant is None or grant.process != os.getpid() or self._client._closed:
            self._over = True
            return 0
        left_ns = grant.hold.left_ns()
        self._was_told = left_ns == 0
        if left_ns == 0:
            self._is_suspended = self.yields
            if not grant.hold.may_resume():
                self._over = grant.was_told = True
                _LOG.warning("the lock %r with token %d is lost", self.key, grant.hold.token)
        if self.yields and self.should_step_down():
            self._over = True
        return 0 if self._over or self._is_suspended else left_ns

    def _begin_work(self, grace_ns: int) -> bool:
        self.yields = True
        return self._grant is not None and self._grant.hold.begin_work(grace_ns) and self.still_held()

    def still_held(self) -> bool:
        """Whether a step may begin: the lock is sure to be held for a grace. Once false, it is true again only if the
        lock is resumed."""
        self._note_user()
        return self._left_ns() > 0

    def _note_user(self) -> None:
        if (record := self._record) is not None and (user := current_user()) != record.taker:
            record.checker = user

    def await_resume(self) -> bool:
        """Waits while the lock is suspended. True if it is held, with the same token; false if it is lost."""
        while self._stays_suspended():
            time.sleep(_RESUME_POLL_S)
        return not self._over

    async def await_resume_async(self) -> bool:
        while self._stays_suspended():
            await asyncio.sleep(_RESUME_POLL_S)
        return not self._over

    def _stays_suspended(self) -> bool:
        self._is_suspended = False
        return not self.still_held() and not self._over

    def remaining(self) -> float:
        """Seconds for which still_held() is sure to be true without another renewal."""
        return self._left_ns() / 1e9

    def check(self) -> None:
        """Raises LockLost unless the lock is certainly held."""
        if not self.still_held():
            raise self._lost()

    def extend(self) -> None:
        """Starts the longest hold anew, without a request. Raises LockLost if it is too late."""
        self._usable_grant().hold.extend()
        self.check()

    def should_step_down(self) -> bool:
        """Whether a waiter of a higher priority asks for the lock, or a node expects this program to fail soon and
        another waits. Then finish, and release the lock."""
        grant = self._grant
        return grant is not None and grant.hold.should_step_down()

    def keep(self, seconds: float) -> str:
        """Keeps the lock taken for at least that long from now, up to 30 days, although it is released, this program
        dies, or all nodes restart. Returns once that is stored, with a handle for Client.extend_kept() and
        release_kept() in any program."""
        asked = kept.TextQuestion(Op.KEEP_FOR, self._hold_name(), kept.kept_ns(seconds, "the time"))
        return kept.handle_of(asked.hold, kept.stored(asked, self._client._backend.ask(asked)[0]))

    async def keep_async(self, seconds: float) -> str:
        asked = kept.TextQuestion(Op.KEEP_FOR, self._hold_name(), kept.kept_ns(seconds, "the time"))
        return kept.handle_of(asked.hold, kept.stored(asked, (await self._client._backend.ask_async(asked))[0]))

    def set_value(self, value: str | bytes) -> None:
        """Sets what query() and watch() tell as the lock's value, for as long as this hold lasts: a leader's address,
        for example. It has up to 1,024 bytes."""
        asked = kept.setting(self._hold_name(), value)
        kept.stored(asked, self._client._backend.ask(asked)[0])

    async def set_value_async(self, value: str | bytes) -> None:
        asked = kept.setting(self._hold_name(), value)
        kept.stored(asked, (await self._client._backend.ask_async(asked))[0])

    def _hold_name(self) -> kept.HoldName:
        return kept.HoldName(self._client._options.namespace, key_bytes(self.key), self._usable_grant().hold.token)

    def _lost(self) -> LockLost:
        return LockLost(f"{self.key!r} is {'not held any more' if self._over else 'suspended'}")

    def convert(self, mode: Mode | str, *, wait: float | None = 0.0) -> None:
        """Makes it shared, or exclusive again: then `token` is a new one, and others may have written
        meanwhile only if they had the lock. After Refused it is held as before. After any other exception its mode
        is not known, so it is released."""
        mode, wait_ns = lock_mode(mode), duration_ns(wait, "wait")
        grant = self._usable_grant()
        try:
            if mode == Mode.SHARED and grant.mode == Mode.EXCLUSIVE:
                grant.mode = mode  # the node lets readers in before its answer is here
            self._client._backend.convert(self.key, grant.hold, mode, wait_ns)
            grant.mode = mode
        except Refused:
            raise
        except BaseException:
            grant.hold.give_up()
            raise
        self.check()

    def release(self) -> Residuals:
        """Releases the lock, from any thread, and returns Residuals. Raises LockLost if it was no longer held."""
        try:
            if (grant := self._leave()) is None:
                return Residuals(0, 0)
            return self._client._backend.release(self.key, grant.hold, clocks.local_ns() - self._since_ns)
        finally:
            self._give_up()

    async def release_async(self) -> Residuals:
        """The same, for an event loop."""
        try:
            if (grant := self._leave()) is None:
                return Residuals(0, 0)
            return await self._client._backend.release_async(self.key, grant.hold, clocks.local_ns() - self._since_ns)
        finally:
            self._give_up()

    def _usable_grant(self) -> Grant:
        self._client._check_usable()
        grant = self._grant
        if grant is None or not self.still_held():
            raise self._lost()
        return grant

    def _leave(self) -> Grant | None:
        """The grant, if its release must be sent to the node."""
        if self._client._is_forked():
            self._client._check_usable()
        self._mark.clear()
        grant = self._grant
        was_lost = (self._over or (self._was_told and not self._left_ns())) and not self._client._closed
        if grant is None or was_lost or not grant.hold.is_granted():
            self._left_ns()  # logs the loss
            raise self._lost()
        self._over = True
        return grant if self._client._custody.grants.leave(grant, self._record) else None

    def _give_up(self) -> None:
        """Ends this Lock, without waiting for the node."""
        record = self._record
        if record is None or self._client._is_forked():  # after a fork, the lock belongs to the parent
            return
        self._mark.clear()
        self._last_token, self._grant, self._over = record.grant.hold.token, None, True
        self._client._custody.give_up(record)
        self._record = None

    def _again(self, is_handed_over: bool) -> "Lock":
        """A further Lock of this hold, for later work. Work that is handed over runs in another thread or task."""
        if (grant := self._grant) is None:
            raise self._lost()
        again = Lock(self._client, grant, self.key)
        assert again._record
        again._record.is_handed_over = is_handed_over
        self._client._custody.grants.join(grant, again._record)
        return again

    async def leave_async(self, kind: Any) -> None:
        """The end of an `async with`, by an exception of that type or None."""
        try:
            if not self._over and not self._client._is_forked():
                await self.release_async()
        except DriftlockError:
            if kind is None:
                raise
        finally:
            self._give_up()

    if TYPE_CHECKING:
        def __enter__(self) -> Self: ...
    else:
        __enter__ = Enter()

    def _note_block(self) -> None:
        if self._record is not None:
            self._record.has_block = True

    def __exit__(self, kind: Any, value: Any, traceback: Any) -> None:
        try:
            if not self._over and not self._client._is_forked():
                self.release()
        except DriftlockError:
            if kind is None:
                raise
        finally:
            self._give_up()


class Locks(contextlib.ExitStack):
    """Several locks taken as one: iterate over them, or index them by key. Released together."""

    def __init__(self, locks: Iterable[Lock]) -> None:
        super().__init__()
        self._by_key = {lock.key: self.push(lock) for lock in locks}
        self._mark: Mark = {}
        self._reference = weakref.ref(self)
        self._take_mark = functools.partial(self._mark.pop, None, self._reference)
        for lock in self:
            if lock._record is not None:
                lock._record.marks.append(self._mark)
                lock._mark[None] = lock._reference

    if not TYPE_CHECKING:
        __enter__ = Enter()

    def _note_block(self) -> None:
        for lock in self:
            lock._note_block()

    def __iter__(self) -> Iterator[Lock]:
        return iter(self._by_key.values())

    def __getitem__(self, key: str | bytes) -> Lock:
        return self._by_key[key]

    def await_resume(self) -> bool:
        """True if all locks are held again."""
        return all(lock.await_resume() for lock in self)

    def release(self) -> None:
        self.close()
