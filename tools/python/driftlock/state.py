"""LockState: who has a lock and who waits for it, as a node reports it."""

from typing import NamedTuple

from . import wire
from .addresses import ipv6_endpoint, text_of
from .protocol import CLAIMANT_RECORD_LAYOUT, LISTED_LOCK_LAYOUT, ClaimantKind, ClaimantRecord, ListedLock, QueryReply
from .wire import Mode, Status

_KINDS = {1: "holds", 2: "waits", 3: "kept for a group", 4: "granted early"}


class Claimant(NamedTuple):
    """Somebody who holds a lock or waits for it; texts are empty if it has sent none."""
    kind: str  # "holds", "waits", "kept for a group" that waits for other locks, or "granted early"
    client_id: int
    session_id: int
    token: int
    since: float  # seconds for which it has held, or waited
    address: str
    host: str
    process: str
    program: str
    text: str

    @property
    def who(self) -> str:
        """For people: "nightly.py, process 4711 on web1: for the release"."""
        where = " ".join(part for part in (self.process and f"process {self.process}",
                                           self.host and f"on {self.host}") if part)
        return ": ".join(part for part in (", ".join(part for part in (self.program, where) if part), self.text)
                         if part)


class LockState(NamedTuple):
    """wire.Reply of a query, and who it is: `client_id`, `who` and `address` are the newest holder's."""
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
    client_id: int = 0
    who: str = ""
    address: str = ""
    claimants: tuple[Claimant, ...] = ()
    follows_gap: bool = False  # in a watch: changes before this one may have been missed
    value: str = ""  # the newest holder's
    has_value: bool = False
    kept_until_ns: int = 0  # TAI; 0 if the newest holder's lock is not kept


class LockInUse(NamedTuple):
    """A lock that somebody holds or waits for. `mode`, `token` and `is_kept` are of its newest holder."""
    name: str
    mode: Mode
    holders: int
    waiters: int
    token: int
    is_kept: bool


def lock_state(reply: wire.Reply, page: bytes) -> LockState:
    claimants = parse_claimants(page)
    told = QueryReply.unpack(reply.pack())
    state = LockState(*reply, claimants=claimants, has_value=told.value_serial != 0, kept_until_ns=told.kept_until_ns)
    newest = next((each for each in claimants if each.token == reply.token != 0), None)
    return state._replace(client_id=newest.client_id, who=newest.who, address=newest.address) if newest else state


def parse_listed(page: bytes) -> list[LockInUse]:
    found, at = [], 0
    while at + LISTED_LOCK_LAYOUT.size <= len(page) and (entry := ListedLock.unpack(page, at)).name_bytes:
        at += LISTED_LOCK_LAYOUT.size + entry.name_bytes
        found.append(LockInUse(page[at - entry.name_bytes:at].decode(errors="surrogateescape"), Mode(entry.mode),
                               entry.holders, entry.waiters, entry.newest_token, entry.is_kept != 0))
    return found


def parse_claimants(text: bytes) -> tuple[Claimant, ...]:
    """Holders first, then waiters, in order of arrival."""
    found, at = [], 0
    while at + CLAIMANT_RECORD_LAYOUT.size <= len(text):
        entry = ClaimantRecord.unpack(text, at)
        if entry.kind == ClaimantKind.NONE:
            break
        at += CLAIMANT_RECORD_LAYOUT.size
        lines = text[at:at + entry.text_length].decode(errors="replace").split("\n")
        at += entry.text_length
        said = dict(line.split("=", 1) for line in lines if "=" in line)
        address = (ipv6_endpoint(entry.ipv6, entry.udp_port) if any(entry.ipv6)
                   else wire.endpoint_of(entry.ipv4 << 16 | entry.udp_port))
        found.append(Claimant(_KINDS.get(entry.kind, "holds"), entry.client_id, entry.session_id, entry.token,
                              entry.since_ms / 1e3, text_of(address),
                              *(said.get(name, "") for name in ("host", "process", "program", "text"))))
    return tuple(found)
