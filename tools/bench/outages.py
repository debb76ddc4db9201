#!/usr/bin/python3
"""`lead --term 100ms --resume-within 30s` with a candidate waiting: how soon a dead host is replaced, which outages a
healthy one outlasts, and how short a term may be. It fails if a resource sees a falling token.

usage: [ROUNDS=20] [LENGTH_S=600] [LOAD=COMMAND] outages.py DRIFTLOCKD DRIFTLOCK CASE...

The cases are cuts, heavy, outages, calm, loaded and clocks.
LOAD is the shell command that runs beside `loaded` and `clocks`: by default a compiler for each processor.
"""

import contextlib
import itertools
import os
import random
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from markdown_tables import table
from outage_lab import HOSTS, LINK_DOWN, LINK_UP, NODES, Election, Lab, address, set_links
from services import TOP, support

ROUNDS, LENGTH_S = int(os.environ.get("ROUNDS", "20")), int(os.environ.get("LENGTH_S", "600"))
COMPILER = "yes src/lock/engine.cpp | xargs -n1 -P$(nproc) g++ -std=c++23 -O2 -I. -c -o /dev/null"
PEERS = "Redis", "etcd", "PostgreSQL"
SETTLING_S = 5.5  # a node that has joined takes nothing over for cluster.grace_ms
NUMBERS = itertools.count(1)


def spread(seconds: list[float]) -> list[str]:
    return [f"{1000 * each:,.0f}" for each in (statistics.median(seconds), max(seconds))]


def check_resource(*elections: Election) -> None:
    falling = sum(each.falling_tokens() for each in elections)
    print(f"{sum(len(each.writes()) for each in elections):,} writes, {falling} with a falling token", flush=True)
    assert not falling


def start_peer_client(lab: Lab, host: int, number: int, word: str) -> Any:
    client = lab.talk(host, [sys.executable, TOP / "tools/bench/outage_peers.py", address(1), number])
    for peer in PEERS:
        client.wait_for(f"{peer} {word}")
    return client


def case_cuts(service: Any) -> None:
    """The peers take seconds, and take part in every fifth cut."""
    lab = Lab(service)
    lab.start_peers()
    election = Election(lab, "job", "--json")
    found: dict[str, list[float]] = {name: [] for name in ("driftlock", "its job's first write", *PEERS)}
    for turn in range(5 * ROUNDS):
        lab.await_candidate(election)
        leader, number = election.next_write().host, next(NUMBERS)
        heir = sum(HOSTS) - leader
        peers = [start_peer_client(lab, host, number, word)
                 for host, word in ((leader, "granted"), (heir, "asks")) if turn % 5 == 0]
        election.candidates[heir].forget()
        time.sleep(0.05 + random.uniform(0, 1 if peers else 0.1))
        first, cut_s = len(election.writes()), time.time()
        set_links(LINK_DOWN, leader)
        election.candidates[heir].wait_for('"locked"')
        found["driftlock"].append(time.time() - cut_s)
        election.next_write()
        found["its job's first write"].append(
            next(each.time_s for each in election.writes()[first:] if each.host == heir) - cut_s)
        for peer in PEERS if peers else ():
            found[peer].append(float(peers[1].wait_for(rf"{peer} granted (\S+)")[1]) - cut_s)
        set_links(LINK_UP, leader)
        for each in peers:
            each.stop()
    print(table(["the successor has the lock", "cuts", "median, ms", "worst"],
                [[name, str(len(times)), *spread(times)] for name, times in found.items()]))
    check_resource(election)


def case_heavy(service: Any) -> None:
    """Jobs that are slow to freeze must stand still when their successor has the lock."""
    lab = Lab(service)
    for kind in ("blocks", "threads"):
        election = Election(lab, kind, "--json", job=(sys.executable, TOP / "tools/bench/outage_job.py", kind))
        grown = 0
        for _ in range(5 * ROUNDS):
            time.sleep(random.uniform(0.5, 0.7))  # until the job has all its threads
            lab.await_candidate(election)
            leader = election.next_write().host
            heir = election.candidates[sum(HOSTS) - leader]
            heir.forget()
            set_links(LINK_DOWN, leader)
            heir.wait_for('"locked"')
            size = election.block_bytes(leader)
            time.sleep(0.1)
            grown += election.block_bytes(leader) > size
            set_links(LINK_UP, leader)
        election.stop()
        print(f"{kind}: {5 * ROUNDS} cuts, {grown} with a large write after the hand-over", flush=True)
        check_resource(election)
        assert not grown


def kill_owner(lab: Lab, election: Election) -> None:
    owner = lab.owner_of(election.name)
    lab.service.fail_over(owner)
    election.next_write()
    lab.service.start(owner)
    time.sleep(SETTLING_S)


def suffer(lab: Lab, election: Election, incident: Callable[[int], None], rounds: int = ROUNDS) -> list[str]:
    """Returns how often the job kept its token, and its longest pause in each round."""
    pauses, kept = [], 0
    for turn in range(rounds):
        lab.await_candidate(election)
        token, first = election.next_write().token, len(election.writes())
        incident(turn)
        lab.service.settled()
        kept += election.next_write().token == token
        pauses.append(election.longest_pause_s(first))
    return [f"{kept} of {rounds}", *spread(pauses)]


def case_outages(service: Any) -> None:
    lab = Lab(service)
    lab.start_peers()
    election, peers_kept, returns = Election(lab, "job"), dict.fromkeys(PEERS, 0), list[float]()

    def restart(turn: int) -> None:
        owner = lab.owner_of(election.name)
        (service.kill if turn % 2 else service.stop)(owner)
        service.start(owner)

    def cut_all(turn: int) -> None:
        """From 0.1 s to 10 s, evenly on a logarithmic scale."""
        peers = start_peer_client(lab, HOSTS[0], next(NUMBERS), "granted")
        set_links(LINK_DOWN, *HOSTS, *NODES)
        time.sleep(0.1 * 100 ** (turn / max(ROUNDS - 1, 1)))
        first, ended_s = len(election.writes()), time.time()
        set_links(LINK_UP, *NODES, *HOSTS)
        election.next_write()
        returns.append(election.writes()[first].time_s - ended_s)
        peers.say("")
        for peer in PEERS:
            peers_kept[peer] += peers.wait_for(f"{peer} (kept|lost)")[1] == "kept"
        peers.stop()
    time.sleep(SETTLING_S)
    print(table(["incident", "the job went on with its token", "its pause: median, ms", "worst"], [
        ["the owning node is killed", *suffer(lab, election, lambda _: kill_owner(lab, election))],
        ["it is restarted, every second time after a kill", *suffer(lab, election, restart)],
        ["the whole network is down for 0.1 to 10 s", *suffer(lab, election, cut_all)],
        ["the part of that pause after the outage", "", *spread(returns)]]))
    print(f"Of {ROUNDS} outages, the peers' locks outlasted:", ", ".join(f"{k} {n}" for k, n in peers_kept.items()))
    check_resource(election)


@contextlib.contextmanager
def load() -> Iterator[None]:
    with subprocess.Popen(os.environ.get("LOAD", COMPILER), shell=True, cwd=TOP, process_group=0) as work:
        try:
            yield
        finally:
            os.killpg(work.pid, signal.SIGTERM)


def count_suspensions(service: Any, beside: contextlib.AbstractContextManager[None]) -> None:
    lab = Lab(service, lease__term_min_ms=10)
    elections = {term_ms: Election(lab, f"job{term_ms}", term_ms=term_ms) for term_ms in (20, 50, 100, 250)}
    with beside:
        time.sleep(LENGTH_S)
    print(table(["term, ms", "the job was frozen", "changes of leader", "longest pause, ms", "falling tokens"], [
        [str(term_ms), str(sum(candidate.output.count("suspended") for candidate in each.candidates.values())),
         str(len({write.token for write in each.writes()}) - 1), f"{1000 * each.longest_pause_s(1):,.0f}",
         str(each.falling_tokens())] for term_ms, each in elections.items()]))


def case_calm(service: Any) -> None:
    count_suspensions(service, contextlib.nullcontext())


def case_loaded(service: Any) -> None:
    count_suspensions(service, load())


def measure_ownership(service: Any, error_us: int, ownership_ms: int) -> list[str]:
    lab = Lab(service, clock__assumed_error_ns=1000 * error_us, cluster__ownership_ms=ownership_ms)
    election = Election(lab, "job")

    def count_lapses() -> int:
        return sum(service.ask(node, "cluster")["lapses"] for node in NODES)
    before = count_lapses()
    with load():
        time.sleep(max(LENGTH_S / 30, SETTLING_S))
    lapses = count_lapses() - before
    return [f"{error_us:,}", str(ownership_ms), str(lapses),
            *suffer(lab, election, lambda _: kill_owner(lab, election), 3)]


def case_clocks(_: Any) -> None:
    """The nodes share one clock, and state the bound of PTP, of chrony on a LAN, and of chrony over the Internet."""
    rows = []
    for error_us, ownership_ms in (5, 30), (5, 100), (5, 200), (1300, 30), (1300, 200), (20_000, 200):
        with support.Service() as service:
            rows.append(measure_ownership(service, error_us, ownership_ms))
    print(table(["clock's bound, us", "ownership_ms", "lapses of healthy nodes under load", "jobs that went on",
                 "pause in a failover: median, ms", "worst"], rows))


if __name__ == "__main__":
    support.run_cases(globals())
