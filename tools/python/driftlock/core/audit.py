"""Audit: a safety net for bugs. It compares a session's holds with the node's at each renewal, and repairs a
difference that lasts. docs/protocol.md, "Comparing holds".

Invariant: nothing is repaired unless the repairs add up to exactly that difference."""

from typing import NamedTuple

from .. import protocol, wire
from ..slots import slot_of
from ..wire import NO_SLOT, Op, Reply, Status, digest_of_hold
from .call import PAGE_RECORDS, Call, Name
from .hold import Claim
from .locking import Locking
from .operation import Operation
from .session import Session

_WORD = 1 << 64


class _Listing(NamedTuple):
    difference: int
    map_version: int
    unlisted: set[int]  # tokens that have been held since the start
    strays: dict[int, Name]


class Audit:
    def __init__(self, session: Session, locking: Locking) -> None:
        self._session, self._locking, self._holds = session, locking, locking.holds
        self._difference = 0  # the node's digest minus ours, at the last renewal
        self._compared_ns = 0
        self._is_listing = False

    def compare(self, renewal: protocol.RenewReply, should_agree: bool, now_ns: int) -> None:
        attached = self._holds.attachment_of(self._session)
        untold = {hold.token for hold in self._locking.early.untold() if hold in attached.holds}
        ours = attached.digest - sum(map(digest_of_hold, untold)) + sum(map(digest_of_hold, self._releasing()))
        before = self._difference
        self._difference = (renewal.hold_digest - ours) % _WORD if should_agree and not self._holds.loose else 0
        is_lasting = self._difference == before != 0
        if is_lasting and not self._is_listing and not self._has_old_request(renewal.waiting_slots):
            self._ask(_Listing(before, renewal.map_version, {hold.token for hold in attached.holds} - untold, {}), 0)
        self._compared_ns = now_ns

    def _releases(self) -> list[Operation]:
        return [each for each in self._locking.operations.active if each.op == Op.RELEASE]

    def _releasing(self) -> set[int]:
        return {each.hold.token for each in self._releases() if each.hold and each.hold.place.session is self._session}

    def _has_old_request(self, waiting_slots: int) -> bool:
        """Whether a request may have caused the difference at the previous renewal, or is about to end it."""
        return (any(each.wait_until_ns <= self._compared_ns or not each.hold for each in self._releases()) or
                any(call.started_ns <= self._compared_ns and not waiting_slots >> call.slot & 1
                    for call in self._session.calls if call.slot and call.slot != NO_SLOT))

    def _ask(self, listing: _Listing, start: int) -> None:
        def answered(call: Call, reply: Reply) -> None:
            self._is_listing = False
            if reply.status == Status.OK and reply.map_version == listing.map_version:
                self._take_page(listing, wire.parse_held(call.more), protocol.HeldReply.unpack(reply.pack()).next_page)

        self._is_listing = True
        fields = {"page": start, "more_count": PAGE_RECORDS, "flags": protocol.OF_THIS_SESSION}
        self._session.start(Call(Op.HELD, dict, answered), fields, NO_SLOT)

    def _take_page(self, listing: _Listing, page: list[wire.HeldLock], following: int) -> None:
        for held in page:
            if held.token not in self._holds.by_token and held.token not in self._releasing():
                listing.strays[held.token] = held.namespace_id, held.key
            listing.unlisted.discard(held.token)
        if following:
            return self._ask(listing, following)
        lost = sorted(listing.unlisted & self._holds.by_token.keys())
        strays = sorted(listing.strays.keys() - self._holds.by_token.keys())
        if (sum(map(digest_of_hold, strays)) - sum(map(digest_of_hold, lost))) % _WORD != listing.difference:
            return
        self._session.repairs += len(lost) + len(strays)
        for token in lost:
            self._holds.revoke(token)
        for token in strays:
            name = listing.strays[token]
            self._locking.submit(Operation(Op.RELEASE, (Claim(name, slot_of(*name)),), argument=token))
