"""Candidates of every client stand in one election, under cuts, shutdowns, kills and failovers. No two steps overlap.

usage: WORK=DIR [SEED=N] [STORM_S=N] election_storm_test.py DRIFTLOCKD DRIFTLOCK
"""
import collections
import itertools
import os
import random
import time

from harness import until
from service import run_cases
from toolchains import call
from workers import CLIENTS, Journal, Worker, program

LOCK = "boss"
SERVERS = "127.0.0.1:4780,127.0.0.2:4780,127.0.0.3:4780"
STEP_MS_MAX = 500


def group_of(client):
    """Each client runs with a group id of its own, by which the firewall knows its packets."""
    return 61_000 + CLIENTS.index(client)


class Storm:
    def __init__(self, service, draw):
        self.service, self.draw, self.journal = service, draw, Journal(service)
        self.workers, self.numbers = {}, itertools.count()
        for client in CLIENTS:
            self.stand(client)

    def stand(self, client):
        who = f"{LOCK}/{client}.{next(self.numbers)}"
        before = "setpriv", f"--regid={group_of(client)}", "--clear-groups"
        worker = self.workers[who] = Worker(self.service, self.journal, client, before)
        worker.say("open", who, SERVERS, 0, 0, 0)
        self.journal.expect(who, "opened")
        worker.say("lead", who, LOCK, self.draw.choice([STEP_MS_MAX, self.draw.randrange(STEP_MS_MAX)]), 0, 0, 0)

    def leader(self):
        return until("somebody leads", lambda: (who := self.journal.check(LOCK)) in self.workers and who)

    def replace(self, who):
        worker = self.workers.pop(who)
        worker.kill()
        self.stand(worker.client)

    def cut(self, who):
        call("nft", "add table inet cut; add chain inet cut out { type filter hook output priority 0; };"
             f"add rule inet cut out meta skgid {group_of(self.workers[who].client)} drop")
        time.sleep(self.draw.uniform(2, 9))
        call("nft", "delete table inet cut")

    def shutdown(self, who):
        self.workers[who].say("close", who)
        self.journal.expect(who, "closed")
        self.journal.expect(who, "over")
        self.replace(who)

    def kill(self, who):
        if self.workers[who].client != "command":  # whose job outlives it, and reports its own end
            self.journal.add(who, "killed")
        self.replace(who)

    def failover(self, _):
        owner = self.service.ask(1, "cluster", "where", LOCK)["node"]
        self.service.fail_over(owner)
        self.service.start(owner)
        self.service.settled()


def case_storm(service):
    seed = int(os.environ.get("SEED", random.randrange(1 << 30)))
    print(f"seed {seed}", flush=True)
    for client in CLIENTS:
        program(client)
    service.start_etcd()
    service.three_nodes()
    service.start_agent()
    storm, incidents = Storm(service, random.Random(seed)), collections.Counter()
    end = time.monotonic() + int(os.environ.get("STORM_S", 600))
    while time.monotonic() < end:
        incident = storm.draw.choice([storm.cut, storm.cut, storm.shutdown, storm.kill, storm.failover])
        incident(storm.leader())
        incidents[incident.__name__] += 1
        time.sleep(storm.draw.uniform(0, 2))
    storm.leader()
    terms = collections.Counter(line.removeprefix(f"{LOCK}/").split(".")[0]
                                for line in storm.journal.path.read_text().splitlines() if line.endswith(" begin"))
    print(f"incidents: {dict(incidents)}\nterms of office: {dict(terms)}\nno two steps overlap")
    assert set(terms) == set(CLIENTS), "a client has never led"


if __name__ == "__main__":
    run_cases(globals())
