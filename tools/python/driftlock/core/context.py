"""What all parts of a core share: its settings, the time, and its output."""

import enum
import math
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from ..addresses import Endpoint
from ..keys import ClientKey
from ..protocol import RESUME_UNIT_MS

MS = 1_000_000
NEVER = (1 << 63) - 1
USUAL_GRACE_NS = 1000 * MS


class Admission(enum.Enum):
    """Whether new acquires are sent, wait in the client, or end as SESSION_ENDED."""
    OPEN, PAUSED, SHUT = range(3)


def least_gap_ns(term_ns: int) -> int:
    """The least time between two renewals, or two repeats of a request."""
    return min(max(term_ns // 5, MS), 20 * MS)


class Settings(NamedTuple):
    term_ns: int = 0
    lock_delay_ms: int = 0
    early_grants: bool = False
    description: bytes = b""
    request_slots: int = 16
    drift: float = 1e-3  # bounds the rate error of the local clock
    namespace: int = 0  # whose longest hold applies
    resume_within_ns: int = 0
    added_term_ns: int = 0  # the part of term_ns that is for a grace; renewals are timed by the rest
    has_grace: bool = False  # a program that checks its locks is told a grace early

    def plain_term_ns(self, granted_ns: int) -> int:
        return min(granted_ns, self.term_ns - self.added_term_ns) if self.added_term_ns else granted_ns

    def grace_ns(self, granted_ns: int) -> int:
        """Of every lock. Renewals come earlier by as much, so a short term leaves a shorter grace."""
        term_ns = self.plain_term_ns(granted_ns) if self.has_grace else 0
        return max(min(term_ns // 5, term_ns // 3 - least_gap_ns(term_ns), USUAL_GRACE_NS), 0)

    def resume_root(self) -> int:
        return math.ceil(math.sqrt(self.resume_within_ns / (RESUME_UNIT_MS * MS)))

    def lost_at_ns(self, until_ns: int) -> int:
        """The local time at which a hold with this deadline is lost."""
        return until_ns + int(self.resume_within_ns / (1 + self.drift))

    def hurried(self, delay_ns: int) -> int:
        """A suspended holder must be back soon after an outage, so its client backs off less."""
        if not self.resume_within_ns:
            return delay_ns
        return min(delay_ns, max(self.plain_term_ns(self.term_ns or NEVER) // 5, 2 * MS), 100 * MS)


@dataclass(slots=True)
class Context:
    settings: Settings
    servers: list[Endpoint]
    key: Callable[[], ClientKey]  # asked for each new session, since a key file may change
    random: Callable[[int], bytes]  # from the kernel at each call, so that two copies of the process differ
    identity: bytes  # 8 random bytes, by which nodes know that sessions belong to one client
    now_ns: int = 0  # a local clock that never steps
    tai_ns: int = 0  # an estimate, for the nodes' statistics
    admission: Admission = Admission.OPEN
    has_changed_term: bool = False  # so renewals state it
    datagrams: list[tuple[Endpoint, bytes]] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    def nonce(self) -> int:
        return int.from_bytes(self.random(8), "little")
