"""All versions of predict.recording open whole, and the host's signs are judged.

usage: recordings_test.py DRIFTLOCK_EVAL
"""
import json
import struct
import subprocess
import sys

STEPS = 200


def replay(version, hold=lambda _: 20, host=lambda _: (0, 0, 0), descriptors=lambda _: 0):
    """The alarms of one client. host(second) gives its memory, throttling and quota; it may have 1,000 descriptors."""
    data = b"dlsamp%d\n" % version
    for step in range(1, STEPS + 1):
        data += struct.pack("=QQq9Iff12x", 5, 1, step * 10**9, 0, 5000, 0, 4, 4, 0, 0, 0, 0, hold(step), 0)
        data += struct.pack("=4H8x", 1, *host(step)) if version >= 2 else b""
        data += struct.pack("=24x3I32x2f132x", 1, step, 0, descriptors(step), 1000) if version >= 3 else b""
        data += bytes(24) if version >= 4 else b""
    found = json.loads(subprocess.check_output([sys.argv[1], "warnings", "/dev/stdin"], input=data).splitlines()[0])
    assert STEPS - 2 < found["client_days"] * 86400 < STEPS + 1, found
    return found["false_alarms"] or {}


for each in 1, 2, 3, 4:
    assert replay(each, hold=lambda step: 20 if step < STEPS - 10 else 30) == {"hold": 1}
assert replay(2, host=lambda step: (500 + 47 * step, 0, 0)) == {"memory": 1}
assert replay(2, host=lambda step: (6000 + 199 * step // 10, 0, 0)) == {"memory": 1}
assert not replay(2, host=lambda step: (4200 + (step + 18) % 20 * 200, 0, 0)), "a heap that is collected"
assert replay(2, host=lambda step: (4200 + step % 20 * 200, 0, 0)) == {"memory": 1}, "only its first rise is named"
assert not replay(2, host=lambda step: (0, 500 * (step in (101, 102)), 400)), "a burst"
assert replay(2, host=lambda step: (0, 500 * (step in (101, 102)), 400 if step > 100 else 2000)) == {"throttled": 1}
assert replay(3, descriptors=lambda step: 4.9 * step) == {"descriptors": 1}
assert not replay(3, descriptors=lambda step: min(4.9 * step, 800)), "a pool that is full"
