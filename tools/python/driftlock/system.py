"""What differs between Linux, macOS and Windows."""

import functools
import inspect
import os
import socket
import sys
import time
from collections.abc import Callable

from .errors import DriftlockError

IS_LINUX = sys.platform == "linux"  # only Linux has an agent, and a clock for TAI
HAS_FILE_MODES = sys.platform != "win32"
SIGNALS_END_WAITS = sys.platform != "win32"  # there Ctrl-C is noticed only after the wait for a threading.Lock
_SIOCOUTQ = 0x5411
# Copies of a process must get different bytes. os.urandom() asks glibc, which answers from the process's memory.
fresh_bytes: Callable[[int], bytes] = getattr(os, "getrandom", os.urandom)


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


def is_in_signal_handler() -> bool:
    """A handler's last argument is the frame that it has interrupted, which is also its caller."""
    frame = inspect.currentframe()
    while frame is not None and frame.f_back is not None:
        names, rest, _, values = inspect.getargvalues(frame)
        given = [values.get(name) for name in names]
        if rest is not None and isinstance(values.get(rest), tuple):
            given += values[rest]
        if any(each is frame.f_back for each in given):
            return True
        frame = frame.f_back
    return False


def has_unread_bytes(agent: socket.socket) -> bool:
    """Whether the peer has not read all that was sent. Linux only."""
    import fcntl
    return any(fcntl.ioctl(agent, _SIOCOUTQ, bytes(4)))
