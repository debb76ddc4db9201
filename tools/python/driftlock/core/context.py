"""What all parts of a core share: its settings, the time, and its output."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from ..addresses import Endpoint
from ..keys import ClientKey

MS = 1_000_000
NEVER = (1 << 63) - 1


class Settings(NamedTuple):
    term_ns: int = 0
    lock_delay_ms: int = 0
    early_grants: bool = False
    description: bytes = b""
    request_slots: int = 16
    drift: float = 1e-3  # bounds the rate error of the local clock
    namespace: int = 0  # whose longest hold applies


@dataclass(slots=True)
class Context:
    settings: Settings
    servers: list[Endpoint]
    key: Callable[[], ClientKey]  # asked for each new session, since a key file may change
    random: Callable[[int], bytes]
    identity: bytes  # 8 random bytes, by which nodes know that sessions belong to one client
    now_ns: int = 0  # a local clock that never steps
    tai_ns: int = 0  # an estimate, for the nodes' statistics
    separate_holds: bool = True  # false once a node has lacked that feature
    datagrams: list[tuple[Endpoint, bytes]] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    def nonce(self) -> int:
        return int.from_bytes(self.random(8), "little")
