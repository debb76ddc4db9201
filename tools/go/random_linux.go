package driftlock

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// readRandom asks the kernel, so that copies of a process get different bytes. From Go 1.24 on, crypto/rand and
// unix.Getrandom answer from the process's memory, which CRIU copies.
func readRandom(out []byte) error {
	for len(out) > 0 {
		count, _, errno := unix.Syscall(unix.SYS_GETRANDOM, uintptr(unsafe.Pointer(&out[0])), uintptr(len(out)), 0)
		if errno == 0 {
			out = out[count:]
		} else if errno != unix.EINTR {
			return errno
		}
	}
	return nil
}
