"""Backend: the protocol implementation behind a Client. There are two, native.py and pure.py."""

from collections.abc import Callable
from typing import Any, NamedTuple, Protocol

from .arguments import LockRequest
from .grants import Grant
from .kept import TextQuestion
from .keys import ClientKey
from .locks import Lock, Locks, Residuals
from .state import LockInUse, LockState
from .wire import HeldLock, Mode, Reply

Wrap = Callable[[Grant, str | bytes], Lock]  # makes the first Lock of a grant


class Options(NamedTuple):
    servers: str
    key: ClientKey
    namespace: int
    term_ns: int
    patience_ns: int
    lock_delay_ms: int
    early_grants: bool
    description: bytes
    resume_within_ns: int = 0


class Backend(Protocol):
    """Any thread. It does not refer to its Client, so that a forgotten client is freed. `hold` is a Grant's."""

    def end_waits(self) -> None:
        """Also refuses later acquires. Does not block."""

    def end(self) -> None:
        """Begins to close, which releases all locks. Does not block. A forked child ends nothing of its parent's."""

    def prepare_work(self, grace_ns: int) -> int | None:
        """Lengthens the term if the grace needs that. If the node refuses, returns the longest grace that fits."""

    def join(self, timeout_s: float) -> None: ...
    def lock(self, request: LockRequest, wrap: Wrap) -> Lock: ...
    async def lock_async(self, request: LockRequest, wrap: Wrap) -> Lock: ...
    def lock_all(self, modes: dict[str | bytes, Mode], wait_ns: int, wrap: Wrap) -> Locks: ...
    def convert(self, key: str | bytes, hold: Any, mode: Mode, wait_ns: int, /) -> None: ...
    def release(self, key: str | bytes, hold: Any, held_ns: int, /) -> Residuals: ...
    async def release_async(self, key: str | bytes, hold: Any, held_ns: int, /) -> Residuals: ...
    def query(self, key: str | bytes) -> LockState: ...
    def next_change(self, key: str, after: int, wait_ns: int) -> LockState: ...
    async def query_async(self, key: str | bytes) -> LockState: ...
    def held(self) -> list[HeldLock]: ...
    def ask(self, asked: TextQuestion) -> tuple[Reply, bytes]: ...
    async def ask_async(self, asked: TextQuestion) -> tuple[Reply, bytes]: ...
    def list_locks(self, prefix: bytes) -> list[LockInUse]: ...
