package driftlock

import (
	"net"
	"syscall"
	"time"
	"unsafe"
)

var (
	kernel32       = syscall.NewLazyDLL("kernel32.dll")
	counter        = kernel32.NewProc("QueryPerformanceCounter")
	ticksPerSecond = readCount(kernel32.NewProc("QueryPerformanceFrequency"))
)

func readCount(function *syscall.LazyProc) (count int64) {
	if ok, _, err := function.Call(uintptr(unsafe.Pointer(&count))); ok == 0 {
		panic(err)
	}
	return count
}

// localNs reads the performance counter, which includes standby and hibernation. The clock of package time can lag
// by 16 ms.
func localNs() int64 {
	ticks := readCount(counter)
	return ticks/ticksPerSecond*1e9 + ticks%ticksPerSecond*1e9/ticksPerSecond
}

// pollSocket finds nothing, because a read of the runtime's sockets would block.
func pollSocket(uintptr, []byte, time.Time) int { return 0 }

// unboundSocket reserves nothing, because Windows sets a process no limit of sockets.
func unboundSocket(bool) *net.UDPConn { return nil }

// checkSecretFile accepts every file: on Windows its mode does not say who may read it.
func checkSecretFile(string) error { return nil }
