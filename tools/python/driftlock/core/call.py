"""Call: one request in one session."""

import functools
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from .. import pools, protocol, wire
from ..wire import Op, Reply, Status

Name = tuple[int, bytes]  # namespace and key
Fields = dict[str, Any]  # of the operation's record in protocol.py, or `text` or `members` for its More records

ACQUIRES = Op.ACQUIRE, Op.ACQUIRE_GROUP
MAY_WAIT = *ACQUIRES, Op.CONVERT
TEXT_REQUESTS = Op.KEEP_FOR, Op.END_KEPT, Op.SET_VALUE, Op.GET_VALUE, Op.LIST
UNNUMBERED = Op.QUERY, Op.DESCRIBE, Op.RECLAIM_COMPLETE, *wire.PAGED, *TEXT_REQUESTS  # these need no request slot
NEW_WORK = *ACQUIRES, Op.QUERY, Op.TIME, Op.DESCRIBE, *wire.PAGED, *TEXT_REQUESTS  # dropped first under overload
ASK_AGAIN = Status.WRONG_OWNER, Status.MOVING, Status.SESSION_ENDED
PAGE_RECORDS = protocol.OPS_SENT_MAX - 1  # the More records of a request for a page

_RECORDS: dict[Op, Any] = {
    Op.ACQUIRE: protocol.AcquireRequest, Op.ADVANCE: protocol.KeepRequest, Op.CANCEL: protocol.CancelRequest,
    Op.CLOSE: protocol.AnyRequest, Op.CONVERT: protocol.ConvertRequest, Op.DESCRIBE: protocol.DescribeRequest,
    Op.HELD: protocol.HeldRequest, Op.PLACE: protocol.LeaveRequest, Op.QUERY: protocol.QueryRequest,
    Op.RECALL: protocol.GiveBackRequest, Op.RECLAIM: protocol.ReclaimRequest,
    Op.RECLAIM_COMPLETE: protocol.ReclaimCompleteRequest, Op.RELEASE: protocol.ReleaseRequest,
    Op.RENEW: protocol.RenewRequest, Op.SLOT_MAP: protocol.SlotMapRequest,
    **dict.fromkeys(TEXT_REQUESTS, protocol.TextRequest),
}


def _record_type(op: Op, fields: Fields) -> Any:
    if op == Op.ACQUIRE and "place" in fields:
        return protocol.ParkedAcquireRequest
    return protocol.RepeatedWaitRequest if "waiting_since_ns" in fields else _RECORDS[op]


def salted(records: bytes, salt: bytes) -> bytes:
    """So that the same request of a copy of this process does not pass as a repeat. `salt` has 4 bytes.
    docs/protocol.md, "Copies of a client"."""
    op, flags, _, mode = records[:4]
    if op in (Op.RENEW, Op.ACQUIRE_GROUP):
        key_start = records[32:36] if flags & protocol.NAMES_IN_KEY else salt
        return records[:14] + salt[:2] + records[16:32] + key_start + records[36:]
    if mode != wire.Mode.SEMAPHORE:
        return records[:12] + salt + records[16:]
    if op != Op.ACQUIRE or flags & protocol.FROM_PLACE:
        return records
    time_ns, number = int.from_bytes(records[24:32], "little", signed=True), int.from_bytes(salt, "little")
    time_ns = time_ns ^ number % 1024 if time_ns else -number
    return records[:24] + time_ns.to_bytes(8, "little", signed=True) + records[32:]


def named(name: Name) -> Fields:
    return {"namespace_id": name[0], "key": name[1]}


@functools.cache
def local_reply(status: Status) -> Reply:
    """An answer that the client gives in place of a node."""
    return Reply(status=status, slot=0)


@dataclass(slots=True, eq=False)
class Call:
    op: Op
    prepare: Callable[[], Fields | None]  # called just before the first sending; None drops the call
    on_answer: Callable[["Call", Reply], None] | None = None  # called with the final answer
    names: tuple[Name, ...] = ()
    waits: bool = False
    items: bytes = b""  # such an acquire is sent as an acquire_item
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
    is_confirmed: bool = False  # a reply has shown that the node has this request, and not that of a copy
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

    def encode(self, fields: Fields) -> bytes:
        fields = dict(fields, op=self.op, slot=self.slot, sequence=self.sequence)
        if self.op == Op.ACQUIRE_GROUP:
            return bytes(wire.group_request(**fields))
        if self.items:
            more = wire.continued(bytes([fields["standing"]]) + self.items)
            fields.update(op=Op.ACQUIRE_ITEM, standing=len(more) // protocol.RECORD_BYTES)  # `more_count` is there
            return bytes(_record_type(self.op, fields)(key_length=len(fields["key"]), **fields).pack() + more)
        text, count = fields.pop("text", b""), fields.get("more_count", 0)
        more = wire.continued(text, count) if text or count else b""
        if more:
            fields.update(more_count=len(more) // protocol.RECORD_BYTES)
        return bytes(_record_type(self.op, fields)(key_length=len(fields.get("key", b"")), **fields).pack() + more)

    def note_grants(self, reply: Reply) -> None:
        """A refusal reveals a token too, if the lock was granted and moved before the client heard of it."""
        if self.op == Op.ACQUIRE_GROUP:
            grants = zip(self.names, wire.parse_grants(self.more), strict=False)
            self.granted.update((name, token) for name, (token, _) in grants if token)
        elif self.op == Op.ACQUIRE and reply.status == Status.OK:
            self.granted[self.granted_name(reply)] = reply.token
        elif self.op == Op.ACQUIRE and reply.status == Status.WRONG_OWNER:
            redirect = protocol.MovedGrantReply.unpack(reply.pack())
            if not redirect.owner and redirect.moved_token:
                self.granted[self.granted_name(reply)] = redirect.moved_token

    def granted_name(self, reply: Reply) -> Name:
        namespace, key = self.names[0]
        return namespace, pools.granted_key(key, self.items, reply.pack()) if self.items else key

    def excludes(self, later: "Call") -> bool:
        """Whether `later` must wait for this call's answer. Datagrams overtake each other: a late reclaim would bring
        a released hold back, and an early try would meet the client's own former hold."""
        changes_a_hold = self.is_cancelled or not (self.op in (Op.RECALL, *ACQUIRES) or self.queued_ns)
        if changes_a_hold and later.items:
            return any((namespace, pools.split_key(key)[0]) in later.touches for namespace, key in self.touches)
        return changes_a_hold and later.op != Op.PLACE and not self.touches.isdisjoint(later.touches)
