"""Generated from src/wire/protocol.def by tools/protocol/generate.py. DO NOT EDIT."""

import enum
import struct
from typing import NamedTuple

MAGIC = 0x314B4C44
VERSION = 1
DEFAULT_PORT = 4780
RECORD_BYTES = 96
MAC_BYTES = 16
OPS_MAX = 14
OPS_SENT_MAX = 12
KEY_BYTES_MAX = 64
GROUP_KEYS_MAX = 16
PRIORITY_MAX = 100
ITEMS_MAX = 4096
DESCRIPTION_BYTES_MAX = 240
VALUE_BYTES_MAX = 1024
KEPT_S_MAX = 2592000
RESUME_S_MAX = 3600
RESUME_UNIT_MS = 100
SLOTS_MAX = 255
WAIT_SLOTS_MAX = 64
NO_SLOT = 0xFF
UNKNOWN_ERROR = 0xFFFFFFFF
STEP_UNIT = 8
LOCK_DELAY_MS_MAX = 60000
STAND_IN_NETWORK = 0xF0000000
REPORT_CLOCK_MONOTONIC = 1
WILL_MAGIC = 0x31574C44
WILL_NODES_MAX = 1024
REPORT_MAGIC = 0x31524C44

# The flags of an open.
TAKES_ADVANCES = 1 << 0
FIXED_TERM = 1 << 1
HEARS_LOSSES = 1 << 2
ENCRYPTED = 1 << 3
WITH_PASS = 1 << 4
OFFERS_AES_GCM = 1 << 5

# What a node offers to a session. Every node offers 0 to 2, 5 to 8, 12 and 13, and a client may refuse a node that does
# not.
SEPARATE_HOLDS = 1 << 0
NAMES_CLIENTS = 1 << 1
PACKS_GROUPS = 1 << 2
ENCRYPTS = 1 << 3
GIVES_PASSES = 1 << 4
PARKS_WAITS = 1 << 5
TELLS_HOLDS = 1 << 6
RECLAIMS_MANY = 1 << 7
HEARS_AGENTS = 1 << 8
USES_AES_GCM = 1 << 9
TAKES_SEGMENTS = 1 << 10
ADDS_SLOTS = 1 << 11
KEEPS_LOCKS = 1 << 12
RESUMES_HOLDS = 1 << 13
AWAITS_RECLAIMS = 1 << 14
MAPS_AT_OPEN = 1 << 15
RANKS_WAITS = 1 << 16

# The flags of an acquire. In a request for a group of locks, only `own_hold`, `waited_before` and `names_in_key` apply.
TAKE_OVER = 1 << 0
FROM_PLACE = 1 << 1
RESIZES = 1 << 2
OWN_HOLD = 1 << 3
WAITED_BEFORE = 1 << 4
NAMES_IN_KEY = 1 << 5
ASKS_YIELD = 1 << 6
MAY_PARK = 1 << 7

# The flags of a release. In a KeepRequest, only `used_in_advance` applies.
OVERLONG = 1 << 0
USED_IN_ADVANCE = 1 << 1
HELD_NO_MORE = 1 << 2
FAILED = 1 << 3
GIVEN_UP = 1 << 4
KNOWS_LANES = 1 << 5
GRANT_AGAIN = 1 << 6
CHECK_FAILED = 1 << 7

# The flags of a reclaim.
RESUMES = 1 << 0

# The flags of a query.
NEXT_CHANGE = 1 << 0

# The flags of a request for the slot map.
WITH_IPV6 = 1 << 0
IN_RUNS = 1 << 1

# The flags of a request for held locks.
OF_THIS_SESSION = 1 << 0


class Kind(enum.IntEnum):
    """The kind of a datagram. Gossip between nodes uses 4 and 5."""
    REQUEST = 0
    REPLY = 1
    PUSH = 2
    ERROR = 3
    TRANSFER = 6


class Op(enum.IntEnum):
    """The operation of a record."""
    NONE = 0
    OPEN = 1
    RENEW = 2
    ACQUIRE = 3
    RELEASE = 4
    QUERY = 5
    TIME = 6
    CLOSE = 7
    CANCEL = 8
    CONVERT = 9
    ACQUIRE_GROUP = 10
    RECLAIM = 11
    MORE = 12
    ASK_RENEWAL = 13
    ADVANCE = 14
    RECALL = 15
    PROBE_REPORT = 16
    SLOT_MAP = 17
    HELD = 18
    DESCRIBE = 19
    RECLAIM_COMPLETE = 20
    PLACE = 21
    WITNESS = 22
    STEP_DOWN = 23
    KEEP_FOR = 24
    END_KEPT = 25
    SET_VALUE = 26
    GET_VALUE = 27
    LIST = 28
    ACQUIRE_ITEM = 29


class Mode(enum.IntEnum):
    """How a lock is held."""
    EXCLUSIVE = 0
    SHARED = 1
    SEMAPHORE = 2


class Status(enum.IntEnum):
    """The outcome of an operation."""
    OK = 0
    QUEUED = 1
    BUSY = 2
    TIMEOUT = 3
    NOT_HELD = 4
    STALE_TOKEN = 5
    NO_SESSION = 6
    FULL = 7
    BAD_REQUEST = 8
    BAD_VERSION = 9
    COOKIE = 10
    CLOCK_LOST = 11
    STALE_SEQUENCE = 12
    MISORDERED = 13
    FALSE_REPEAT = 14
    CANCELLED = 15
    SESSION_ENDED = 16
    DENIED = 17
    MODE_CONFLICT = 18
    NOT_READY = 19
    REVOKED = 20
    DEADLOCK = 21
    QUOTA = 22
    WRONG_OWNER = 23
    MOVING = 24
    PARKED = 25
    NOT_STORED = 26
    TOO_LONG = 27
    UNKNOWN = 255

    @classmethod
    def _missing_(cls, value: object) -> "Status":
        return cls.UNKNOWN


class Obstacle(enum.IntEnum):
    """Why a node cannot store a change. The number 3 is reserved."""
    NONE = 0
    DISK = 1
    ETCD = 2
    UNKNOWN = 255

    @classmethod
    def _missing_(cls, value: object) -> "Obstacle":
        return cls.UNKNOWN


class ClaimantKind(enum.IntEnum):
    """What claim a client has on a lock."""
    NONE = 0
    HOLDS = 1
    WAITS = 2
    KEPT_FOR_GROUP = 3
    GRANTED_EARLY = 4


class Fate(enum.IntEnum):
    """What has become of a client."""
    ALIVE = 0
    DIED = 1
    GONE = 2


HEADER_LAYOUT = struct.Struct("<IBBHQQqIIBBBBI")


class Header(NamedTuple):
    """The beginning of every datagram."""
    magic: int = MAGIC
    version: int = VERSION
    kind: int = Kind.REQUEST
    length: int = 0
    session_id: int = 0
    nonce: int = 0
    time_ns: int = 0
    residence_ns: int = 0
    error_ns: int = UNKNOWN_ERROR
    clock_state: int = 0
    stamp_source: int = 0
    op_count: int = 0
    status: int = 0
    epoch: int = 0

    def pack(self) -> bytes:
        return HEADER_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "Header":
        values = list(HEADER_LAYOUT.unpack_from(data, at))
        return cls._make(values)


MORE_LAYOUT = struct.Struct("<B95s")


class More(NamedTuple):
    """Continues the record before. The bodies of several such records form one text."""
    op: int = Op.MORE
    body: bytes = b""

    def pack(self) -> bytes:
        return MORE_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "More":
        values = list(MORE_LAYOUT.unpack_from(data, at))
        return cls._make(values)


OPEN_REQUEST_LAYOUT = struct.Struct("<BBBBI16s16sq32sHHIq")


class OpenRequest(NamedTuple):
    """Begins a session. It is signed with the client's long-term key."""
    op: int = Op.OPEN
    flags: int = 0
    slots: int = 1
    resume_root: int = 0
    lock_delay_ms: int = 0
    client_nonce: bytes = b""
    cookie: bytes = b""
    term_ns: int = 0
    public_key: bytes = b""
    pass_slot: int = 0
    namespace_id: int = 0
    pass_epoch: int = 0
    pass_time_ns: int = 0

    def pack(self) -> bytes:
        return OPEN_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "OpenRequest":
        values = list(OPEN_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


OPEN_REPLY_LAYOUT = struct.Struct("<BBB1xIQ16s16sqqI16s12s")


class OpenReply(NamedTuple):
    """The answer to an open. It is signed with the client's long-term key."""
    op: int = Op.OPEN
    status: Status = Status.OK
    slots: int = 0
    hold_max_ms: int = 0
    session_id: int = 0
    node_nonce: bytes = b""
    cookie: bytes = b""
    term_ns: int = 0
    lease_end_ns: int = 0
    features: int = 0
    public_key_end: bytes = b""
    pass_: bytes = b""

    def pack(self) -> bytes:
        return OPEN_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "OpenReply":
        values = list(OPEN_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


COOKIE_REPLY_LAYOUT = struct.Struct("<BB1xB4xQ80x")


class CookieReply(NamedTuple):
    """Further fields of an OpenReply with the status `cookie`, and of a single node's refusals."""
    op: int = Op.OPEN
    status: Status = Status.OK
    is_single: int = 0
    service: int = 0

    def pack(self) -> bytes:
        return COOKIE_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "CookieReply":
        values = list(COOKIE_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


ANY_REQUEST_LAYOUT = struct.Struct("<BBBBIHB21x64s")


class AnyRequest(NamedTuple):
    """The fields of every request below. An operation without a record of its own has only these."""
    op: int = Op.NONE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return ANY_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "AnyRequest":
        values = list(ANY_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


CONTINUED_REQUEST_LAYOUT = struct.Struct("<BBBBIHBB20x64s")


class ContinuedRequest(NamedTuple):
    """A request that More records may follow."""
    op: int = Op.NONE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return CONTINUED_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ContinuedRequest":
        values = list(CONTINUED_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


HOLD_REQUEST_LAYOUT = struct.Struct("<BBBBIHB5xQ8x64s")


class HoldRequest(NamedTuple):
    """A request that names a hold."""
    op: int = Op.NONE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    token: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return HOLD_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "HoldRequest":
        values = list(HOLD_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


ACQUIRE_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBHHQq64s")


class AcquireRequest(NamedTuple):
    """Takes a lock."""
    op: int = Op.ACQUIRE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    standing: int = 0
    permits: int = 0
    permits_max: int = 0
    wait_ns: int = 0
    predicted_release_ns: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return ACQUIRE_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "AcquireRequest":
        values = list(ACQUIRE_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


REPEATED_WAIT_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBHHQq64s")


class RepeatedWaitRequest(NamedTuple):
    """An acquire or a group that waited at an earlier incarnation of the node."""
    op: int = Op.ACQUIRE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    standing: int = 0
    permits: int = 0
    permits_max: int = 0
    wait_ns: int = 0
    waiting_since_ns: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return REPEATED_WAIT_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "RepeatedWaitRequest":
        values = list(REPEATED_WAIT_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


PARKED_ACQUIRE_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBHHQQ64s")


class ParkedAcquireRequest(NamedTuple):
    """An acquire that was parked, and is now called."""
    op: int = Op.ACQUIRE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    standing: int = 0
    permits: int = 0
    permits_max: int = 0
    wait_ns: int = 0
    place: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return PARKED_ACQUIRE_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ParkedAcquireRequest":
        values = list(PARKED_ACQUIRE_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


ACQUIRE_GROUP_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBH2xQq64s")


class AcquireGroupRequest(NamedTuple):
    """Takes several locks. The More records have a GroupName for each."""
    op: int = Op.ACQUIRE_GROUP
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    lock_count: int = 0
    wait_ns: int = 0
    predicted_release_ns: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return ACQUIRE_GROUP_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "AcquireGroupRequest":
        values = list(ACQUIRE_GROUP_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


ACQUIRE_ITEM_REQUEST_LAYOUT = struct.Struct("<BBBBIHBB4xQ8x64s")


class AcquireItemRequest(NamedTuple):
    """Takes an item of the pool that `key` names. Its flags and its bytes from 16 on are those of an exclusive acquire.
    The More records have one byte with its `standing`, and then an ItemRun for each run of items."""
    op: int = Op.ACQUIRE_ITEM
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    wait_ns: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return ACQUIRE_ITEM_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "AcquireItemRequest":
        values = list(ACQUIRE_ITEM_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


RELEASE_REQUEST_LAYOUT = struct.Struct("<BBBBIHB1xIQq64s")


class ReleaseRequest(NamedTuple):
    """Gives a lock back. Lock, session and token must match."""
    op: int = Op.RELEASE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    used_after_us: int = 0
    token: int = 0
    client_time_ns: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return RELEASE_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ReleaseRequest":
        values = list(RELEASE_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


KEEP_REQUEST_LAYOUT = struct.Struct("<BBBBIHB1xIQ8x64s")


class KeepRequest(NamedTuple):
    """Turns an early grant that is in use into an ordinary hold."""
    op: int = Op.ADVANCE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    used_after_us: int = 0
    token: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return KEEP_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "KeepRequest":
        values = list(KEEP_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


GIVE_BACK_REQUEST_LAYOUT = struct.Struct("<BBBBIHB5xQ8x64s")


class GiveBackRequest(NamedTuple):
    """Returns an early grant unused."""
    op: int = Op.RECALL
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    token: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return GIVE_BACK_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "GiveBackRequest":
        values = list(GIVE_BACK_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


CONVERT_REQUEST_LAYOUT = struct.Struct("<BBBBIHB5xQq64s")


class ConvertRequest(NamedTuple):
    """Changes a hold to `mode`."""
    op: int = Op.CONVERT
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    token: int = 0
    wait_ns: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return CONVERT_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ConvertRequest":
        values = list(CONVERT_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


RECLAIM_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBHHQQ64s")


class ReclaimRequest(NamedTuple):
    """Proves a hold. With `reclaims_many` it may instead have no key, and More records with a ReclaimEntry for each
    hold."""
    op: int = Op.RECLAIM
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    permits: int = 0
    permits_max: int = 0
    token: int = 0
    ticket: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return RECLAIM_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ReclaimRequest":
        values = list(RECLAIM_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


RECLAIM_COMPLETE_REQUEST_LAYOUT = struct.Struct("<BBBBIHB5xI4xQ64s")


class ReclaimCompleteRequest(NamedTuple):
    """Lets an owner stop waiting for this client."""
    op: int = Op.RECLAIM_COMPLETE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    map_version: int = 0
    former_life: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return RECLAIM_COMPLETE_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ReclaimCompleteRequest":
        values = list(RECLAIM_COMPLETE_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


RENEW_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBB3xQQ64s")


class RenewRequest(NamedTuple):
    """Extends the lease."""
    op: int = Op.RENEW
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    repairs: int = 0
    slots: int = 0
    term_ns: int = 0
    heard_loss: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return RENEW_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "RenewRequest":
        values = list(RENEW_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


CANCEL_REQUEST_LAYOUT = struct.Struct("<BBBBIHBB4xQ8x64s")


class CancelRequest(NamedTuple):
    """Cancels an acquire, group or conversion request, even if that request has not yet reached the node."""
    op: int = Op.CANCEL
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    other_slot: int = 0
    other_sequence: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return CANCEL_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "CancelRequest":
        values = list(CANCEL_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


LEAVE_REQUEST_LAYOUT = struct.Struct("<BBBBIHB5xQ8x64s")


class LeaveRequest(NamedTuple):
    """Gives up a parked wait."""
    op: int = Op.PLACE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    place: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return LEAVE_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "LeaveRequest":
        values = list(LEAVE_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


QUERY_REQUEST_LAYOUT = struct.Struct("<BBBBIHBB4xQ8x64s")


class QueryRequest(NamedTuple):
    """Asks for the state of a lock. Empty More records make room for its holders and waiters."""
    op: int = Op.QUERY
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    after_change: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return QUERY_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "QueryRequest":
        values = list(QUERY_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


SLOT_MAP_REQUEST_LAYOUT = struct.Struct("<BBBBIHBB4xQQ64s")


class SlotMapRequest(NamedTuple):
    """Asks for a part of the map. Empty More records make room for it."""
    op: int = Op.SLOT_MAP
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    offset: int = 0
    unreachable: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return SLOT_MAP_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "SlotMapRequest":
        values = list(SLOT_MAP_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


HELD_REQUEST_LAYOUT = struct.Struct("<BBBBIHBB4xQ8x64s")


class HeldRequest(NamedTuple):
    """Asks for a page of held locks. Each empty More record makes room for one."""
    op: int = Op.HELD
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    page: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return HELD_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "HeldRequest":
        values = list(HELD_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


DESCRIBE_REQUEST_LAYOUT = struct.Struct("<BBBBIHBB4xQ8x64s")


class DescribeRequest(NamedTuple):
    """Sends a text in the More records. With a key it is that lock's full name, and without one the client's
    description."""
    op: int = Op.DESCRIBE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    text_bytes: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return DESCRIBE_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "DescribeRequest":
        values = list(DESCRIBE_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


TEXT_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBH2xQQ64s")


class TextRequest(NamedTuple):
    """A request with a text in its More records, or with empty More records that make room for the answer. It needs no
    request slot."""
    op: int = Op.NONE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    text_bytes: int = 0
    token: int = 0
    argument: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return TEXT_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "TextRequest":
        values = list(TEXT_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


KEEP_FOR_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBH2xQq64s")


class KeepForRequest(NamedTuple):
    """Keeps a hold for at least `for_ns` from now. Its text is the `secret` of a StoreReply, 8 bytes. The holder needs
    none. `sequence` rises with each new `keep_for` of the session, or is 0."""
    op: int = Op.KEEP_FOR
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    text_bytes: int = 0
    token: int = 0
    for_ns: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return KEEP_FOR_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "KeepForRequest":
        values = list(KEEP_FOR_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


END_KEPT_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBH2xQQ64s")


class EndKeptRequest(NamedTuple):
    """Stops keeping a lock. If a session still holds the lock, that hold continues as an ordinary hold."""
    op: int = Op.END_KEPT
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    text_bytes: int = 0
    token: int = 0
    secret: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return END_KEPT_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "EndKeptRequest":
        values = list(END_KEPT_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


SET_VALUE_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBH2xQQ64s")


class SetValueRequest(NamedTuple):
    """Its text is the hold's new value. Only the holder may set it."""
    op: int = Op.SET_VALUE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    text_bytes: int = 0
    token: int = 0
    serial: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return SET_VALUE_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "SetValueRequest":
        values = list(SET_VALUE_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


LIST_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBH2xQQ64s")


class ListRequest(NamedTuple):
    """Asks for a page of the locks whose names begin with `key`, which may be empty."""
    op: int = Op.LIST
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    more_count: int = 0
    text_bytes: int = 0
    token: int = 0
    page: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return LIST_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ListRequest":
        values = list(LIST_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


UNTYPED_REQUEST_LAYOUT = struct.Struct("<BBBBIHBBHHQq64s")


class UntypedRequest(NamedTuple):
    """Any request, with the field names of version 0.1.0. The test vectors use these names."""
    op: int = Op.NONE
    flags: int = 0
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    namespace_id: int = 0
    key_length: int = 0
    other_slot: int = 0
    permits: int = 0
    permits_max: int = 0
    argument: int = 0
    predicted_release_ns: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return UNTYPED_REQUEST_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "UntypedRequest":
        values = list(UNTYPED_REQUEST_LAYOUT.unpack_from(data, at))
        return cls._make(values)


ANY_REPLY_LAYOUT = struct.Struct("<BBBBI84xI")


class AnyReply(NamedTuple):
    """The fields of every reply and notice below. The status decides which record a reply is."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return ANY_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "AnyReply":
        values = list(ANY_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


GRANT_REPLY_LAYOUT = struct.Struct("<BBBBIQqq48xQ4xI")


class GrantReply(NamedTuple):
    """`ok` to an acquire, a conversion, a reclaim or a keep. For a group, More records follow with a Grant for each
    lock."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    token: int = 0
    lease_end_ns: int = 0
    term_ns: int = 0
    ticket: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return GRANT_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "GrantReply":
        values = list(GRANT_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


ITEM_REPLY_LAYOUT = struct.Struct("<BBBBIQqq8xHH36xQ4xI")


class ItemReply(NamedTuple):
    """`ok` to an acquire_item. A MovedGrantReply with a token has these two fields too."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    token: int = 0
    lease_end_ns: int = 0
    term_ns: int = 0
    item: int = 0
    suffix: int = 0
    ticket: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return ITEM_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ItemReply":
        values = list(ITEM_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


WAIT_REPLY_LAYOUT = struct.Struct("<BBBBI16xqII40xQII")


class WaitReply(NamedTuple):
    """`queued` or `not_ready`."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    term_ns: int = 0
    is_deadlocked: int = 0
    waiters_ahead: int = 0
    blocked_until_ns: int = 0
    wait_forecast_us: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return WAIT_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "WaitReply":
        values = list(WAIT_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


PARKED_REPLY_LAYOUT = struct.Struct("<BBBBIQ16xII52xI")


class ParkedReply(NamedTuple):
    """`parked`."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    place: int = 0
    is_deadlocked: int = 0
    evictions: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return PARKED_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ParkedReply":
        values = list(PARKED_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


CONFLICT_REPLY_LAYOUT = struct.Struct("<BBBBI28xI52xI")


class ConflictReply(NamedTuple):
    """`mode_conflict` to an acquire."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    lock_size: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return CONFLICT_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ConflictReply":
        values = list(CONFLICT_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


REDIRECT_REPLY_LAYOUT = struct.Struct("<BBBBIQ16xI44xQ4xI")


class RedirectReply(NamedTuple):
    """`wrong_owner`. Ask the owner, or try again shortly if it is unknown."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    owner: int = 0
    is_divided: int = 0
    epoch: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return REDIRECT_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "RedirectReply":
        values = list(REDIRECT_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


MOVED_GRANT_REPLY_LAYOUT = struct.Struct("<BBBBIQ16xI44xQ4xI")


class MovedGrantReply(NamedTuple):
    """`wrong_owner` to an acquire, if `owner` is 0."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    owner: int = 0
    is_divided: int = 0
    moved_token: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return MOVED_GRANT_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "MovedGrantReply":
        values = list(MOVED_GRANT_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


RELEASE_REPLY_LAYOUT = struct.Struct("<BBBBIQ48xqqQ4xI")


class ReleaseReply(NamedTuple):
    """`ok` to a release."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    next_token: int = 0
    clock_residual_ns: int = 0
    behaviour_residual_ns: int = 0
    next_ticket: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return RELEASE_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ReleaseReply":
        values = list(RELEASE_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


RECLAIM_LIST_REPLY_LAYOUT = struct.Struct("<BBBBIQqq48xQ4xI")


class ReclaimListReply(NamedTuple):
    """`ok` to a reclaim that lists its holds."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    reclaimed: int = 0
    lease_end_ns: int = 0
    term_ns: int = 0
    ticket: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return RECLAIM_LIST_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ReclaimListReply":
        values = list(RECLAIM_LIST_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


RENEW_REPLY_LAYOUT = struct.Struct("<BBBBIQqqII16xQB15xQ4xI")


class RenewReply(NamedTuple):
    """`ok` to a renewal."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    lost_token: int = 0
    lease_end_ns: int = 0
    term_ns: int = 0
    slots: int = 0
    evictions: int = 0
    waiting_slots: int = 0
    cannot_resume: int = 0
    hold_digest: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return RENEW_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "RenewReply":
        values = list(RENEW_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


CANCEL_REPLY_LAYOUT = struct.Struct("<BBBBIQ16xI56xI")


class CancelReply(NamedTuple):
    """`ok` to a cancel."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    released_token: int = 0
    is_divided: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return CANCEL_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "CancelReply":
        values = list(CANCEL_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


QUERY_REPLY_LAYOUT = struct.Struct("<BBBBIQqBB6xII16xQQqQII")


class QueryReply(NamedTuple):
    """`ok` to a query. The More records have a ClaimantRecord for as many holders and waiters as fit. For a past change
    they have only the newest holder."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    newest_token: int = 0
    lease_end_ns: int = 0
    is_suspended: int = 0
    has_healthy_waiter: int = 0
    holders: int = 0
    waiters: int = 0
    previous_change: int = 0
    value_serial: int = 0
    kept_until_ns: int = 0
    change: int = 0
    wait_forecast_us: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return QUERY_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "QueryReply":
        values = list(QUERY_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


TIME_REPLY_LAYOUT = struct.Struct("<BBBBI24xI4xqqQ28xI")


class TimeReply(NamedTuple):
    """The node's clock when it read the request."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    source: int = 0
    earliest_ns: int = 0
    latest_ns: int = 0
    sigma_ns: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return TIME_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "TimeReply":
        values = list(TIME_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


SLOT_MAP_REPLY_LAYOUT = struct.Struct("<BBBBIQ16xI44xQ4xI")


class SlotMapReply(NamedTuple):
    """The More records have the map's bytes from `offset` on."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    map_bytes: int = 0
    is_alone: int = 0
    own_address: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return SLOT_MAP_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "SlotMapReply":
        values = list(SLOT_MAP_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


HELD_REPLY_LAYOUT = struct.Struct("<BBBBIQ16xI56xI")


class HeldReply(NamedTuple):
    """The More records have a HeldRecord each."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    next_page: int = 0
    count_: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return HELD_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "HeldReply":
        values = list(HELD_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


STORE_REPLY_LAYOUT = struct.Struct("<BBBBIQ16xB7xqq36xI")


class StoreReply(NamedTuple):
    """`ok`, `not_stored` or `too_long`, to a request that changes what is stored of a hold."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    secret: int = 0
    obstacle: Obstacle = Obstacle.NONE
    longest_ns: int = 0
    kept_until_ns: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return STORE_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "StoreReply":
        values = list(STORE_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        values[6] = Obstacle(values[6])
        return cls._make(values)


VALUE_REPLY_LAYOUT = struct.Struct("<BBBBI24xI56xI")


class ValueReply(NamedTuple):
    """The More records have the value."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    text_bytes: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return VALUE_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ValueReply":
        values = list(VALUE_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


LIST_REPLY_LAYOUT = struct.Struct("<BBBBIQ40xQ28xI")


class ListReply(NamedTuple):
    """The More records have a ListedLock for each lock."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    next_page: int = 0
    suspended: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return LIST_REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ListReply":
        values = list(LIST_REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


HOLD_NOTICE_LAYOUT = struct.Struct("<BBBBIQ16xBB58xI")


class HoldNotice(NamedTuple):
    """A push about one hold: it was revoked or recalled, or its holder should step down."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    token: int = 0
    is_taken_back: int = 0
    cause_length: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return HOLD_NOTICE_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "HoldNotice":
        values = list(HOLD_NOTICE_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


PLACE_NOTICE_LAYOUT = struct.Struct("<BBBBIQ76xI")


class PlaceNotice(NamedTuple):
    """A push that tells a parked request to ask again."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    place: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return PLACE_NOTICE_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "PlaceNotice":
        values = list(PLACE_NOTICE_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


RENEWAL_NOTICE_LAYOUT = struct.Struct("<BBBBI8xqq60xI")


class RenewalNotice(NamedTuple):
    """A push that asks for a renewal."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    lease_end_ns: int = 0
    term_ns: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return RENEWAL_NOTICE_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "RenewalNotice":
        values = list(RENEWAL_NOTICE_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


REPLY_LAYOUT = struct.Struct("<BBBBIQqqIIqqQqqQII")


class Reply(NamedTuple):
    """Any reply, with the field names of version 0.1.0. Programs and the test vectors use these names. Where it is a
    grant, they are those of a GrantReply."""
    op: int = Op.NONE
    status: Status = Status.OK
    slot: int = NO_SLOT
    mode: int = Mode.EXCLUSIVE
    sequence: int = 0
    token: int = 0
    lease_end_ns: int = 0
    term_ns: int = 0
    holders: int = 0
    waiters: int = 0
    earliest_ns: int = 0
    latest_ns: int = 0
    sigma_ns: int = 0
    clock_residual_ns: int = 0
    behaviour_residual_ns: int = 0
    ticket: int = 0
    wait_forecast_us: int = 0
    map_version: int = 0

    def pack(self) -> bytes:
        return REPLY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "Reply":
        values = list(REPLY_LAYOUT.unpack_from(data, at))
        values[1] = Status(values[1])
        return cls._make(values)


GROUP_NAME_LAYOUT = struct.Struct("<HBB")


class GroupName(NamedTuple):
    """One lock of a group, or the lock of an early grant. Its key follows."""
    namespace_id: int = 0
    mode: int = Mode.EXCLUSIVE
    key_length: int = 0

    def pack(self) -> bytes:
        return GROUP_NAME_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "GroupName":
        values = list(GROUP_NAME_LAYOUT.unpack_from(data, at))
        return cls._make(values)


ITEM_RUN_LAYOUT = struct.Struct("<BH")


class ItemRun(NamedTuple):
    """Items whose names differ only by the number at their end. The name of the first follows."""
    name_length: int = 0
    followers: int = 0

    def pack(self) -> bytes:
        return ITEM_RUN_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ItemRun":
        values = list(ITEM_RUN_LAYOUT.unpack_from(data, at))
        return cls._make(values)


GRANT_LAYOUT = struct.Struct("<QQ")


class Grant(NamedTuple):
    """One lock of a granted group. A More record has 5 of them, and the rest of its body is 0."""
    token: int = 0
    ticket: int = 0

    def pack(self) -> bytes:
        return GRANT_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "Grant":
        values = list(GRANT_LAYOUT.unpack_from(data, at))
        return cls._make(values)


RECLAIM_ENTRY_LAYOUT = struct.Struct("<QQHHHBB")


class ReclaimEntry(NamedTuple):
    """One hold of a reclaim. Its key follows."""
    token: int = 0
    ticket: int = 0
    namespace_id: int = 0
    permits: int = 0
    permits_max: int = 0
    mode: int = Mode.EXCLUSIVE
    key_length: int = 0

    def pack(self) -> bytes:
        return RECLAIM_ENTRY_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ReclaimEntry":
        values = list(RECLAIM_ENTRY_LAYOUT.unpack_from(data, at))
        return cls._make(values)


HELD_RECORD_LAYOUT = struct.Struct("<QQqHHHB64s")


class HeldRecord(NamedTuple):
    """One held lock. It fills the body of a More record."""
    token: int = 0
    session_id: int = 0
    lease_end_ns: int = 0
    permits: int = 0
    permits_max: int = 0
    namespace_id: int = 0
    key_length: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return HELD_RECORD_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "HeldRecord":
        values = list(HELD_RECORD_LAYOUT.unpack_from(data, at))
        return cls._make(values)


LISTED_LOCK_LAYOUT = struct.Struct("<HBBIIQ")


class ListedLock(NamedTuple):
    """One lock that is in use. Its full name follows."""
    name_bytes: int = 0
    mode: int = Mode.EXCLUSIVE
    is_kept: int = 0
    holders: int = 0
    waiters: int = 0
    newest_token: int = 0

    def pack(self) -> bytes:
        return LISTED_LOCK_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ListedLock":
        values = list(LISTED_LOCK_LAYOUT.unpack_from(data, at))
        return cls._make(values)


CLAIMANT_RECORD_LAYOUT = struct.Struct("<BBHQQQqIIH16s")


class ClaimantRecord(NamedTuple):
    """One holder or waiter. Its description follows."""
    kind: int = ClaimantKind.NONE
    text_length: int = 0
    permits: int = 0
    client_id: int = 0
    session_id: int = 0
    token: int = 0
    lease_end_ns: int = 0
    since_ms: int = 0
    ipv4: int = 0
    udp_port: int = 0
    ipv6: bytes = b""

    def pack(self) -> bytes:
        return CLAIMANT_RECORD_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ClaimantRecord":
        values = list(CLAIMANT_RECORD_LAYOUT.unpack_from(data, at))
        return cls._make(values)


WILL_HEAD_LAYOUT = struct.Struct("<IIQQ32s")


class WillHead(NamedTuple):
    """The beginning of a will. A WillNode follows for each owner."""
    magic: int = WILL_MAGIC
    lock_delay_ms: int = 0
    client_id: int = 0
    client_life: int = 0
    key: bytes = b""

    def pack(self) -> bytes:
        return WILL_HEAD_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "WillHead":
        values = list(WILL_HEAD_LAYOUT.unpack_from(data, at))
        return cls._make(values)


WILL_NODE_LAYOUT = struct.Struct("<16sH")


class WillNode(NamedTuple):
    """One owner in a will."""
    address: bytes = b""
    udp_port: int = 0

    def pack(self) -> bytes:
        return WILL_NODE_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "WillNode":
        values = list(WILL_NODE_LAYOUT.unpack_from(data, at))
        return cls._make(values)


WITNESS_RECORD_LAYOUT = struct.Struct("<BBBBIQQ16s12sB43x")


class WitnessRecord(NamedTuple):
    """The first record of an agent's report, and of the answer."""
    op: int = Op.WITNESS
    fate: int = Fate.ALIVE
    slot: int = NO_SLOT
    has_failed: int = 0
    time_ms: int = 0
    client_life: int = 0
    session_id: int = 0
    host: bytes = b""
    path: bytes = b""
    has_closed: int = 0

    def pack(self) -> bytes:
        return WITNESS_RECORD_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "WitnessRecord":
        values = list(WITNESS_RECORD_LAYOUT.unpack_from(data, at))
        return cls._make(values)


PROGRAM_REPORT_LAYOUT = struct.Struct("<IB15sffI")


class ProgramReport(NamedTuple):
    """What a program tells the agent about itself."""
    magic: int = REPORT_MAGIC
    kind: int = 0
    name: bytes = b""
    amount_used: float = 0
    amount_limit: float = 0
    within_ms: int = 0

    def pack(self) -> bytes:
        return PROGRAM_REPORT_LAYOUT.pack(*self)

    @classmethod
    def unpack(cls, data: bytes, at: int = 0) -> "ProgramReport":
        values = list(PROGRAM_REPORT_LAYOUT.unpack_from(data, at))
        return cls._make(values)
