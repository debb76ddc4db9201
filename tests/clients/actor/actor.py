"""actor.py NAME HOLD_MAX_MS: see actors.py."""
import contextlib
import sys

import driftlock

with driftlock.Client() as client:
    print("asks", flush=True)
    lock = client.lock(sys.argv[1], wait=None, hold_max=int(sys.argv[2]) / 1000 or None)
    print("granted", flush=True)
    for line in sys.stdin:
        if line == "extend\n":
            with contextlib.suppress(driftlock.LockLost):
                lock.extend()
        elif line == "progress\n":
            driftlock.report_progress(within=1)
        elif line.startswith("usage "):
            driftlock.report_usage("heap", float(line[6:]), 1)
        print("state", lock.still_held(), lock.should_step_down(), client.expected_wait(lock.key) > 0, flush=True)
