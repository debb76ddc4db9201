"""What `tools/quickstart --appliance` runs, once the programs are built."""

import argparse
import os
import pathlib
import signal
import sys
import time

from . import incidents
from .appliance import NODES, Appliance
from .machines import HUB, Door, Failure, make_network

ENDING = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def end(number: int, _frame: object) -> None:
    for each in ENDING:  # a second signal must not interrupt the cleanup
        signal.signal(each, signal.SIG_IGN)
    sys.exit(128 + number)


def show(appliance: Appliance, once: bool) -> None:
    page, prometheus = Door(1, 9478), Door(HUB, 9090)
    print("\n== Three nodes on DPDK with the eBPF probe; etcd, ptp4l, the agent and Prometheus")
    began = time.monotonic()
    make_network(NODES)
    appliance.start()
    page.open()
    prometheus.open()
    print(f"Up after {incidents.span(time.monotonic() - began)}. Status page: {page.url}")
    incidents.typed(appliance, "status", only=r"health|warning|kept by|port|cluster|node \d")
    for incident in (incidents.kill_holder, incidents.pull_link, incidents.freeze_holder, incidents.leak_memory,
                     incidents.push_clock, incidents.kill_node, incidents.ask_prometheus):
        print(f"\n== {incident.__doc__}")
        incident(appliance)
    if once:
        print(f"\n== Done after {incidents.span(time.monotonic() - began)}")
        return
    print(f"""
== It stays up until Ctrl-C
Status page: {page.url}
Prometheus:  {prometheus.url}
Logs and configuration: {appliance.folder}
In other terminals, these run `driftlock` as a client:
  sudo {appliance.folder}/alice lock demo
  sudo {appliance.folder}/bob run demo --try -- echo mine
  sudo {appliance.folder}/bob history demo""")
    signal.pause()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("folder", type=pathlib.Path, help="an empty directory, which the caller removes")
    parser.add_argument("--once", action="store_true")
    given = parser.parse_args()
    os.umask(0o077)
    for each in ENDING:
        signal.signal(each, end)
    try:
        with Appliance(given.build, given.folder) as appliance:
            show(appliance, given.once)
    except (Failure, OSError) as failure:
        for log in sorted(given.folder.glob("node*.log")):
            print(f"--- {log.stem}", *log.read_text(errors="replace").splitlines()[-8:], sep="\n", file=sys.stderr)
        sys.exit(f"quickstart: {failure}")


main()
