"""Layouts of docs/protocol.md: datagrams out and in. Numbers are little-endian, structures packed."""

import hashlib
import hmac
import socket
import struct
from typing import NamedTuple

from . import protocol
from .highway import mac
from .protocol import (KEY_BYTES_MAX, MAC_BYTES, NO_SLOT, RECORD_BYTES, UNKNOWN_ERROR,  # noqa: F401
                       Kind, Mode, Op, Reply, Status)

HEADER = struct.Struct("<4s" + protocol.HEADER_LAYOUT.format[2:])  # with the magic as bytes
_STAMP_SOURCE_AT = 41
BODY_BYTES = RECORD_BYTES - 1
_GRANTS_A_RECORD = BODY_BYTES // protocol.GRANT_LAYOUT.size

PAGED = Op.SLOT_MAP, Op.HELD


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
    return protocol.UntypedRequest(op, flags, slot, mode, sequence, namespace_id, len(key), other_slot, permits,
                                   permits_max, argument, predicted_release_ns, key).pack()


def continued(text, count=0):
    """The More records that carry a text; at least `count` of them."""
    count = max(count, -(-len(text) // BODY_BYTES))
    return b"".join(protocol.More(body=text[i * BODY_BYTES:(i + 1) * BODY_BYTES]).pack() for i in range(count))


def group_request(members, flags=0, *, argument=0, **fields):
    """An acquire of several locks and the records that name them. `members`: dicts of namespace_id, mode
    and key. `fields`: of an AcquireGroupRequest; `argument` is its wait_ns, too."""
    names = b"".join(protocol.GroupName(member["namespace_id"], member["mode"], len(member["key"])).pack() +
                     member["key"] for member in members)
    key = b""
    if len(names) > (protocol.OPS_SENT_MAX - 1) * BODY_BYTES:
        key, names, flags = names[:KEY_BYTES_MAX], names[KEY_BYTES_MAX:], flags | protocol.NAMES_IN_KEY
    if "waiting_since_ns" in fields:  # see RepeatedWaitRequest
        fields["predicted_release_ns"] = fields.pop("waiting_since_ns")
    more = continued(names, -(-len(members) // _GRANTS_A_RECORD))
    return protocol.AcquireGroupRequest(flags=flags, key=key, more_count=len(more) // RECORD_BYTES,
                                        lock_count=len(members), **{"wait_ns": argument, **fields}).pack() + more


def parse_request(record):
    fields = protocol.UntypedRequest.unpack(record)._asdict()
    fields["key"] = fields["key"][:fields.pop("key_length")]
    return Request(**fields)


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
    group = protocol.AcquireGroupRequest.unpack(records)
    if group.flags & protocol.NAMES_IN_KEY:
        names = group.key + names
    members = []
    for _ in range(group.lock_count):
        name, names = protocol.GroupName.unpack(names), names[protocol.GROUP_NAME_LAYOUT.size:]
        members.append({"namespace_id": name.namespace_id, "mode": name.mode, "key": names[:name.key_length]})
        names = names[name.key_length:]
    return members


def bodies(more):
    """What `more` records carry, put together."""
    return b"".join(more[i + 1:i + RECORD_BYTES] for i in range(0, len(more), RECORD_BYTES))


def parse_held(more):
    """HeldLocks, from the records after such a reply."""
    found = [protocol.HeldRecord.unpack(more, i + 1) for i in range(0, len(more), RECORD_BYTES)]
    return [HeldLock(each.token, each.session_id, each.lease_end_ns, each.permits, each.permits_max,
                     each.namespace_id, each.key[:each.key_length]) for each in found if each.key_length]


def parse_grants(more):
    """(token, ticket) of each member, from the records after a group's reply."""
    return [protocol.Grant.unpack(more, i + 1 + j * protocol.GRANT_LAYOUT.size)
            for i in range(0, len(more), RECORD_BYTES) for j in range(_GRANTS_A_RECORD)]


def endpoint_of(word):
    """Of an owner: IPv4 address * 65536 + port."""
    return socket.inet_ntoa(struct.pack(">I", word >> 16 & 0xFFFFFFFF)), word & 0xFFFF


def word_of(endpoint):
    return int.from_bytes(socket.inet_aton(endpoint[0]), "big") << 16 | endpoint[1]


def open_request(slots, client_nonce, cookie, term_ns, lock_delay_ms=0, namespace=0, resume_root=0):
    return protocol.OpenRequest(flags=protocol.HEARS_LOSSES, slots=slots, lock_delay_ms=lock_delay_ms,
                                client_nonce=client_nonce, cookie=cookie, term_ns=term_ns,
                                namespace_id=namespace, resume_root=resume_root).pack()


def datagram(key, records, *, session_id, nonce, time_ns, epoch=0, stamp_source=0):
    """A whole request datagram around one request, signed with `key`, or encrypted by a Seal."""
    length = HEADER.size + len(records) + MAC_BYTES
    signed = protocol.Header(length=length, session_id=session_id, nonce=nonce, time_ns=time_ns,
                             op_count=len(records) // RECORD_BYTES, epoch=epoch,
                             stamp_source=stamp_source).pack() + records
    return key.close(signed) if hasattr(key, "close") else signed + mac(key, signed)


def clock_steps(data: bytes) -> int:
    """How often the clock of an answer's node has stepped, if the request had the stamp_source STEP_UNIT."""
    return data[_STAMP_SOURCE_AT] // protocol.STEP_UNIT


def parse(data, key):
    """(header, records) of an answer signed with `key`; None for anything else. An error has
    no record and no signature: it is a hint."""
    if len(data) < HEADER.size:
        return None
    full = protocol.Header.unpack(data)
    kind, length, count = full.kind, full.length, full.op_count
    if full.magic != protocol.MAGIC or full.version != protocol.VERSION or length != len(data) or kind == Kind.REQUEST:
        return None
    header = Header(kind, full.session_id, full.nonce, full.time_ns, full.residence_ns, full.error_ns, count,
                    Status(full.status), full.epoch)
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
    return Reply.unpack(records)


def with_public_key(open_record: bytes, key: bytes, flags: int = 0) -> bytes:
    plain = protocol.OpenRequest.unpack(open_record)
    return plain._replace(flags=plain.flags | protocol.ENCRYPTED | flags, public_key=key).pack()


def public_key_of(open_reply: bytes) -> bytes:
    reply = protocol.OpenReply.unpack(open_reply)
    return reply.cookie + reply.public_key_end


def parse_open_reply(record):
    reply = protocol.OpenReply.unpack(record)
    return OpenReply._make(getattr(reply, name) for name in OpenReply._fields)


def session_key(client_key, client_nonce, node_nonce, session_id):
    material = (b"driftlock v1 session" + client_nonce + node_nonce +
                struct.pack("<Q", session_id))
    return hashlib.blake2b(material, digest_size=32, key=client_key).digest()
