"""The 1024 slots of a cluster: which one a lock lies in, and the map that says who serves it."""

import functools
import struct

SLOTS = 1024

_MASK = (1 << 64) - 1
_PRIME32 = 0x9E3779B1, 0x85EBCA77, 0xC2B2AE3D
_PRIME64 = 0x9E3779B185EBCA87, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9
_MIX = 0x165667919E3779F9, 0x9FB21C651E98DF25
# The part of XXH3's secret that names of up to 66 bytes need.
_SECRET = bytes.fromhex(
    "b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f"
    "cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c"
    "3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8")


@functools.lru_cache(maxsize=4096)
def slot_of(namespace_id, key):
    return xxh3_64(struct.pack("<H", namespace_id) + key) % SLOTS


def xxh3_64(data):
    """XXH3-64 with seed 0 of 3 to 66 bytes (Y. Collet, xxHash 0.8)."""
    size = len(data)
    if size <= 3:
        keyed = data[0] << 16 | data[size >> 1] << 24 | data[-1] | size << 8
        mixed = keyed ^ _u32(_SECRET, 0) ^ _u32(_SECRET, 4)
        mixed = (mixed ^ mixed >> 33) * _PRIME64[1] & _MASK
        mixed = (mixed ^ mixed >> 29) * _PRIME64[2] & _MASK
        return mixed ^ mixed >> 32
    if size <= 8:
        mixed = _u32(data, size - 4) + (_u32(data, 0) << 32) ^ _u64(_SECRET, 8) ^ _u64(_SECRET, 16)
        mixed ^= _rotated(mixed, 49) ^ _rotated(mixed, 24)
        mixed = mixed * _MIX[1] & _MASK
        mixed = (mixed ^ (mixed >> 35) + size) * _MIX[1] & _MASK
        return mixed ^ mixed >> 28
    if size <= 16:
        low = _u64(data, 0) ^ _u64(_SECRET, 24) ^ _u64(_SECRET, 32)
        high = _u64(data, size - 8) ^ _u64(_SECRET, 40) ^ _u64(_SECRET, 48)
        return _avalanche(size + int.from_bytes(low.to_bytes(8, "little"), "big") + high + _folded(low, high))
    # From both ends to the middle, 16 bytes a step.
    total = size * _PRIME64[0]
    for step in range((size - 1) // 32 + 1):
        total += _mixed(data, 16 * step, 32 * step) + _mixed(data, size - 16 * (step + 1), 32 * step + 16)
    return _avalanche(total)


def _u32(data, offset):
    return int.from_bytes(data[offset:offset + 4], "little")


def _u64(data, offset):
    return int.from_bytes(data[offset:offset + 8], "little")


def _rotated(word, by):
    return (word << by | word >> 64 - by) & _MASK


def _folded(a, b):
    product = a * b
    return (product ^ product >> 64) & _MASK


def _mixed(data, offset, secret):
    return _folded(_u64(data, offset) ^ _u64(_SECRET, secret),
                   _u64(data, offset + 8) ^ _u64(_SECRET, secret + 8))


def _avalanche(word):
    word &= _MASK
    word = (word ^ word >> 37) * _MIX[0] & _MASK
    return word ^ word >> 32
