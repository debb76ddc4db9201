"""The client library for Python judges leases as docs/lease-vectors.json has it, and as the C++ library
does (tests/unit/client/lease_vectors_test.cpp).

usage: check_leases.py docs/lease-vectors.json, with the library on PYTHONPATH
"""

import json
import sys

from unittest import mock

from driftlock import clocks
from driftlock.held import Lease

with open(sys.argv[1], encoding="utf-8") as file:
    vectors = json.load(file)
assert vectors["drift"] == clocks.RATE_ERROR
assert len(vectors["cases"]) >= 10


def left_ns(case, at_ns):
    """What is left of the case's lease then."""
    bound, lease = clocks.NodeBound(), None
    for seen in case["exchanges"]:
        with mock.patch.object(clocks, "local_ns", return_value=seen["received_local_ns"]):
            bound.learn(seen["sent_local_ns"], seen["received_local_ns"], seen["time_ns"], seen["error_ns"],
                        seen["residence_ns"])
            if lease is None:
                lease = Lease(bound, seen["lease_end_ns"])
            elif seen["lease_end_ns"]:
                lease.extend(seen["lease_end_ns"])
    with mock.patch.object(clocks, "local_ns", return_value=at_ns):
        return lease.left_ns()


for each in vectors["cases"]:
    over_ns = each["over_local_ns"]
    assert left_ns(each, over_ns - 5000) > 0, f"{each['name']}: over too early"
    assert left_ns(each, over_ns + 5000) == 0, f"{each['name']}: over too late"
print(f"{len(vectors['cases'])} leases are over when they should be")
