"""A node that measures by a real ptp4l, while grandmasters come and go. No ptp4l sets a clock."""

import os
import time

from harness import until
from netns import run
from service import run_cases

LOCKED = ("--clockClass=6", "--clockAccuracy=0x21")


def start_ptp4l(service, name, *options, ahead_ns=0):
    """A master's latencies shift the time that it sends, and leave the path's delay as it is."""
    run(["ip", "link", "add", name, "up", "type", "veth", "peer", "name", f"{name}0"])
    run(["ip", "link", "set", f"{name}0", "up", "master", "rack"])
    return service.spawn(["ptp4l", "-q", "-m", "-S", "-2", "-i", name, "--free_running=1", "--logSyncInterval=-3",
                          "--logAnnounceInterval=-1", "--tx_timestamp_timeout=1000", f"--egressLatency={ahead_ns}",
                          f"--ingressLatency={-ahead_ns}", f"--uds_address={service.folder}/{name}", *options])


def ptp_source(service):
    """What the node says of ptp4l. Its bound must contain the true time whenever it is asked."""
    before_ns, clock, after_ns = time.time_ns(), service.site(1).ask("clock"), time.time_ns()
    if clock["state"] != "LOST":
        to_tai_ns = clock["tai_offset_ns"]
        assert clock["earliest_ns"] <= after_ns + to_tai_ns and before_ns + to_tai_ns <= clock["latest_ns"], clock
    return clock["choices"][0]


def case_grandmasters_change(service):
    os.environ["RUNTIME_DIRECTORY"] = str(service.folder)
    run(["ip", "link", "add", "rack", "up", "type", "bridge"])
    drifted = start_ptp4l(service, "drifted", "--clockClass=7", "--clockAccuracy=0x2D", ahead_ns=80_000_000)
    start_ptp4l(service, "node", "-s")
    service.start(clock__ptp4l_socket=f"{service.folder}/node", clock__ptp4l_free_running=True)
    until("the first grandmaster counts", lambda: "error_ns" in ptp_source(service))

    def is_narrow():
        return ptp_source(service).get("error_ns", 10**9) < 50_000_000
    locked = start_ptp4l(service, "locked", *LOCKED)
    until("the second grandmaster counts", is_narrow)
    drifted.stop()
    start_ptp4l(service, "switch", ahead_ns=80_000_000)
    locked.stop()
    until("the switch is refused", lambda: "runs free" in ptp_source(service).get("trouble", ""))
    until("the node grants", service.grants)
    service.kill(1)
    service.start(clock__ptp4l_socket=f"{service.folder}/node", clock__ptp4l_free_running=True)
    until("a restarted node refuses it too", lambda: "lost its traceable" in ptp_source(service).get("trouble", ""))
    start_ptp4l(service, "back", *LOCKED)
    until("the node returns to PTP", is_narrow)
    until("the node grants again", service.grants)


if __name__ == "__main__":
    run_cases(globals())
