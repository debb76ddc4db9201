"""Nodes whose disks take 1.5 s for each write of the lease horizon go on serving.

usage: SLOW_DISK=libslow_disk.so slow_disk_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""

import os
import time

from service import run_cases

SYNC_MS = 750  # a write has two: of the file, and of its directory
WATCHED_S = 15  # several writes


def start_on_slow_disk(service, number):
    service.configure(number)
    slowed = ["env", f"LD_PRELOAD={os.path.abspath(os.environ['SLOW_DISK'])}", f"SLOW_DISK_MS={SYNC_MS}"]
    service.nodes[number] = service.own(service.site(number).daemon(prefix=slowed))


def case_no_node_falls_behind(service):
    service.start_etcd()
    for number in 1, 2, 3:
        start_on_slow_disk(service, number)
    for node in service.nodes.values():
        node.wait_for("driftlockd ready", timeout_s=120)
    service.settled()
    client = service.client()
    held = [client.lock(f"held{i}", wait=30) for i in range(12)]
    logged = {number: len(node.output) for number, node in service.nodes.items()}
    end = time.monotonic() + WATCHED_S
    while time.monotonic() < end:
        client.lock("brief", wait=30).release()
        time.sleep(0.1)
    assert all(lock.still_held() for lock in held)
    for number, node in service.nodes.items():
        assert "hangs or fails" not in node.output[logged[number]:], node.output


if __name__ == "__main__":
    run_cases(globals())
