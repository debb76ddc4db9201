"""Custody: the Locks that a client has made, and what becomes of one that is dropped, or held at a close.

A Lock is *bare* from when a call returns it until a `with` statement takes it. A bare Lock that is dropped stays held,
because its work may go on. Any other is released: an exception has struck before its block could release it."""

import asyncio
import logging
import operator
import threading
import weakref
from collections.abc import Callable
from typing import Any, NamedTuple

from .grants import Grant, Grants

_LOG = logging.getLogger("driftlock")
_threads = threading.local()
_records: set["Record"] = set()  # of all clients. The collector calls back only for a reference that stays alive

Mark = dict[None, Callable[[], Any]]  # not empty while a Lock or a group is bare


class Enter(property):
    """The __enter__ of a bare object, whose `_take_mark()` empties its Mark and returns a weak reference to it. That
    runs no Python code, so a signal handler cannot raise between the call that returns a lock and the block."""

    def __init__(self) -> None:
        super().__init__(operator.methodcaller("_take_mark"))

    def __call__(self, holder: Any) -> Any:
        """An ExitStack calls this. The object stays bare, because the program may drop that stack."""
        holder._note_block()
        return holder


class _Alive:
    """Lives as long as its thread."""


class User(NamedTuple):
    thread: weakref.ref[_Alive]
    task: "weakref.ref[asyncio.Task[Any]] | None"
    loop: asyncio.AbstractEventLoop | None

    def has_ended(self) -> bool:
        """A task may have taken the lock for another task, so it counts for as long as its loop runs."""
        return self.thread() is None or (self.loop is not None and not self.loop.is_running())


def current_user() -> User:
    alive = _threads.__dict__.get("alive") or _threads.__dict__.setdefault("alive", _Alive())
    loop = asyncio._get_running_loop()
    task = None if loop is None else asyncio.current_task(loop)
    return User(weakref.ref(alive), None if task is None else weakref.ref(task), loop)


class Record(weakref.ref[Any]):
    """A weak reference to a Lock that is not released. It keeps the Lock's grant and client alive."""
    __slots__ = "client", "grant", "marks", "taker", "checker", "has_block", "is_handed_over"
    __hash__, __eq__ = object.__hash__, object.__eq__
    client: Any
    grant: Grant
    marks: list[Mark]  # the Lock's, and its group's
    taker: User
    checker: User  # the last other one that has checked the lock or read its token, else the taker
    has_block: bool  # of an ExitStack
    is_handed_over: bool  # to work in another thread or task


class Custody:
    """Of one client. Any thread."""

    def __init__(self) -> None:
        self.grants = Grants()
        self.records: set[Record] = set()
        self._on_empty: Callable[[], Any] | None = None  # set by the close
        self._sweep_at = 0

    def record(self, client: Any, lock: object, grant: Grant, mark: Mark) -> Record:
        record = Record(lock, self._dropped)
        record.client, record.grant, record.marks = client, grant, [mark]
        record.taker = record.checker = current_user()
        record.has_block = record.is_handed_over = False
        _records.add(record)
        self.records.add(record)
        return record

    def give_up(self, record: Record) -> None:
        """A hold whose release the node has not acknowledged is released in the background."""
        if record.client._is_forked():  # the lock belongs to the parent
            return
        if self.grants.leave(record.grant, record):
            record.grant.hold.give_up()
        self.records.discard(record)
        _records.discard(record)
        if self._on_empty is not None and not self.records:
            self._on_empty()

    def close(self, on_empty: Callable[[], Any], may_release: Callable[[Record], bool]) -> None:
        """Releases the locks under which no work can run. Calls `on_empty` after the last release of all."""
        self._on_empty = on_empty
        for record in list(self.records):
            if record() is None or not _may_be_held(record) or may_release(record):
                self.give_up(record)
        if not self.records:
            on_empty()

    def _dropped(self, record: Any) -> None:
        if record not in self.records or record.client._is_forked():
            return
        if self._on_empty is not None or not all(record.marks) or not _may_be_held(record):
            return self.give_up(record)
        _LOG.warning("the lock %r was forgotten without release(); it stays held until its client is closed",
                     record.grant.name.decode(errors="replace"))
        if len(self.records) >= self._sweep_at:
            for each in list(self.records):
                if each() is None and not _may_be_held(each):
                    self.give_up(each)
            self._sweep_at = 2 * len(self.records)


def _may_be_held(record: Record) -> bool:
    return record.grant.hold.is_granted() or record.grant.hold.may_resume()


def is_idle(record: Record) -> bool:
    """Whether the lock has no block, and nobody but the caller can be working under it."""
    caller = current_user()
    return (all(record.marks) and not record.has_block and
            all(user == caller or user.has_ended() for user in (record.taker, record.checker)))


def is_idle_at_exit(record: Record) -> bool:
    """The main thread will not go on with its blocks. A daemon thread still runs."""
    thread = current_user().thread
    return all(user.thread == thread or user.has_ended() for user in (record.taker, record.checker))


def is_held_in_this_loop(name: bytes) -> bool:
    """By another task, which a blocking wait would keep from releasing it."""
    caller = current_user()
    return any(each.grant.name == name and each.taker.loop is caller.loop and each.taker != caller
               for each in list(_records))
