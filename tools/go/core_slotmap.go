package driftlock

import (
	"encoding/binary"
	"net/netip"
)

// A slotMap says who serves each slot. That of a node alone has version 0. It is never changed.
type slotMap struct {
	version uint32
	owners  [slotCount]netip.AddrPort // invalid = nobody
	epochs  [slotCount]uint32
	serving []netip.AddrPort
	words   map[netip.AddrPort]uint64 // as nodes name them
}

func mapOfOne(owner netip.AddrPort) *slotMap {
	m := &slotMap{serving: []netip.AddrPort{owner}}
	for slot := range m.owners {
		m.owners[slot] = owner
	}
	return m
}

// splits tells whether the locks have several owners.
func (m *slotMap) splits(claims []claim) bool {
	for _, c := range claims {
		if m.owners[c.keySlot()] != m.owners[claims[0].keySlot()] {
			return true
		}
	}
	return false
}

// parseMap returns nil if the text is malformed. docs/protocol.md, "Slots".
func parseMap(version uint32, text []byte, asked netip.Addr) *slotMap {
	if len(text) < 4 || len(text) < 4+8*int(le.Uint16(text)) {
		return nil
	}
	m, count := &slotMap{version: version, words: map[netip.AddrPort]uint64{}}, int(le.Uint16(text))
	places, rest := m.parseSlots(text[4+8*count:], le.Uint16(text[2:]) == 0)
	if len(places) != slotCount {
		return nil
	}
	ipv6 := join(rest, make([]byte, 16*count))
	for slot, place := range places {
		if place >= count {
			return nil
		}
		if word := le.Uint64(text[4+8*place:]); word != 0 {
			owner := ownerAddress(word, ipv6[16*place:][:16], asked)
			if m.owners[slot] = owner; m.words[owner] == 0 {
				m.words[owner], m.serving = word, append(m.serving, owner)
			}
		}
	}
	return m
}

// parseSlots sets the epochs. It returns each slot's index among the owners, and the text that follows.
func (m *slotMap) parseSlots(text []byte, inRuns bool) (places []int, rest []byte) {
	if !inRuns && len(text) >= 6*slotCount {
		for slot := range m.epochs {
			m.epochs[slot], places = le.Uint32(text[2*slotCount+4*slot:]), append(places, int(le.Uint16(text[2*slot:])))
		}
		return places, text[6*slotCount:]
	}
	for ; inRuns && len(text) >= 8 && len(places) < slotCount; text = text[8:] {
		for left := le.Uint16(text); left > 0 && len(places) < slotCount; left-- {
			m.epochs[len(places)] = le.Uint32(text[4:])
			places = append(places, int(le.Uint16(text[2:])))
		}
	}
	return places, text
}

// ownerAddress prefers the family of the node that was asked.
func ownerAddress(word uint64, ipv6 []byte, asked netip.Addr) netip.AddrPort {
	const firstStandIn = 240 // of an owner without IPv4
	address, _ := netip.AddrFromSlice(binary.BigEndian.AppendUint32(nil, uint32(word>>16)))
	six, _ := netip.AddrFromSlice(ipv6)
	if !six.IsUnspecified() && (asked.Is6() || address.As4()[0] >= firstStandIn) {
		address = six
	} else if address.IsUnspecified() {
		address = asked
	}
	return netip.AddrPortFrom(address, uint16(word))
}
