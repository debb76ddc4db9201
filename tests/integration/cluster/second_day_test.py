"""The procedures of docs/cluster.md under load. Programs in C++ and Python hold locks all the while, and others try
to take these and take turns at fresh ones. Prints what each procedure has cost. STORM names cluster_storm."""

import contextlib
import itertools
import os
import shutil
import signal
import sys
import threading
import time

from netns import Talker, run
from harness import KEY, until
from service import CLUSTER_KEY, NEXT_CLUSTER_KEY, NEXT_KEY, driftlock, key_entry, run_cases

SERVERS = "127.0.0.1:4780,127.0.0.2:4780,127.0.0.3:4780"


class Load:
    def __init__(self, service, term_s=5):
        self.service, self.over = service, threading.Event()
        self.storm = service.enter_context(Talker([os.environ["STORM"], SERVERS, service.folder / "client", 6, 10,
                                                   term_s * 1000, 0]))
        service.callback(self.storm.send_signal, signal.SIGKILL)
        self.storm.wait_for(r"holding \d+", timeout_s=60)
        holder = service.client(SERVERS, term=term_s)
        self.held = [holder.lock(f"held {i}", wait=30) for i in range(60)]
        self.twice = self.turns = self.longest_s = 0
        self.other = service.client(SERVERS, patience=30)
        self.thread = threading.Thread(target=self.work, daemon=True)
        self.thread.start()
        service.callback(self.thread.join, 5)
        service.callback(self.over.set)

    def work(self):
        tokens = {}
        for i, held in itertools.cycle(enumerate(self.held)):
            if self.over.wait(0.01):
                return
            began = time.monotonic()
            with self.other.lock(f"fresh {i}", wait=60) as lock:
                assert lock.token > tokens.get(i, 0)
                tokens[i] = lock.token
            with contextlib.suppress(driftlock.Refused), self.other.lock(held.key):
                self.twice += held.still_held()
            self.longest_s = max(self.longest_s, time.monotonic() - began)
            self.turns += 1

    @contextlib.contextmanager
    def procedure(self, name):
        began, self.longest_s, used_s = time.monotonic(), 0, self.service.processor_seconds()
        yield
        turns = self.turns
        until("every lock is tried", lambda: self.turns > turns + len(self.held), timeout_s=60)
        self.storm.forget()
        self.storm.say("check")
        count, lost, twice = map(int, self.storm.wait_for(r"checked (\d+) lost (\d+) double (\d+)", 120).groups())
        lost += sum(not lock.still_held() for lock in self.held)
        print(f"{name}: {lost} of {count + len(self.held)} lost, {twice + self.twice} held twice, longest wait "
              f"{self.longest_s:.2f} s; nodes used {self.service.processor_seconds() - used_s:.2f} s of a processor in "
              f"{time.monotonic() - began:.1f} s", flush=True)
        assert lost == twice == self.twice == 0


def loaded_cluster(service, **load):
    service.start_etcd()
    service.three_nodes()
    return Load(service, **load)


def roll(service, **changes):
    for number in sorted(service.nodes):
        service.restart(number, **changes)
        service.settled()


def case_one_to_three_and_back(service):
    service.start()
    service.start_etcd()
    load = Load(service)
    with load.procedure("one node to three"):
        service.restart(cluster__coordinator="etcd")
        service.settled()
        service.start(2)
        service.start(3)
        service.settled()
    with load.procedure("three nodes to one"):
        for number in (3, 2):
            service.stop(number)
            service.settled()
        service.restart(cluster__coordinator="standalone")
        until("it is ready", lambda: service.ask(1, "status")["ready"])
    for number in (2, 3):
        assert "still runs" in run([sys.argv[1], "--config", service.configure(number)], check=False)


def case_a_lock_that_was_released_after_a_stop_stays_free(service):
    service.start_etcd()
    service.three_nodes()
    service.ask(1, "lock", "deploy", "--wait", "40s", "--detach", "--term", "1h")
    for number in (1, 2, 3):
        service.stop(number)
    assert [path.parent.name for path in service.folder.glob("n?/kept-at-stop")] == ["n3"]
    for number in (1, 2):
        service.start(number)
    until("it is released", lambda: service.command(1, "force-release", "deploy")[0] == 0)
    service.start(3)
    service.settled()
    until("the file is gone", lambda: not (service.folder / "n3/kept-at-stop").exists())
    assert service.command(1, "run", "deploy", "--wait", "20s", "--", "true")[0] == 0


def case_former_peer_starts_first(service):
    service.start_etcd()
    service.three_nodes()
    for number in (3, 2):
        service.stop(number)
        service.settled()
    service.restart(cluster__coordinator="standalone")
    service.stop(1)
    service.start(3)
    assert "still runs" in run([sys.argv[1], "--config", service.configure(1)], check=False)


def case_leaving_a_cluster_that_runs(service):
    service.start_etcd()
    service.three_nodes()
    service.stop(1)
    for mistake in ("cluster.coordinator=standalone", "cluster.name=mian"):
        assert "still runs" in run([sys.argv[1], "--config", service.configure(1), "--set", mistake], check=False)


def case_machines(service):
    load = loaded_cluster(service)
    for name, changes in (("renamed", {"node__name": "other"}), ("another address", {"port__address": "127.0.0.9"}),
                          ("other ports", {"port__udp_port": 4790, "cluster__peer_port": 4792})):
        with load.procedure(name):
            service.restart(3, **changes)
            service.settled()
    with load.procedure("dead, and replaced"):
        service.kill(2)
        shutil.rmtree(service.folder / "n2")
        (service.folder / "n2.sock.past").unlink()
        service.start(2, node__new_service=False)
        service.settled()
    with load.procedure("dead, and removed"):
        assert "runs" in service.command(1, "cluster", "remove", 3)[1]
        service.kill(3)
        assert "not settled" in service.command(1, "cluster", "settled", "--wait", "1s")[1]
        until("it may be removed", lambda: service.command(1, "cluster", "remove", 3)[0] == 0)
        service.settled()


def case_keys(service):
    load = loaded_cluster(service)
    with load.procedure("the cluster's key changed"):
        for keys in ([CLUSTER_KEY, NEXT_CLUSTER_KEY], [NEXT_CLUSTER_KEY, CLUSTER_KEY], [NEXT_CLUSTER_KEY]):
            service.write("cluster", "\n".join(keys))
            roll(service)
    with load.procedure("a client's key changed, and encryption switched on"):
        def sessions(which):
            return sum(service.ask(number, "reload-keys")[f"sessions_{which}"] for number in service.nodes)
        service.write("keys", key_entry(key=NEXT_KEY, former_key=KEY))
        assert sessions("of_former_keys") > 0
        service.write("client", key_entry(key=NEXT_KEY, encrypt=True))
        roll(service)
        assert sessions("of_former_keys") == sessions("in_clear") == 0
        service.write("keys", key_entry(key=NEXT_KEY, encrypt=True))
        assert sessions("ended") == 0


def case_etcd(service):
    load = loaded_cluster(service)
    service.etcdctl("snapshot", "save", service.folder / "snapshot")
    with load.procedure("rolling restart"):
        roll(service)
    with load.procedure("etcd restored"):
        tool = shutil.which("etcdutl") or "etcdctl"
        run([tool, "snapshot", "restore", service.folder / "snapshot", "--data-dir", service.folder / "restored"])
        service.etcd.send_signal(signal.SIGKILL)
        service.etcd.wait()  # until then it has its ports
        service.start_etcd("--heartbeat-interval=20", "--election-timeout=200", data="restored")
        service.nodes[1].wait_for("were deleted, or put back")
        service.settled()
    with load.procedure("etcd emptied"):
        service.etcdctl("del", "--prefix", "/driftlock/")
        until("it is noticed", lambda: not service.ask(1, "cluster")["settled"])
        service.settled()


if __name__ == "__main__":
    run_cases(globals())
