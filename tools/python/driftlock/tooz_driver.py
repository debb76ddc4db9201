"""Locks for programs that use tooz: driftlock://HOST:PORT[,HOST:PORT...]?key_file=PATH"""

import threading
import urllib.parse
from collections.abc import Callable
from typing import Any

import tooz  # type: ignore[import]
from tooz import coordination, locking, utils

from .asker import Asker, current_runner
from .client import Client, Lock
from .errors import Busy, DriftlockError, LockLost, NodeSilent, WaitTimeout
from .wire import Mode

# Option of the URL: the argument of Client, and its type. As in tooz's own drivers, others are ignored.
_OPTIONS: dict[str, tuple[str, Callable[[str], Any]]] = {
    "key_file": ("key_file", str), "name": ("name", str), "namespace": ("namespace", int),
    "timeout": ("patience", float), "lock_timeout": ("term", float), "lock_delay": ("lock_delay", float)}


def _translated(error: Exception) -> Exception:
    kind = coordination.ToozConnectionError if isinstance(error, NodeSilent) else tooz.ToozError
    return kind(str(error), cause=error)


class DriftlockLock(locking.Lock):
    """Not reentrant. Threads may share one."""

    def __init__(self, name: str | bytes, client: Callable[[], Client]) -> None:
        super().__init__(name)
        self._client = client
        self._guard = threading.Lock()
        self._grants: dict[Lock, Asker] = {}

    def acquire(self, blocking: bool | float = True, shared: bool = False, timeout: float | None = None) -> bool:
        wait = timeout if blocking is True else max(float(blocking), 0.0)
        try:
            grant = self._client().lock(self.name, wait=wait, mode=Mode.SHARED if shared else Mode.EXCLUSIVE,
                                        reentrant=False)
        except (Busy, WaitTimeout):
            return False
        except DriftlockError as error:
            raise _translated(error) from error
        with self._guard:
            self._grants[grant] = Asker(current_runner())
        return True

    def _grant(self, remove: bool = False) -> Lock | None:
        """This thread's before another's: a thread whose lease ran out must not release its successor's."""
        with self._guard:
            runner = current_runner()
            own = (grant for grant, asker in reversed(self._grants.items()) if asker.is_calling(runner))
            found = next(own, next(iter(self._grants), None))
            if found is not None and remove:
                self._grants.pop(found).retire()
            return found

    def release(self) -> bool:
        grant = self._grant(remove=True)
        if grant is None:
            return False
        try:
            grant.release()
        except LockLost:
            return False
        except DriftlockError as error:
            raise _translated(error) from error
        return True

    def is_still_owner(self) -> bool:
        grant = self._grant()
        return grant is not None and grant.still_held()

    @property
    def acquired(self) -> bool:
        return self.is_still_owner()

    @property
    def token(self) -> int | None:
        """The fencing token, which tooz's interface does not have."""
        grant = self._grant()
        return None if grant is None else grant.token


class DriftlockDriver(coordination.CoordinationDriver):
    """Locks alone: a node stores no data, so it has no groups. It needs no heartbeat."""

    CHARACTERISTICS = (coordination.Characteristics.DISTRIBUTED_ACROSS_THREADS,
                       coordination.Characteristics.DISTRIBUTED_ACROSS_PROCESSES,
                       coordination.Characteristics.DISTRIBUTED_ACROSS_HOSTS)

    def __init__(self, member_id: str | bytes, parsed_url: urllib.parse.SplitResult, options: dict[str, Any]) -> None:
        super().__init__(member_id, parsed_url, options)
        self._client: Client | None = None
        self._arguments: dict[str, Any] = {
            "servers": parsed_url.netloc or None,
            "description": member_id.decode(errors="replace") if isinstance(member_id, bytes) else member_id}
        for option, value in utils.collapse(options).items():
            if option in _OPTIONS:
                argument, convert = _OPTIONS[option]
                try:
                    self._arguments[argument] = convert(value)
                except (TypeError, ValueError):
                    raise tooz.ToozError(f"driftlock: option {option} takes a number, not {value!r}") from None

    def _start(self) -> None:
        try:
            self._client = Client(**self._arguments)
        except (DriftlockError, OSError) as error:
            raise _translated(error) from error

    def _stop(self) -> None:
        self._started_client().close()
        self._client = None

    def _started_client(self) -> Client:
        if self._client is None:
            raise tooz.ToozError("driftlock: the coordinator is not started")
        return self._client

    def get_lock(self, name: str | bytes) -> DriftlockLock:
        return DriftlockLock(name, self._started_client)

    def _without_groups(self, *_: object, **__: object) -> None:
        raise tooz.NotImplemented("driftlock has no group membership")

    watch_join_group = unwatch_join_group = watch_leave_group = unwatch_leave_group = _without_groups
    watch_elected_as_leader = unwatch_elected_as_leader = _without_groups
