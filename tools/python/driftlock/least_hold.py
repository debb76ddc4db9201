"""The least hold of a new lock. The program gets the lock only after that hold is stored."""

import contextlib
import math
import threading
from collections.abc import Iterator

from . import clocks
from .errors import DriftlockError, LockLost, NodeSilent, Refused
from .locks import Lock
from .wire import Status

PAUSE_S = 0.25
_PASSING = Status.NOT_STORED, Status.FULL, Status.QUOTA, Status.WRONG_OWNER, Status.MOVING


def deadline_of(wait: float | None) -> float:
    """A limited wait covers the storing too. Without a limit, a broken store is reported."""
    return clocks.local_s() + (0 if wait is None or wait == math.inf else wait)


def rest_of(deadline: float) -> float:
    return max(deadline - clocks.local_s(), 0.001)  # 0 would be a try


@contextlib.contextmanager
def attempt(deadline: float) -> Iterator[None]:
    """Suppresses a failure that may pass before the deadline."""
    try:
        yield
    except (NodeSilent, Refused) as error:
        if (isinstance(error, Refused) and error.status not in _PASSING) or clocks.local_s() >= deadline:
            raise


@contextlib.contextmanager
def storing(lock: Lock, deadline: float) -> Iterator[None]:
    """Releases the lock if the block fails. Suppresses its loss before the deadline: the wait then goes on."""
    try:
        yield
    except DriftlockError as error:
        was_lost = isinstance(error, LockLost) or not lock.still_held()
        lock._give_up()
        if not was_lost or clocks.local_s() >= deadline:
            raise
    except BaseException:  # a cancellation or an interrupt, which the request to keep may have crossed
        if lock._grant is not None and len(lock._grant.locks) == 1:
            threading.Thread(target=_decline, args=(lock,), name="driftlock-decline").start()
        else:
            lock._give_up()
        raise


def _decline(lock: Lock) -> None:
    """The job will not run here, so another host must get its turn. Keeping the lock again tells its handle."""
    with contextlib.suppress(DriftlockError), lock:
        lock._client.release_kept(lock.keep(PAUSE_S))
