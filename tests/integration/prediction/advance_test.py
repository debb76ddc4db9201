#!/usr/bin/env python3
"""Grants in advance end to end: a real node and real client processes over UDP, which take turns on one
lock. The next one gets the lock before it asks, takes it without a word to the node, gives it back when
another wants it; and the kill switch stops that.

usage: advance_test.py DRIFTLOCKD DRIFTLOCK TURN_CLIENT
"""

import re
import sys
import tempfile
import time

from netns import Namespace, Talker, need_namespaces
from harness import Site, fetch, until

LEARNING = 400   # turns at most until the node trusts its forecast
TURNS = 60       # looked at then
LATER = 0.002    # seconds between a turn's end and the next: the grant in advance is on its way


class TurnClient(Talker):
    """A client process that takes its lock when it is told to."""

    def __enter__(self):
        super().__enter__()
        self.wait_for("^open")
        return self

    def ask(self, line, answer, timeout_s=30):
        self.forget()
        self.say(line)
        return self.wait_for(answer, timeout_s)

    def turn(self):
        """Whether the node was not asked, and how many datagrams went out meanwhile."""
        time.sleep(LATER)
        told = self.ask("turn", r"^turn (asked|local) (\d+) (\d+)")
        return told.group(1) == "local", int(told.group(2))


def contention(site):
    return site.ask("status")["contention"]


def metric(site, name):
    text = fetch(site, "http://127.0.0.1:9478/metrics")
    return float(re.search(rf"^{re.escape(name)} (\S+)", text, re.M).group(1))


def learn(clients):
    for turn in range(LEARNING // 2):
        if all([client.turn()[0] for client in clients]) and turn > 10:
            return
    raise AssertionError("nothing was granted in advance")


def take_turns(site, clients):
    """A, then B, then A: most of the locks are there already, and the node counts the same."""
    before = contention(site)["advances_used"]
    turns = [client.turn() for _ in range(TURNS // 2) for client in clients]
    local = [sent for was_local, sent in turns if was_local]
    print(f"{len(local)} of {TURNS} turns without asking, {local.count(0)} of them without a datagram")
    assert len(local) >= TURNS * 3 // 4, turns
    # A renewal may be due just then; nothing else is sent.
    assert local.count(0) >= len(local) * 3 // 4, turns
    until("the node counts what was used",
          lambda: contention(site)["advances_used"] - before >= len(local))
    assert metric(site, 'driftlock_advances_total{result="used"}') >= len(local)


def recall(site, clients, stranger):
    """Who is not expected gets the lock all the same: what nobody uses is called back."""
    before = contention(site)
    recalled = 0
    for _ in range(20):
        for client in clients:
            client.turn()
        stranger.turn()
        recalled = contention(site)["advances_recalled"] - before["advances_recalled"]
        if recalled > 0:
            break
    print(f"{recalled} called back")
    assert recalled > 0, contention(site)
    assert contention(site)["advances_returned"] > before["advances_returned"]


def keep(clients):
    """What is used outlasts the grant, which lasts for 10 s at most."""
    learn(clients)
    clients[0].ask("keep", r"^kept \d+", timeout_s=40)


def kill_switch(site, clients):
    learn(clients)
    code, said = site.run_client("predict", "off")
    assert code == 0 and "off" in said, said
    until("prediction is off", lambda: not contention(site)["acting"])
    for client in clients:  # what was granted before may be used yet
        client.turn()
    made = contention(site)["advances_made"]
    turns = [client.turn()[0] for _ in range(20) for client in clients]
    assert not any(turns), turns
    assert contention(site)["advances_made"] == made


def main():
    driftlockd, driftlock, turn_client = sys.argv[1:]
    need_namespaces()
    with tempfile.TemporaryDirectory(prefix="dl") as folder, Namespace("node") as namespace:
        site = Site(folder, namespace, driftlockd, driftlock)
        site.configure("[clock]\nsource = \"simulated\"\n[predict]\nmode = \"act\"\ncontention = true\n"
                       "advance_namespaces = \"0=0.5\"\n")

        def client():
            return TurnClient([turn_client, site.server, site.folder / "keys.toml", "turns"], namespace)

        with site.daemon() as daemon:
            daemon.wait_for("^driftlockd ready")
            with client() as a, client() as b, client() as stranger:
                learn([a, b])
                take_turns(site, [a, b])
                recall(site, [a, b], stranger)
                keep([a, b])
                kill_switch(site, [a, b])
            assert daemon.stop() == 0, daemon.output


if __name__ == "__main__":
    main()
