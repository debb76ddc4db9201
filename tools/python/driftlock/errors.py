"""What can go wrong, as a caller tells it apart."""

from typing import TYPE_CHECKING, Any

from .wire import Status

if TYPE_CHECKING:
    from .state import Claimant

_MEANINGS = {
    Status.BUSY: "another holds it",
    Status.TIMEOUT: "it was not free in time",
    Status.FULL: "a table of the node is full",
    Status.BAD_REQUEST: "a group or a conversion cannot be a semaphore, and a group has no name twice",
    Status.BAD_VERSION: "the node is too old for this client, or for priorities and pools: upgrade it",
    Status.CLOCK_LOST: "the node does not know what time it is, and grants nothing new; "
                       "`driftlock clock` on the node's machine says why",
    Status.DENIED: "this key has no such right in this namespace; an operator sees its rights with "
                   "`driftlock key list`",
    Status.MODE_CONFLICT: "it is in use in a mode or size that does not fit",
    Status.NOT_READY: "the node has restarted, and leases from before may still run",
    Status.QUOTA: "the share of this client, or of the namespace, is used up",
    Status.WRONG_OWNER: "no node of the cluster is known to serve it now",
    Status.MOVING: "a holder may not have returned yet after a restart or failover, or a lock is moving to another node",
}


class DriftlockError(Exception):
    """All errors of this package. They can be pickled, so a pool of processes passes them on."""

    def __reduce__(self) -> tuple[Any, ...]:
        return _restore, (type(self), self.args), self.__dict__


def _restore(kind: type[DriftlockError], arguments: tuple[Any, ...]) -> DriftlockError:
    return kind.__new__(kind, *arguments)


class WrongArgument(DriftlockError, ValueError, TypeError):
    """What a call was given cannot be meant."""


class NodeSilent(DriftlockError):
    """No answer within the client's patience: whether the node has acted is not known."""


class Refused(DriftlockError):
    """The node's answer was no; `status` says why."""

    def __init__(self, what: str, status: Status, meaning: str | None = None) -> None:
        meaning = meaning or _MEANINGS.get(status)
        said = status.name.lower().replace("_", " ")
        super().__init__(f"{what}: {said}" + (f" ({meaning})" if meaning else ""))
        self.status = status


class Busy(Refused):
    """A try, and others hold the lock. `holder` is one of them, if the node has told."""
    holder: "Claimant | None" = None


class WaitTimeout(Refused):
    """The wait's deadline has passed."""


class Deadlock(WaitTimeout):
    """The wait's deadline has passed, and the cluster has seen it in a cycle of clients that wait for each other."""


class LockLost(DriftlockError):
    """The lock's lease is over, or it was revoked: others may hold it."""


REFUSALS: dict[Status, type[Refused]] = {Status.BUSY: Busy, Status.TIMEOUT: WaitTimeout}


def refusal(what: str, status: Status, deadlocked: bool = False, size: int = 0) -> Refused:
    if size and status == Status.MODE_CONFLICT:
        use = "a lock, not as a semaphore or pool" if size == 0xFFFF else f"a semaphore of size {size}"
        return Refused(what, status, f"others use this name as {use}")
    if deadlocked and status == Status.TIMEOUT:
        return Deadlock(what, status, "a deadlock: its holder waits for a lock of this client; "
                                      "`driftlock holders --waiting` shows the cycle")
    return REFUSALS.get(status, Refused)(what, status)
