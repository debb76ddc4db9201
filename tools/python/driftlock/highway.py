"""HighwayHash-128 with a 256-bit key, the MAC of every datagram. Source: J. Alakuijala, B. Cox,
J. Wassenberg, "Fast keyed hash/pseudo-random function using SIMD multiply and permute", 2016."""

import struct

_M64 = (1 << 64) - 1
_M32 = (1 << 32) - 1
_MUL0 = (0xDBE6D5D5FE4CCE2F, 0xA4093822299F31D0, 0x13198A2E03707344, 0x243F6A8885A308D3)
_MUL1 = (0x3BD39E10CB0EF593, 0xC0ACF169B5F18A8C, 0xBE5466CF34E90C6C, 0x452821E638D01377)
_WORDS = struct.Struct("<4Q")
# Which byte of four words goes where when they are added to the other four (docs/protocol.md).
# translate() looks these indexes up in a table of 256 bytes, which starts with the words.
_zip = bytes([3, 12, 2, 5, 14, 1, 15, 0, 11, 4, 10, 13, 9, 6, 8, 7,
              19, 28, 18, 21, 30, 17, 31, 16, 27, 20, 26, 29, 25, 22, 24, 23]).translate
_TABLE = struct.Struct("<4Q224x")


def _rot32(word):
    return word >> 32 | (word & _M32) << 32


# All in one function without a loop over the four lanes: half of what a datagram costs is spent here.
def _update(state, packets, pack=_TABLE.pack, unpack=_WORDS.unpack):  # pylint: disable=too-many-locals
    a0, b0, c0, d0, a1, b1, c1, d1, m0, m1, m2, m3, n0, n1, n2, n3 = state
    for w, x, y, z in packets:
        a1 = a1 + m0 + w & _M64
        b1 = b1 + m1 + x & _M64
        c1 = c1 + m2 + y & _M64
        d1 = d1 + m3 + z & _M64
        m0 ^= (a1 & _M32) * (a0 >> 32)
        m1 ^= (b1 & _M32) * (b0 >> 32)
        m2 ^= (c1 & _M32) * (c0 >> 32)
        m3 ^= (d1 & _M32) * (d0 >> 32)
        a0 = a0 + n0 & _M64
        b0 = b0 + n1 & _M64
        c0 = c0 + n2 & _M64
        d0 = d0 + n3 & _M64
        n0 ^= (a0 & _M32) * (a1 >> 32)
        n1 ^= (b0 & _M32) * (b1 >> 32)
        n2 ^= (c0 & _M32) * (c1 >> 32)
        n3 ^= (d0 & _M32) * (d1 >> 32)
        w, x, y, z = unpack(_zip(pack(a1, b1, c1, d1)))
        a0, b0, c0, d0 = a0 + w & _M64, b0 + x & _M64, c0 + y & _M64, d0 + z & _M64
        w, x, y, z = unpack(_zip(pack(a0, b0, c0, d0)))
        a1, b1, c1, d1 = a1 + w, b1 + x, c1 + y, d1 + z  # their next use cuts them to 64 bits
    return a0, b0, c0, d0, a1 & _M64, b1 & _M64, c1 & _M64, d1 & _M64, m0, m1, m2, m3, n0, n1, n2, n3


def _begin(key):
    words = _WORDS.unpack(key)
    return (*(_MUL0[i] ^ words[i] for i in range(4)), *(_MUL1[i] ^ _rot32(words[i]) for i in range(4)),
            *_MUL0, *_MUL1)


def _update_rest(state, left):
    r = len(left)
    v0 = [word + (r << 32) + r & _M64 for word in state[:4]]
    v1 = []
    for word in state[4:8]:
        low, high = word & _M32, word >> 32
        low = (low << r | low >> 32 - r) & _M32
        high = (high << r | high >> 32 - r) & _M32
        v1.append(low | high << 32)
    packet = bytearray(32)
    whole, m = r - r % 4, r % 4
    packet[:whole] = left[:whole]
    if r >= 16:
        packet[28:] = left[-4:]
    elif m:
        tail = left[whole:]
        packet[16], packet[17], packet[18] = tail[0], tail[m // 2], tail[m - 1]
    return _update((*v0, *v1, *state[8:]), [_WORDS.unpack(packet)])


def mac(key, message):
    """The 16 bytes that authenticate `message` under the 32 bytes of `key`."""
    whole = len(message) - len(message) % 32
    state = _update(_begin(key), _WORDS.iter_unpack(message[:whole]))
    if len(message) > whole:
        state = _update_rest(state, message[whole:])
    for _ in range(6):
        state = _update(state, [[_rot32(state[i]) for i in (2, 3, 0, 1)]])
    v0, v1, mul0, mul1 = (state[i:i + 4] for i in range(0, 16, 4))
    return struct.pack("<2Q", *(v0[i] + mul0[i] + v1[i + 2] + mul1[i + 2] & _M64 for i in (0, 1)))
