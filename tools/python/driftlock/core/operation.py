"""Operation: one thing that the program, or the core itself, wants of the service."""

from collections.abc import Callable
from dataclasses import dataclass, field

from ..addresses import Endpoint
from ..protocol import StoreReply
from ..wire import Op, Reply
from .call import Call
from .context import NEVER
from .hold import Claim, Hold
from .link import Link


@dataclass(slots=True, eq=False)
class Operation:
    op: Op
    claims: tuple[Claim, ...] = ()  # of a conversion: with the mode that is wanted
    hold: Hold | None = None  # the one to convert or release
    wait_ns: int = 0
    patience_ns: int = NEVER  # how long to go on without an answer, after the wait
    hold_ns: int = 0  # acquire: the expected length of the hold
    full_name: bytes = b""  # acquire: a name that is longer than its key
    argument: int = 0  # a token without a hold, the start of a page, or the last change that a watch has seen
    node: Endpoint | None = None  # whom to ask, if no lock is named
    stands_by: bool = False  # acquire: as a candidate in an election
    resizes: bool = False  # acquire: a semaphore in use with another size gets this one
    priority: int = 0  # acquire
    asks_to_yield: bool = False  # acquire: holders of a lower priority are asked to step down
    items: bytes = b""  # acquire: see pools.py; empty unless the claim names a pool
    token: int = 0  # with `argument` and `text`, the fields of a protocol.TextRequest; or a former life
    text: bytes = b""
    on_done: Callable[["Operation"], None] | None = None

    # The outcome.
    reply: Reply | None = None  # None: no node has answered
    more: bytes = b""
    holds: list[Hold] = field(default_factory=list)
    is_deadlocked: bool = False
    sendings: int = 0  # more than one: an earlier request may have taken effect unheard

    # Its progress.
    attempt: tuple[Link, Call] | None = None
    wait_until_ns: int = 0
    give_up_ns: int = NEVER
    due_ns: int = NEVER
    pause_ns: int = 0
    queued_ns: int = 0  # since when it has waited, by a node's clock
    unstored: StoreReply | None = None  # its last answer `not_stored`

    def tell(self, reply: Reply | None) -> None:
        """Tells the program the outcome, once."""
        if on_done := self.on_done:
            self.reply, self.on_done = reply, None
            on_done(self)
