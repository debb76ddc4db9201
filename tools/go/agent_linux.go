package driftlock

// The link to this host's agent: docs/protocol.md, "Agents". Nothing blocks and nothing fails: without an agent, locks
// end by their leases.

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

const (
	agentCheckNs = 500 * ms
)

// An agentLink is guarded by Client.mu.
type agentLink struct {
	socket      int
	inode       uint64 // of the socket; 0 if there is none
	version     uint64
	will        []byte
	isDelivered bool
	checkNs     int64
	allReadNs   int64 // when the agent was last seen to have read everything
}

// encode returns the message for the agent.
func (w *will) encode() []byte {
	out := appendLayout(nil, willHeadBytes, w.head)
	for i := 0; i < len(w.nodes) && i < willNodesMax; i++ {
		out = appendLayout(out, willNodeBytes, willNode{address: w.nodes[i].Addr().As16(), udpPort: w.nodes[i].Port()})
	}
	return out
}

// follow is called in each turn, before a new session asks for a lock.
func (a *agentLink) follow(c *core) {
	version := uint64(c.router.slots.version)
	for _, l := range c.router.links {
		if l.session != nil {
			version = version*31 + l.session.id
		}
	}
	if version != a.version {
		a.version = version
		if w := willOf(c); w != nil {
			a.will, a.isDelivered = w.encode(), false
		}
	} else if c.env.nowNs < a.checkNs {
		return
	}
	if a.checkNs = c.env.nowNs + agentCheckNs; a.will != nil && a.reachAgent() && !a.isDelivered && !a.isStuck(c.env.nowNs) {
		a.isDelivered = a.deliver() == nil
	}
}

// isStuck limits the unread wills. Each has descriptors in flight, which count against a limit of the whole user.
func (a *agentLink) isStuck(nowNs int64) bool {
	if unread, err := unix.IoctlGetInt(a.socket, unix.SIOCOUTQ); err != nil || unread == 0 {
		a.allReadNs = nowNs
	}
	return nowNs-a.allReadNs > 1000*ms
}

func agentPath() string {
	return firstOf(os.Getenv("DRIFTLOCK_AGENT"), "/run/driftlock-agent/agent.sock")
}

func (a *agentLink) withdraw() {
	if a.ownsSocket() {
		unix.Sendmsg(a.socket, a.will[:willHeadBytes], nil, nil, unix.MSG_NOSIGNAL)
	}
	a.close()
}

func inodeOf(descriptor int) uint64 {
	var status unix.Stat_t
	unix.Fstat(descriptor, &status)
	return status.Ino
}

// ownsSocket is false if the program has closed the descriptor: it may use the number for something else.
func (a *agentLink) ownsSocket() bool { return a.inode != 0 && inodeOf(a.socket) == a.inode }

func (a *agentLink) close() {
	if a.ownsSocket() {
		unix.Close(a.socket)
	}
	a.inode, a.isDelivered = 0, false
}

func (a *agentLink) reachAgent() bool {
	if a.ownsSocket() {
		// The agent sends nothing, so a read returns only if it has gone.
		if _, err := unix.Read(a.socket, []byte{0}); err == unix.EAGAIN {
			return true
		}
	}
	a.close()
	if socket, ok := dialAgent(); ok {
		a.socket, a.inode = socket, inodeOf(socket)
	}
	return a.inode != 0
}

// mayTrust: a will lets its reader end the client's sessions. In a folder that anybody can write, anybody may have made
// the socket.
func mayTrust(socket int, path string) bool {
	peer, err := unix.GetsockoptUcred(socket, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return false
	}
	if peer.Uid == 0 || int(peer.Uid) == os.Geteuid() {
		return true
	}
	var folder unix.Stat_t
	return unix.Stat(filepath.Dir(path), &folder) == nil && (folder.Mode&unix.S_IWOTH == 0 || folder.Uid == peer.Uid)
}

func dialAgent() (socket int, ok bool) {
	path := agentPath()
	if path == "none" {
		return 0, false
	}
	socket, err := unix.Socket(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, false
	}
	if unix.Connect(socket, &unix.SockaddrUnix{Name: path}) != nil || !mayTrust(socket, path) {
		unix.Close(socket)
		return 0, false
	}
	return socket, true
}

func sendToAgent(message []byte) {
	if socket, ok := dialAgent(); ok {
		unix.Sendmsg(socket, message, nil, nil, unix.MSG_NOSIGNAL)
		unix.Close(socket)
	}
}

func (a *agentLink) deliver() error {
	process, err := unix.PidfdOpen(os.Getpid(), 0)
	if err != nil {
		return err
	}
	defer unix.Close(process)
	udp, err := unix.Socket(unix.AF_INET6, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err == nil {
		unix.SetsockoptInt(udp, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 0)
	} else if udp, err = unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0); err != nil {
		return err
	}
	defer unix.Close(udp)
	return unix.Sendmsg(a.socket, a.will, unix.UnixRights(udp, process), nil, unix.MSG_NOSIGNAL)
}
