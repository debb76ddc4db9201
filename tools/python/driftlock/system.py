"""What differs between Linux, macOS and Windows."""

import functools
import socket
import sys
import time
from collections.abc import Callable

from .errors import DriftlockError

IS_LINUX = sys.platform == "linux"  # only Linux has an agent, and a clock for TAI
HAS_FILE_MODES = sys.platform != "win32"
SIGNALS_END_WAITS = sys.platform != "win32"  # there Ctrl-C is noticed only after the wait for a threading.Lock
_SIOCOUTQ = 0x5411


def _no_clock() -> int:
    raise DriftlockError(f"driftlock runs on Linux, macOS and Windows, not on {sys.platform}")


def lease_clock() -> Callable[[], int]:
    """A clock in nanoseconds that never steps and runs while the machine sleeps. time.monotonic() stops then."""
    if sys.platform == "linux":
        return functools.partial(time.clock_gettime_ns, time.CLOCK_BOOTTIME)
    if sys.platform == "darwin":
        return functools.partial(time.clock_gettime_ns, time.CLOCK_MONOTONIC_RAW)
    return time.perf_counter_ns if sys.platform == "win32" else _no_clock  # QueryPerformanceCounter


def kernel_tai_ns() -> int:
    """UTC if the kernel does not know TAI."""
    return time.clock_gettime_ns(time.CLOCK_TAI) if IS_LINUX else time.time_ns()


def has_unread_bytes(agent: socket.socket) -> bool:
    """Whether the peer has not read all that was sent. Linux only."""
    import fcntl
    return any(fcntl.ioctl(agent, _SIOCOUTQ, bytes(4)))
