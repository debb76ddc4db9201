"""A leader that fills its disk steps down only for a candidate on another disk."""

import sys

from harness import until
from service import Service, run_cases

WRITER = """import time
with open("data", "wb", buffering=0) as file:
    print("leads", flush=True)
    while file.tell() < 16 << 20:
        file.write(bytes(1 << 16))
        time.sleep(0.15)
    time.sleep(600)"""


def case_a_full_disk(service: Service) -> None:
    service.start(node__new_service=True)
    service.start_agent()
    disk = service.folder / "disk"
    disk.mkdir()
    lead = service.command_line(1, "lead", "boss", "--")
    leader = service.spawn(["unshare", "--mount", "sh", "-ec", 'mount -t tmpfs -o size=16m none $0; cd $0; exec "$@"',
                            disk, *lead, sys.executable, "-c", WRITER])
    leader.wait_for("(?m)^leads")
    neighbour = service.spawn(["nsenter", "--target", str(leader.pid), "--mount", "--wd", *lead, "echo", "has begun"])
    until("the disk is full", lambda: "has run out of disk" in service.command(1, "clients")[1], 120)
    assert "stepping down" not in leader.output, leader.output
    service.spawn([*lead, "sh", "-c", "echo has begun; sleep 600"]).wait_for("has begun", 60)
    assert "has begun" not in neighbour.output


if __name__ == "__main__":
    run_cases(globals())
