"""The client library for Python judges leases as docs/lease-vectors.json has it, and as the C++ library
does (tests/unit/client/lease_vectors_test.cpp).

usage: check_leases.py docs/lease-vectors.json, with the library on PYTHONPATH
"""

import json
import sys

from driftlock import clocks, wire
from driftlock.core.lease import Lease

with open(sys.argv[1], encoding="utf-8") as file:
    vectors = json.load(file)
assert vectors["drift"] == clocks.RATE_ERROR
assert len(vectors["cases"]) >= 10


def left_ns(case, at_ns):
    """What is left of the case's lease then."""
    lease = None
    for seen in case["exchanges"]:
        exchange = (wire.Header(1, 0, 0, seen["time_ns"], seen["residence_ns"], seen["error_ns"], 1, 0, 0),
                    seen["sent_local_ns"], seen["received_local_ns"], seen.get("steps", 0))
        lease = lease or Lease(clocks.RATE_ERROR, *exchange)
        lease.learn_clock(*exchange)
        lease.extend(lease.believed(seen["lease_end_ns"], False))
    return max(lease.until_ns - at_ns, 0)


for each in vectors["cases"]:
    over_ns = each["over_local_ns"]
    assert left_ns(each, over_ns - 5000) > 0, f"{each['name']}: over too early"
    assert left_ns(each, over_ns + 5000) == 0, f"{each['name']}: over too late"
print(f"{len(vectors['cases'])} leases are over when they should be")
