"""Three hosts start one job every 10 s with --hold-min, while nodes, etcd, the network and the jobs fail. The job
never runs twice in a turn.

usage: [TURNS=N] [SEED=N] scheduled_job_test.py DRIFTLOCKD DRIFTLOCK
"""

import collections
import os
import random
import signal
import subprocess
import threading
import time

from netns import run
from service import run_cases

TURNS = int(os.environ.get("TURNS", "6"))
SEED = int(os.environ.get("SEED", random.randrange(1 << 30)))
TURN_S = 10
SERVERS = "127.0.0.1:4780,127.0.0.2:4780,127.0.0.3:4780"


def kill_node(service, node):
    service.kill(node)
    yield
    service.start(node)


def freeze(process):
    process.send_signal(signal.SIGSTOP)
    yield
    process.send_signal(signal.SIGCONT)


def freeze_node(service, node):
    yield from freeze(service.nodes[node])


def freeze_etcd(service, _):
    yield from freeze(service.etcd)


def drain(service, node):
    service.command(node, "cluster", "drain")
    yield
    service.command(node, "cluster", "undrain")


def lose_datagrams(_service, _):
    run(["nft", "add table inet lossy; add chain inet lossy in { type filter hook input priority 0; };"
         "add rule inet lossy in meta l4proto udp numgen random mod 5 0 drop"])
    yield
    run(["nft", "delete table inet lossy"])


def cut_power(service, _):
    for node in 1, 2, 3:
        service.kill(node)
    service.etcd.send_signal(signal.SIGKILL)
    yield
    service.start_etcd()
    for node in 1, 2, 3:
        service.start(node)


FAULTS = kill_node, freeze_node, drain, lose_datagrams, freeze_etcd, cut_power


def sleep_until(moment):
    time.sleep(max(0, moment - time.monotonic()))


def be_host(service, host, began):
    """The hosts start up to 3 s apart. One job in four is killed."""
    draw = random.Random(f"{SEED} {host}")
    for turn in range(TURNS):
        sleep_until(began + turn * TURN_S + draw.uniform(0, 1.5) * (host - 1))
        script = f"echo {turn} >>{service.folder}/runs" + ("; kill -9 $PPID" if draw.random() < 0.25 else "")
        line = service.command_line(host, "--timeout", "1500ms", "run", "job", "--try", "--hold-min", "8s", "--",
                                    "sh", "-c", script)
        line[line.index("--server") + 1] = SERVERS
        subprocess.run(line, capture_output=True, check=False, timeout=60)


def case_once_in_a_turn(service):
    print(f"SEED={SEED}", flush=True)
    service.start_etcd()
    service.three_nodes(lease__term_default_ms=1000)
    service.ask(1, "run", "job", "--wait", "30s", "--", "true")
    draw, began = random.Random(SEED), time.monotonic()
    hosts = [threading.Thread(target=be_host, args=(service, host, began)) for host in (1, 2, 3)]
    for host in hosts:
        host.start()
    for turn in range(TURNS):
        code, said = service.command(1, "cluster", "where", "job", "--json")
        owner = service.ask(1, "cluster", "where", "job")["node"] if code == 0 and '"node"' in said else 1
        sleep_until(began + turn * TURN_S + draw.uniform(0, 1))
        for _ in FAULTS[turn % len(FAULTS)](service, owner or 1):
            time.sleep(draw.uniform(0.1, 2))
    for host in hosts:
        host.join()
    runs = collections.Counter((service.folder / "runs").read_text().split())
    twice = [turn for turn, count in runs.items() if count > 1]
    print(f"{TURNS} turns: the job ran in {len(runs)}, and twice in {len(twice)}")
    assert not twice and len(runs) >= TURNS // 3, runs


if __name__ == "__main__":
    run_cases(globals())
