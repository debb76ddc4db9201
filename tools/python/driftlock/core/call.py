"""Call: one request in one session."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from .. import wire
from ..wire import Op, Reply, Status

Name = tuple[int, bytes]  # namespace and key
Fields = dict[str, Any]  # arguments of wire.request()

ACQUIRES = Op.ACQUIRE, Op.ACQUIRE_GROUP
MAY_WAIT = *ACQUIRES, Op.CONVERT
UNNUMBERED = Op.QUERY, Op.DESCRIBE, Op.RECLAIM_COMPLETE, *wire.PAGED  # these need no request slot
NEW_WORK = *ACQUIRES, Op.QUERY, Op.TIME, Op.DESCRIBE, *wire.PAGED  # an overloaded node drops these first
ASK_AGAIN = Status.WRONG_OWNER, Status.MOVING, Status.SESSION_ENDED


def named(name: Name) -> Fields:
    return {"namespace_id": name[0], "key": name[1]}


def local_reply(status: Status) -> Reply:
    """An answer that the client gives in place of a node."""
    return Reply._make([0, status, *[0] * 16])


@dataclass(slots=True, eq=False)
class Call:
    op: Op
    prepare: Callable[[], Fields | None]  # called just before the first sending; None drops the call
    on_answer: Callable[["Call", Reply], None] | None = None  # called with the final answer
    names: tuple[Name, ...] = ()
    waits: bool = False
    touches: set[Name] = field(init=False)  # `names`, or the locks of a reclaim

    slot: int | None = None  # None unless it is in flight
    sequence: int = 0
    records: bytes = b""
    started_ns: int = 0
    due_ns: int = 0
    retry_ns: int = 0
    is_poll: bool = False  # a wait that was sent as a try, for lack of request slots
    may_park: bool = False
    place: int = 0  # where the node has parked it
    evictions: int = 0  # the node's count at that time
    is_cancelled: bool = False
    awaits_cancel: bool = False  # its final answer counts only after that of its cancel
    queued_ns: int = 0  # when the node queued it, by the node's clock
    is_deadlocked: bool = False
    more: bytes = b""  # the records that followed its answer
    granted: dict[Name, int] = field(default_factory=dict)  # every token that an answer has revealed

    def __post_init__(self) -> None:
        self.touches = set(self.names)

    def stands_in_line(self) -> bool:
        return self.waits and not self.place and self.op != Op.QUERY

    def encode(self, fields: Fields, may_pack: bool) -> bytes:
        if self.op in wire.PAGED:
            return wire.page_request(self.op, **fields)
        if self.op == Op.DESCRIBE:
            return wire.text_request(self.op, **fields)
        if self.op == Op.RECLAIM and "text" in fields:
            return wire.text_request(self.op, slot=self.slot, sequence=self.sequence, **fields)
        if self.op == Op.QUERY:
            return wire.query_request(**fields)
        if self.op == Op.ACQUIRE_GROUP:
            return wire.group_request(may_pack=may_pack, slot=self.slot, sequence=self.sequence, **fields)
        return wire.request(self.op, slot=self.slot, sequence=self.sequence, **fields)

    def note_grants(self, reply: Reply) -> None:
        """A refusal reveals a token too, if the lock was granted and moved before the client heard of it."""
        if self.op == Op.ACQUIRE_GROUP:
            grants = zip(self.names, wire.parse_grants(self.more), strict=False)
            self.granted.update((name, token) for name, (token, _) in grants if token)
        elif self.op == Op.ACQUIRE and reply.status == Status.OK:
            self.granted[self.names[0]] = reply.token
        elif self.op == Op.ACQUIRE and reply.status == Status.WRONG_OWNER and not reply.token and reply.ticket:
            self.granted[self.names[0]] = reply.ticket

    def excludes(self, later: "Call") -> bool:
        """Whether `later` must wait for this call's answer. Datagrams overtake each other: a late reclaim would bring
        a released hold back, and an early try would meet the client's own former hold."""
        changes_a_hold = self.is_cancelled or not (self.op in (Op.RECALL, *ACQUIRES) or self.queued_ns)
        return changes_a_hold and later.op != Op.PLACE and not self.touches.isdisjoint(later.touches)
