"""SlotMap: who serves each slot. docs/protocol.md, "Slots"."""

import struct

from ..addresses import Endpoint, OwnerAddresses
from ..slots import SLOTS


class SlotMap:
    """Version 0 is the map of a node that is alone, or the empty map. An owner is None if nobody serves the slot."""

    def __init__(self, version: int, owners: list[Endpoint | None], epochs: list[int]) -> None:
        self.version, self.owners, self.epochs = version, owners, epochs
        self.serving = [owner for owner in dict.fromkeys(owners) if owner]


def map_of_one(owner: Endpoint | None) -> SlotMap:
    return SlotMap(0, [owner] * SLOTS, [0] * SLOTS)


def parse_map(version: int, text: bytes, addresses: OwnerAddresses) -> SlotMap:
    count, slots = struct.unpack_from("<HH", text)
    at = 4 + 8 * count
    places = list(struct.unpack_from(f"<{slots}H", text, at))
    epochs = list(struct.unpack_from(f"<{slots}I", text, at + 2 * slots))
    at += 6 * slots
    while len(places) < SLOTS:  # in runs
        length, place, epoch = struct.unpack_from("<HHI", text, at)
        places += [place] * length
        epochs += [epoch] * length
        at += 8
    owners = [addresses.learn(word, text[at + 16 * index:][:16])
              for index, word in enumerate(struct.unpack_from(f"<{count}Q", text, 4))]
    return SlotMap(version, [owners[place] for place in places], epochs)
