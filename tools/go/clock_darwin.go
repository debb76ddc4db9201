package driftlock

import "golang.org/x/sys/unix"

// Unlike Linux's clock of this name, it runs while the machine sleeps: see clock_gettime(3).
const leaseClock = unix.CLOCK_MONOTONIC_RAW
