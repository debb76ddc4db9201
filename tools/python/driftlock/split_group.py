"""A group that no one node serves is taken lock by lock: docs/client-reference.md, "Groups"."""

import contextlib
import math
from collections.abc import Callable

from . import clocks
from .arguments import name_bytes
from .errors import Busy, LockLost, NodeSilent, Refused, WaitTimeout, refusal
from .locks import Lock, Locks
from .wire import Mode, Status

Take = Callable[[str | bytes, Mode, float], Lock]  # a name, its mode, and the seconds to wait


def take_in_order(take: Take, modes: dict[str | bytes, Mode], is_try: bool, deadline: float) -> Locks:
    """`deadline` is a time of clocks.local_s()."""
    patience = 1.0
    while True:
        with contextlib.suppress(LockLost), contextlib.ExitStack() as held:
            taken: dict[str | bytes, Lock] = {}
            try:
                for key in sorted(modes, key=name_bytes):
                    wait = min(max(deadline - clocks.local_s(), 0), patience if taken else math.inf)
                    wait_ends = clocks.local_s() + wait
                    taken[key] = held.push(take(key, modes[key], wait))
            except (Busy, WaitTimeout):
                if is_try:
                    raise
                if clocks.local_s() >= deadline:
                    raise refusal(repr(list(modes)), Status.TIMEOUT) from None
            except (NodeSilent, Refused):  # a move or a failover may take longer than the patience
                for lock in taken.values():
                    lock._give_up()
                if not wait_ends <= clocks.local_s() < deadline:
                    raise
            if len(taken) == len(modes) and all(lock.still_held() for lock in taken.values()):
                group = Locks(taken[key] for key in modes)
                held.pop_all()
                return group
        patience *= 2
