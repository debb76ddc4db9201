"""Hold: one lock that the client holds."""

from dataclasses import dataclass
from typing import NamedTuple

from ..wire import Mode, digest_of_hold
from .call import Fields, Name, named
from .lease import Deadline
from .link import Link
from .session import Session


class Claim(NamedTuple):
    name: Name
    slot: int
    mode: Mode = Mode.EXCLUSIVE
    permits: int = 0
    permits_max: int = 0

    def fields(self) -> Fields:
        return {**named(self.name), "mode": self.mode, "permits": self.permits, "permits_max": self.permits_max}


class Place(NamedTuple):
    """Where a node last confirmed a hold. If the slot's epoch is another by now, the slot has been away."""
    link: Link
    session: Session
    map_version: int
    epoch: int


@dataclass(slots=True, eq=False)
class Hold:
    """Any thread may read `token` and `deadline`."""
    claim: Claim
    token: int
    ticket: int
    place: Place
    deadline: Deadline
    user: object = None  # the acquire that was granted this hold; None for an unused early grant
    was_shown: bool = False  # a reclaim was sent, so a node other than that of `place` may have it
    has_ended: bool = False
    should_step_down: bool = False
    end_flag: int = 0  # tells the history why it is released: OVERLONG or GIVEN_UP


class Attachment:
    """The holds that follow one session's lease."""

    def __init__(self) -> None:
        self.deadline = Deadline(0)
        self.holds: dict[Hold, None] = {}
        self.digest = 0

    def add(self, hold: Hold) -> None:
        self.holds[hold], hold.deadline = None, self.deadline
        self.digest += digest_of_hold(hold.token)

    def remove(self, hold: Hold) -> None:
        del self.holds[hold]
        self.digest -= digest_of_hold(hold.token)
