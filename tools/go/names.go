package driftlock

// From a lock's name to its key, and from the key to its slot.

import (
	"encoding/hex"
	"fmt"
	"math/bits"
	"strings"
	"unicode/utf8"
)

const (
	nameBytesMax = 1024
	slotCount    = 1024
)

func keyOf(name string) (string, error) {
	if name == "" || len(name) > nameBytesMax {
		return "", fmt.Errorf("a lock's name has 1 to %d bytes, this one %d", nameBytesMax, len(name))
	}
	if len(name) <= keyBytesMax {
		return name, nil
	}
	cut := 31
	for cut > 28 && !utf8.RuneStart(name[cut]) {
		cut--
	}
	return name[:cut] + "~" + hex.EncodeToString(digest(16, nil, []byte(name))), nil
}

// mayBeginWith is also true of a long name's key, if the part of the name that the key lacks decides.
func mayBeginWith(nameOrKey, prefix string) bool {
	cut := len(nameOrKey) - 33
	return strings.HasPrefix(nameOrKey, prefix) ||
		cut >= 28 && cut <= 31 && nameOrKey[cut] == '~' && strings.HasPrefix(prefix, nameOrKey[:cut])
}

// NameBeside returns name, "#" and the first number that puts it into the slot of the lock tag.
// Such locks stay on one node, so that LockAll takes them in one request.
func (c *Client) NameBeside(name, tag string) (string, error) {
	wanted, err := c.claimOf(tag)
	for number := 0; err == nil; number++ {
		beside := fmt.Sprintf("%s#%d", name, number)
		var found claim
		if found, err = c.claimOf(beside); err == nil && found.keySlot() == wanted.keySlot() {
			return beside, nil
		}
	}
	return "", fmt.Errorf("driftlock: %w", err)
}

func (c claim) keySlot() int {
	return int(xxh3(append(le.AppendUint16(make([]byte, 0, 2+keyBytesMax), c.namespace), c.key...)) % slotCount)
}

var xxhSecret, _ = hex.DecodeString("b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f" +
	"cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c" +
	"3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8")

// xxh3 is XXH3-64 with seed 0, for 3 to 66 bytes. Debian 12 has no Go package of it.
func xxh3(in []byte) uint64 {
	secret := func(at int) uint64 { return le.Uint64(xxhSecret[at:]) }
	fold := func(a, b uint64) uint64 { high, low := bits.Mul64(a, b); return high ^ low }
	n := len(in)
	h := uint64(n)
	switch {
	case n <= 3:
		h = uint64(in[0])<<16 | uint64(in[n/2])<<24 | uint64(in[n-1]) | h<<8
		h = (h ^ uint64(uint32(secret(0)^secret(4)))) * 0xC2B2AE3D27D4EB4F
		h = (h ^ h>>29) * 0x165667B19E3779F9
		return h ^ h>>32
	case n <= 8:
		h = (uint64(le.Uint32(in[n-4:])) | uint64(le.Uint32(in))<<32) ^ secret(8) ^ secret(16)
		h = (h ^ bits.RotateLeft64(h, 49) ^ bits.RotateLeft64(h, 24)) * 0x9FB21C651E98DF25
		h = (h ^ (h>>35 + uint64(n))) * 0x9FB21C651E98DF25
		return h ^ h>>28
	case n <= 16:
		low, high := le.Uint64(in)^secret(24)^secret(32), le.Uint64(in[n-8:])^secret(40)^secret(48)
		h += bits.ReverseBytes64(low) + high + fold(low, high)
	default:
		mix := func(at, by int) uint64 {
			return fold(le.Uint64(in[at:])^secret(by), le.Uint64(in[at+8:])^secret(by+8))
		}
		h *= 0x9E3779B185EBCA87
		for i := 0; i <= (n-1)/32; i++ {
			h += mix(16*i, 32*i) + mix(n-16*(i+1), 32*i+16)
		}
	}
	h = (h ^ h>>37) * 0x165667919E3779F9
	return h ^ h>>32
}
