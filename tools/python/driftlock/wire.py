"""Layouts of docs/protocol.md: datagrams out and in. Numbers are little-endian, structures packed."""

import enum
import hashlib
import hmac
import struct
from struct import error as StructError  # noqa: F401
from typing import NamedTuple

from .highway import mac

HEADER = struct.Struct("<4sBBHQQqIIBBBBI")
RECORD_BYTES = 96
RECORDS_MAX = 12  # of a datagram that is sent: 1216 bytes pass a link of MTU 1280
MAC_BYTES = 16
KEY_BYTES_MAX = 64
GROUP_MAX = 16
NO_SLOT = 255
UNKNOWN_ERROR = 0xFFFFFFFF

_REQUEST = struct.Struct("<BBBBIHBBHHQq64s")
_REPLY = struct.Struct("<BBBBIQqqIIqqQqqQII")
_GRANT = struct.Struct("<QQ")
_GRANTS_A_RECORD = 5
_HELD = struct.Struct("<QQqHHHB64s")
RECLAIM_ENTRY = struct.Struct("<QQHHHBB")
_OPEN_REQUEST = struct.Struct("<BBBBI16s16sq34xH12x")
_OPEN_REPLY = struct.Struct("<BBBBIQ16s16sqqI28x")
TAKE_OVER = 1     # flags of an acquire
OWN_HOLD = 8      # nobody else of the session has it with this one
WAITED_ON = 16    # predicted_release_ns is since when it has waited: see docs/protocol.md
MAY_PARK = 128
FROM_PLACE = 2    # predicted_release_ns is where it was parked
NEXT_CHANGE = 1   # flag of a query
OF_THIS_SESSION = 1  # flag of HELD
NAMES_IN_KEY = 32  # flag of a group: its names begin in its own record
HELD_NO_MORE = 4   # flags of a release
GRANT_AGAIN = 64
WITH_IPV6 = 1      # flag of a request for the slot map
IN_RUNS = 2
SEPARATE_HOLDS = 1  # features of a node
NAMES_CLIENTS = 2   # it takes descriptions, and tells them to who asks about a lock
PACKS_GROUPS = 4    # it takes NAMES_IN_KEY
ENCRYPTS = 8        # this session
USES_AES_GCM = 512  # this session
PARKS_WAITS = 32
TELLS_HOLDS = 64
RECLAIMS_MANY = 128
HEARS_AGENTS = 256
HEARS_LOSSES = 4    # flags of an open
ENCRYPTED = 8
OFFERS_AES_GCM = 32


class Kind(enum.IntEnum):
    REQUEST = 0
    REPLY = 1
    PUSH = 2
    ERROR = 3


class Op(enum.IntEnum):
    NOTICE = 0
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
    SLOT_MAP = 17
    HELD = 18
    DESCRIBE = 19
    RECLAIM_COMPLETE = 20
    PLACE = 21
    STEP_DOWN = 23


PAGED = Op.SLOT_MAP, Op.HELD


class Mode(enum.IntEnum):
    EXCLUSIVE = 0
    SHARED = 1
    SEMAPHORE = 2


class Status(enum.IntEnum):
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
    UNKNOWN = 255

    @classmethod
    def _missing_(cls, value):
        return cls.UNKNOWN


class Header(NamedTuple):
    kind: int
    session_id: int
    nonce: int
    time_ns: int
    residence_ns: int
    error_ns: int
    op_count: int
    status: Status
    epoch: int


class Request(NamedTuple):
    op: int
    flags: int
    slot: int
    mode: int
    sequence: int
    namespace_id: int
    key: bytes
    other_slot: int
    permits: int
    permits_max: int
    argument: int
    predicted_release_ns: int


class Reply(NamedTuple):
    op: int
    status: Status
    slot: int
    mode: int
    sequence: int
    token: int
    lease_end_ns: int
    term_ns: int
    holders: int
    waiters: int
    earliest_ns: int
    latest_ns: int
    sigma_ns: int
    clock_residual_ns: int
    behaviour_residual_ns: int
    ticket: int
    wait_forecast_us: int
    map_version: int


class HeldLock(NamedTuple):
    """A lock that some program with the client's key holds. `session_id` is 0 where it has moved to another
    node, or its node has restarted, and its program has not come for it yet."""
    token: int
    session_id: int
    lease_end_ns: int
    permits: int
    permits_max: int
    namespace_id: int
    key: bytes

    @property
    def mode(self) -> Mode:
        if self.permits_max != 0xFFFF:
            return Mode.SEMAPHORE
        return Mode.EXCLUSIVE if self.permits == 0xFFFF else Mode.SHARED


class OpenReply(NamedTuple):
    status: Status
    slots: int
    session_id: int
    node_nonce: bytes
    cookie: bytes
    term_ns: int
    lease_end_ns: int
    features: int
    hold_max_ms: int = 0


def request(op, *, slot=NO_SLOT, mode=Mode.EXCLUSIVE, sequence=0, namespace_id=0, key=b"",
            other_slot=0, permits=0, permits_max=0, argument=0, predicted_release_ns=0, flags=0):
    """One request record, 96 bytes."""
    return _REQUEST.pack(op, flags, slot, mode, sequence, namespace_id, len(key), other_slot, permits,
                         permits_max, argument, predicted_release_ns, key)


def group_request(members, may_pack=False, flags=0, **fields):
    """An acquire of several locks and the records that name them. `members`: dicts of namespace_id, mode
    and key."""
    names = b"".join(struct.pack("<HBB", member["namespace_id"], member["mode"], len(member["key"])) +
                     member["key"] for member in members)
    body = RECORD_BYTES - 1
    key = bytes(KEY_BYTES_MAX)
    if may_pack and len(names) > (RECORDS_MAX - 1) * body:
        key, names, flags = names[:KEY_BYTES_MAX], names[KEY_BYTES_MAX:], flags | NAMES_IN_KEY
    count = max(-(-len(names) // body), -(-len(members) // _GRANTS_A_RECORD))
    more = b"".join(bytes([Op.MORE]) + names[i * body:(i + 1) * body].ljust(body, b"\0")
                    for i in range(count))
    head = request(Op.ACQUIRE_GROUP, other_slot=count, permits=len(members), flags=flags, **fields)
    return head[:-KEY_BYTES_MAX] + key + more


def parse_request(record):
    op, flags, slot, mode, sequence, space, length, *numbers, key = _REQUEST.unpack_from(record)
    return Request(op, flags, slot, mode, sequence, space, key[:length], *numbers)


def name_of(fields):
    """Of the lock that a request asks for: namespace and key."""
    first = fields["members"][0] if "members" in fields else fields
    return struct.pack("<I", first.get("namespace_id", 0)) + bytes(first.get("key", b""))


def signed(number):
    """A number of 64 bits, as the last field of a request has it."""
    return number - (1 << 64) if number >> 63 else number


def digest_of_hold(token: int) -> int:
    """The digest of a session's holds is the sum of these, modulo 2**64."""
    mixed = token * 0x9E3779B97F4A7C15 % (1 << 64)
    return ((mixed ^ mixed >> 32) << 24) + 1


def replies(records):
    """(record, the `more` records after it) of each answer in a datagram."""
    at = 0
    while at < len(records):
        end = at + RECORD_BYTES
        while end < len(records) and records[end] == Op.MORE:
            end += RECORD_BYTES
        yield records[at:at + RECORD_BYTES], records[at + RECORD_BYTES:end]
        at = end


def parse_group(records):
    """The members of a group_request."""
    names = bodies(records[RECORD_BYTES:])
    if parse_request(records).flags & NAMES_IN_KEY:
        names = records[RECORD_BYTES - KEY_BYTES_MAX:RECORD_BYTES] + names
    members, at = [], 0
    for _ in range(parse_request(records).permits):
        space, mode, length = struct.unpack_from("<HBB", names, at)
        members.append({"namespace_id": space, "mode": mode, "key": names[at + 4:at + 4 + length]})
        at += 4 + length
    return members


def bodies(more):
    """What `more` records carry, put together."""
    return b"".join(more[i + 1:i + RECORD_BYTES] for i in range(0, len(more), RECORD_BYTES))


def parse_held(more):
    """HeldLocks, from the records after such a reply."""
    found = [_HELD.unpack_from(more, i + 1) for i in range(0, len(more), RECORD_BYTES)]
    return [HeldLock(*fields, key[:length]) for *fields, length, key in found if length]


def parse_grants(more):
    """(token, ticket) of each member, from the records after a group's reply."""
    return [_GRANT.unpack_from(more, i + 1 + j * _GRANT.size)
            for i in range(0, len(more), RECORD_BYTES) for j in range(_GRANTS_A_RECORD)]


def page_request(op, start=0, silent_owner=0, flags=0):
    """Asks for a part of something long: the slot map, from that byte on."""
    more = RECORDS_MAX - 1
    flags = WITH_IPV6 | IN_RUNS if op == Op.SLOT_MAP else flags
    return request(op, flags=flags, other_slot=more, argument=start, predicted_release_ns=silent_owner) + \
        (bytes([Op.MORE]) + bytes(RECORD_BYTES - 1)) * more


def text_request(op, text, **fields):
    """A text in the records that follow a request."""
    body = RECORD_BYTES - 1
    parts = [text[at:at + body] for at in range(0, len(text), body)] or [b""]
    return request(op, other_slot=len(parts), argument=len(text), **fields) + \
        b"".join(bytes([Op.MORE]) + part.ljust(body, b"\0") for part in parts)


def query_request(who, **fields):
    """`who`: with room for who holds and who waits."""
    more = RECORDS_MAX - 1 if who else 0
    return request(Op.QUERY, other_slot=more, **fields) + (bytes([Op.MORE]) + bytes(RECORD_BYTES - 1)) * more


def endpoint_of(word):
    """Of an owner: IPv4 address * 65536 + port."""
    address = word >> 16
    return ".".join(str(address >> shift & 0xFF) for shift in (24, 16, 8, 0)), word & 0xFFFF


def word_of(endpoint):
    return int.from_bytes(bytes(int(part) for part in endpoint[0].split(".")), "big") << 16 | endpoint[1]


def open_request(slots, client_nonce, cookie, term_ns, lock_delay_ms=0, namespace=0):
    return _OPEN_REQUEST.pack(Op.OPEN, HEARS_LOSSES, slots, 0, lock_delay_ms, client_nonce, cookie, term_ns, namespace)


def datagram(key, records, *, session_id, nonce, time_ns, epoch=0):
    """A whole request datagram around one request, signed with `key`, or encrypted by a Seal."""
    length = HEADER.size + len(records) + MAC_BYTES
    signed = HEADER.pack(b"DLK1", 1, Kind.REQUEST, length, session_id, nonce, time_ns, 0,
                         UNKNOWN_ERROR, 0, 0, len(records) // RECORD_BYTES, 0, epoch) + records
    return key.close(signed) if hasattr(key, "close") else signed + mac(key, signed)


def parse(data, key):
    """(header, records) of an answer signed with `key`; None for anything else. An error has
    no record and no signature: it is a hint."""
    if len(data) < HEADER.size:
        return None
    (magic, version, kind, length, session_id, nonce, time_ns, residence_ns, error_ns, _, _, count,
     status, epoch) = HEADER.unpack_from(data)
    if magic != b"DLK1" or version != 1 or length != len(data) or kind == Kind.REQUEST:
        return None
    header = Header(kind, session_id, nonce, time_ns, residence_ns, error_ns, count,
                    Status(status), epoch)
    if kind == Kind.ERROR:
        return (header, b"") if length == HEADER.size else None
    if length != HEADER.size + RECORD_BYTES * count + MAC_BYTES or count == 0:
        return None
    if hasattr(key, "open"):
        plain = key.open(data)
        return plain and (header, plain[HEADER.size:])
    if not hmac.compare_digest(mac(key, data[:-MAC_BYTES]), data[-MAC_BYTES:]):
        return None
    return header, data[HEADER.size:-MAC_BYTES]


def parse_reply(records):
    op, status, *rest = _REPLY.unpack_from(records)
    return Reply(op, Status(status), *rest)


def with_public_key(open_record: bytes, key: bytes, flags: int = 0) -> bytes:
    return bytes([open_record[0], open_record[1] | ENCRYPTED | flags]) + open_record[2:48] + key + open_record[80:]


def public_key_of(open_reply: bytes) -> bytes:
    return open_reply[32:48] + open_reply[68:84]


def parse_open_reply(record):
    _, status, slots, _, hold_max_ms, *rest = _OPEN_REPLY.unpack_from(record)
    return OpenReply(Status(status), slots, *rest, hold_max_ms)


def session_key(client_key, client_nonce, node_nonce, session_id):
    material = (b"driftlock v1 session" + client_nonce + node_nonce +
                struct.pack("<Q", session_id))
    return hashlib.blake2b(material, digest_size=32, key=client_key).digest()
