#!/usr/bin/env python3
"""What idle nodes cost. `alone`: the processor time of one node. `cluster`: what three nodes cost an etcd with its
defaults, and the processor while etcd answers, hangs or is gone.

usage: [MINUTES=60] idle_cluster.py DRIFTLOCKD DRIFTLOCK [alone] [cluster]
"""

import importlib
import os
import pathlib
import signal
import sys
import time
from typing import Any

SECONDS = 60 * float(os.environ.get("MINUTES", "60"))
YEAR_S = 365 * 86400
REVISIONS_KEPT = (2 << 30) // 4096


def percent_of_a_processor(service: Any, seconds: float) -> str:
    before = service.processor_seconds()
    time.sleep(seconds)
    return f"{100 * (service.processor_seconds() - before) / seconds / len(service.nodes):.1f}% of a processor a node"


def use_default_limits(service: Any, *numbers: int) -> None:
    for site in map(service.site, numbers):
        site.settings = {name: value for name, value in site.settings.items() if not name.startswith("limits.")}


def case_alone(service: Any) -> None:
    use_default_limits(service, 1)
    service.start()
    print("alone:", percent_of_a_processor(service, SECONDS))


def case_cluster(service: Any) -> None:
    service.start_etcd()
    use_default_limits(service, 1, 2, 3)
    service.three_nodes(cluster__ownership_ms=200)
    before = service.etcd_status()
    print("etcd answers:", percent_of_a_processor(service, SECONDS))
    revisions, size = (now - then for now, then in zip(service.etcd_status(), before, strict=True))
    print(f"{SECONDS:.0f} s: {revisions} revisions ({revisions / SECONDS / 3:.3f} a node and second), {size} bytes")
    print(f"a year: {revisions / SECONDS * YEAR_S:.3g} revisions; {size / SECONDS * YEAR_S / 1e9:.1f} GB if all were "
          f"kept, {size / revisions * REVISIONS_KEPT / 1e6:.0f} MB as nodes compact them")
    for what, number in (("hangs", signal.SIGSTOP), ("is gone", signal.SIGKILL)):
        service.etcd.send_signal(number)
        print(f"etcd {what}:", percent_of_a_processor(service, 10))


if __name__ == "__main__":
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/integration/support"))
    importlib.import_module("service").run_cases(globals())
