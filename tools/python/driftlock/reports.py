"""What a program tells its host's agent about itself. docs/protocol.md, "Agents". Any thread.

A report counts for the clients of this process, else for its nearest parent that has one, such as the command of
`driftlock lead`. The calls never block, and do nothing without an agent."""

import contextlib
import numbers
import socket
import time

from .agent import agent_path
from .errors import WrongArgument
from .protocol import ProgramReport

_USAGE, _PROGRESS = 1, 2
_NAME_BYTES_MAX = 15
_WITHIN_MAX_S = 7 * 86_400
_PROGRESS_EVERY_S = 0.1
_last_progress = [-1.0, 0.0]  # when it was sent, and its deadline


def _send(message: bytes) -> None:
    if (path := agent_path()) == "none":
        return
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as agent:
        agent.setblocking(False)
        agent.connect(path)
        agent.send(message, socket.MSG_NOSIGNAL)


def _is_between(value: object, least: float, most: float) -> bool:
    return isinstance(value, numbers.Real) and least <= float(value) <= most


def report_usage(name: str, used: float, limit: float) -> None:
    """Reports the use and limit of a resource of the program's own, in any unit: a heap after a collection, a pool.
    A process may report 4 resources."""
    encoded = name.encode() if isinstance(name, str) else b""
    if not 0 < len(encoded) <= _NAME_BYTES_MAX or 0 in encoded:
        raise WrongArgument(f"the name of a resource is a str of 1 to {_NAME_BYTES_MAX} bytes, none of them zero")
    if not _is_between(used, 0, 1e30) or not _is_between(limit, 1e-30, 1e30):
        raise WrongArgument("a resource's use is from 0 to 1e30, and its limit is above 0")
    _send(ProgramReport(kind=_USAGE, name=encoded, amount_used=used, amount_limit=limit).pack())


def report_progress(within: float | None = None) -> None:
    """Reports that the program makes progress, and will say so again `within` seconds. With None, the agent learns
    the usual time. Call it also while there is no work."""
    if within not in (None, 0) and not _is_between(within, 1, _WITHIN_MAX_S):
        raise WrongArgument("the time to the next report of progress is a number of seconds, from 1 s to 7 days")
    now_s, within_s = time.monotonic(), within or 0.0
    if now_s < _last_progress[0] + _PROGRESS_EVERY_S and within_s == _last_progress[1]:
        return
    _last_progress[:] = now_s, within_s
    _send(ProgramReport(kind=_PROGRESS, within_ms=round(1000 * within_s)).pack())
