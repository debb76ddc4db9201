"""The two clocks that a client reads: one that never steps and goes on while the machine sleeps, and
the best it has of TAI."""

import time

from . import system

RATE_ERROR = 1e-3  # of CLOCK_BOOTTIME, at most: what a kernel may slew, and twice a crystal's error
_TAI_LESS_UTC_NS = 37_000_000_000  # since 2017, where the kernel has not been told


local_ns = system.lease_clock()


def local_s() -> float:
    """For time limits. A test may freeze the clocks of the module `time`, but not this one."""
    return local_ns() / 1e9


def tai_ns():
    tai, utc = system.kernel_tai_ns(), time.time_ns()
    return tai if tai - utc > 1_000_000_000 else utc + _TAI_LESS_UTC_NS
