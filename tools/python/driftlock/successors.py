"""Successors: when an owner has failed, those who have its slots wait for every client that it had listed. This
one tells them as soon as it has reclaimed all that it holds.

Invariant: after that word the program is given no lock that a former owner has granted."""

from collections.abc import Iterable, Mapping

from .held import Hold
from .slots import SLOTS, SlotMap

Endpoint = tuple[str, int]


class Successors:
    """Its owner keeps threads apart."""

    def __init__(self) -> None:
        self._map: SlotMap | None = None
        self._told_by: SlotMap | None = None
        self._due: set[Endpoint] = set()

    def follow(self, slot_map: SlotMap | None, asked: Mapping[Endpoint, bool]) -> None:
        """`asked`: the nodes with which the client has had sessions, and whether they answer."""
        before, self._map = self._map, slot_map
        if slot_map is None or before is slot_map:
            return
        if before is None:  # its first node may have failed before it told the map
            if any(not answers and node not in slot_map.serving() for node, answers in asked.items()):
                self._due.update(slot_map.serving())
        elif (before.serving() - slot_map.serving()).intersection(asked):
            self._due.update(slot_map.owner_of(slot) for slot in range(SLOTS)
                             if slot_map.epoch_of(slot) != before.epoch_of(slot))
        self._due &= slot_map.serving()

    def take_due(self, holds: Iterable[Hold]) -> tuple[set[Endpoint], int]:
        """Who is to be told now, and by which version of the map."""
        slot_map = self._map
        if not self._due or slot_map is None or None in slot_map.serving():
            return set(), 0
        if any(hold.left_ns() > 0 and _has_left(hold, slot_map) for hold in holds):
            return set(), 0
        due, self._due, self._told_by = self._due, set(), slot_map
        return due, slot_map.version

    def is_too_late(self, hold: Hold) -> bool:
        """Whether another may have this fresh grant by now."""
        return self._told_by is not None and _has_left(hold, self._told_by)


def _has_left(hold: Hold, slot_map: SlotMap) -> bool:
    place = hold.place
    return bool(place.epoch < slot_map.epoch_of(hold.slot) and place.session.address != slot_map.owner_of(hold.slot))
