//go:build linux || darwin

package driftlock

import (
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// localNs reads a clock that runs while the machine sleeps, which that of package time does not.
func localNs() int64 {
	var now unix.Timespec
	if err := unix.ClockGettime(leaseClock, &now); err != nil {
		panic(err)
	}
	return now.Nano()
}

// pollSocket reads without sleeping, until a datagram comes or the time is over. It returns 0 if none has come.
func pollSocket(descriptor uintptr, buffer []byte, end time.Time) int {
	for {
		length, err := unix.Read(int(descriptor), buffer)
		if err == nil {
			return length
		}
		if err != unix.EAGAIN || time.Until(end) <= 0 {
			return 0
		}
	}
}

// unboundSocket returns a UDP socket that gets a port only when it sends; nil if there is none to be had.
func unboundSocket(is6 bool) *net.UDPConn {
	descriptor, err := unix.Socket(map[bool]int{false: unix.AF_INET, true: unix.AF_INET6}[is6], unix.SOCK_DGRAM, 0)
	if err != nil {
		return nil
	}
	unix.CloseOnExec(descriptor)
	file := os.NewFile(uintptr(descriptor), "driftlock")
	defer file.Close()
	conn, _ := net.FilePacketConn(file)
	udp, _ := conn.(*net.UDPConn)
	return udp
}

// checkSecretFile refuses a file that others may use, unless a platform has mounted it so.
func checkSecretFile(path string) error {
	const unmappedUser = 65534
	var file unix.Stat_t
	if err := unix.Stat(path, &file); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	var allowed uint32
	if file.Uid == 0 {
		allowed = 0o040
	}
	readOnly := unix.Access(path, unix.W_OK) == unix.EROFS
	if (file.Uid == 0 || file.Uid == unmappedUser) && (os.Geteuid() != 0 || readOnly) {
		allowed = 0o044
	}
	if uint32(file.Mode)&0o077&^allowed != 0 {
		return fmt.Errorf("%s holds a secret key and other users may read it: chmod 600 %[1]s", path)
	}
	return nil
}
