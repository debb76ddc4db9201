package driftlock

import (
	"errors"
	"net"
	"net/netip"
)

// A lastSocket is the way to any node for a process that has no descriptor left. A holder must follow its locks to a
// node that it has not talked to, so it reserves one for each family of its servers when it connects.
type lastSocket struct {
	*net.UDPConn
	isRead bool
}

// reserveSockets returns them by whether they are for IPv6.
func reserveSockets(servers []netip.AddrPort) map[bool]*lastSocket {
	reserved := map[bool]*lastSocket{}
	for _, server := range servers {
		if is6 := server.Addr().Is6(); reserved[is6] == nil {
			if conn := unboundSocket(is6); conn != nil {
				reserved[is6] = &lastSocket{UDPConn: conn}
			}
		}
	}
	return reserved
}

// sendByLastSocket needs Client.mu.
func (c *Client) sendByLastSocket(d datagram) {
	s := c.lastSockets[d.to.Addr().Is6()]
	if s == nil {
		return
	}
	if s.WriteToUDPAddrPort(d.bytes, d.to); !s.isRead {
		s.isRead = true
		go c.receiveFromAll(s)
	}
}

func (c *Client) receiveFromAll(s *lastSocket) {
	for buffer := make([]byte, datagramMax); ; {
		if length, from, err := s.ReadFromUDPAddrPort(buffer); errors.Is(err, net.ErrClosed) {
			return
		} else if err == nil {
			c.turn(func() { c.deliver(from, buffer[:length]) })
		}
	}
}
