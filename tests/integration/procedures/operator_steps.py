"""Operator: the procedures of docs/cluster.md, docs/recover.md and docs/operations.md, with the usual mistakes.

Each procedure also notes which kept locks and revocations the manual promises afterwards."""

import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness import etcd, key_entry, until

TERM_S = 3
SETTINGS = {"lease__term_default_ms": 1000 * TERM_S, "cluster__grace_ms": 2000}
NUMBERS = 1, 2, 3, 4
ETCD_URLS = "http://127.0.0.1:2379", "http://127.0.0.1:2389"


class Operator:
    def __init__(self, service, random, is_cluster):
        self.service, self.random = service, random
        self.kept, self.revoked = frozenset(), frozenset()
        self._names, self._backup, self._snapshot = 0, None, None
        if is_cluster:
            self._use_etcd(ETCD_URLS[0])
        is_new = random.random() < 0.5
        for number in NUMBERS[:3 if is_cluster else 1]:
            self._start(number, node__new_service=is_new)
        self._settle()

    def choose(self):
        service = self.service
        steps = [self.restart_node, self.crash_node, self.restart_all, self.keep_lock, self.revoke_key, self.back_up,
                 self.take_snapshot, self.rebuild, self.cut_power]
        steps += [self.restore_backup] * 2 * bool(self._backup) + [self.roll_back] * 2 * bool(self._snapshot)
        if not service.etcd:
            return self.random.choice(steps + [self.go_to_three] * 2)
        if self._snapshot and self._snapshot[1] == service.etcd_url and set(self._snapshot[0]) == set(service.nodes):
            steps += [self.roll_back_etcd, self.roll_back_node] * 3
        steps += [self.replace_etcd, self.move_to_other_etcd, self.go_back_to_one, self.point_node_at_copy]
        steps += [self.replace_machine, self.remove_node] * 2 * (len(service.nodes) > 2)
        return self.random.choice(steps + [self.add_node] * 2 * (len(service.nodes) < len(NUMBERS)))

    def check(self):
        with ThreadPoolExecutor(16) as pool:  # each refusal takes a timeout
            tries = {(number, key): pool.submit(self.service.grants, number, key=key)
                     for number in self.service.nodes for key in self.revoked}
        for (number, key), is_granted in tries.items():
            assert not is_granted.result(), f"the revoked {key} works at node {number}"
        for name in self.kept:
            code, said = self.service.command(self._any(), "run", name, "--wait", "300ms", "--", "true")
            assert code == 124, f"{name} is not kept: {code}, {said}"

    def restart_node(self):
        number = self._any()
        self.service.stop(number)
        self._start(number)
        self._settle()

    def crash_node(self):
        number = self._any()
        self.service.kill(number)
        time.sleep(self.random.choice((0, 1, TERM_S + 1)))
        self._start(number)
        self._settle()

    def restart_all(self):
        numbers = self._shuffled()
        for number in numbers:
            self.service.stop(number)
        self._start_all(numbers)

    def cut_power(self):
        numbers, endpoints, _, _ = self._promises()
        self._kill_all()
        for number in numbers:
            (self.service.folder / f"n{number}.sock.past").unlink()
        self._use_etcd(endpoints)
        self._start_all(numbers)

    def keep_lock(self):
        name = self._new_name("kept")
        self.service.ask(self._any(), "lock", name, "--wait", "40s", "--detach", "--term", "1h")
        self.kept |= {name}

    def keep_locks_at_all_nodes(self):
        for _ in range(12):
            self.keep_lock()

    def revoke_key(self):
        name = self._new_name("key")
        made = self.service.ask(self._any(), "key", "add", name, "--write", "0")
        self.service.write(name, key_entry(made["id"], made["key"]))
        self.service.ask(self._any(), "key", "revoke", name)
        self.revoked |= {name}

    def back_up(self):
        self.service.ask(self._any(), "backup", self.service.folder / "backup")
        self._backup = self._promises()

    def restore_backup(self):
        """All machines are lost. The operator may restore a machine twice."""
        self._lose_everything()
        numbers, endpoints, self.kept, self.revoked = self._backup
        self._use_etcd(endpoints)
        for number in numbers:
            for _ in range(self.random.choice((1, 1, 2))):
                subprocess.run([sys.argv[1], "--restore", self.service.folder / "backup", "--config",
                                self._configure(number)], check=True, capture_output=True)
        self._start_all(numbers)

    def rebuild(self):
        """All machines are lost, and there is no backup."""
        numbers, endpoints, _, _ = self._promises()
        self._lose_everything()
        self.kept, self.revoked = frozenset(), frozenset()
        self._use_etcd(endpoints)
        self._start_all(numbers)

    def take_snapshot(self):
        """Of all disks, while the machines are down."""
        self._snapshot = self._promises()
        self._kill_all()
        shutil.rmtree(self.service.folder / "snapshot", ignore_errors=True)
        for disk in self._disks():
            shutil.copytree(disk, self.service.folder / "snapshot" / disk.name)
        self._use_etcd(self._snapshot[1])
        self._start_all(self._snapshot[0])

    def roll_back(self):
        self._lose_everything()
        for disk in (self.service.folder / "snapshot").iterdir():
            self._put_back(disk.name)
        numbers, endpoints, self.kept, self.revoked = self._snapshot
        self._use_etcd(endpoints)
        self._start_all(numbers)

    def roll_back_etcd(self):
        self._lose_etcd()
        self._put_back(self._etcd_data())
        self._use_etcd(self.service.etcd_url)
        time.sleep(TERM_S)
        self._settle()

    def roll_back_node(self):
        number = self._any()
        self.service.kill(number)
        self._lose_machine(number)
        self._put_back(f"n{number}")
        self._start(number)
        self._settle()

    def go_to_three(self):
        self._use_etcd(ETCD_URLS[0])
        number = self._any()
        self.service.stop(number)
        self._start(number)
        self._start_all([each for each in NUMBERS if each != number][:2])

    def go_back_to_one(self):
        remaining, *others = self._shuffled()
        for number in others:
            node = self.service.nodes[number]
            self.service.stop(number)
            self._lose_machine(number)
            if "the others treat it as crashed" in node.output:
                self._remove(number)
            self.service.ask(remaining, "cluster", "settled", "--wait", "1m")
        self.service.stop(remaining)
        self._lose_etcd()
        self._start(remaining)

    def replace_etcd(self):
        endpoints = self.service.etcd_url
        self._lose_etcd()
        self._use_etcd(endpoints)
        time.sleep(TERM_S)
        self._settle()

    def replace_etcd_and_restart_all(self):
        """The nodes stop before they have written their kept locks back."""
        endpoints = self.service.etcd_url
        self._lose_etcd()
        self._use_etcd(endpoints)
        for node in self.service.nodes.values():
            node.wait_for("keys in etcd were deleted")
        self.restart_all()

    def replace_etcd_while_all_are_stopped(self):
        """The node that stops last has all kept locks, and starts after the others have joined."""
        *others, last = numbers = self._shuffled()
        for number in numbers:
            self.service.stop(number)
        endpoints = self.service.etcd_url
        self._lose_etcd()
        self._use_etcd(endpoints)
        self._start_all(others)
        self._start(last)
        self._settle()

    def move_to_other_etcd(self):
        self._move_one_by_one(self._shuffled(), pauses_s=(0, 1, TERM_S + 1))

    def move_to_other_etcd_in_haste(self):
        """The first node stops with its slots. It brings their kept locks, and its peers wait for that."""
        numbers = self._shuffled()
        self.service.stop(numbers[0])
        self._start(numbers[0], cluster__drain_ms=0)
        self._settle()
        self._move_one_by_one(numbers, pauses_s=(0.3,))

    def _move_one_by_one(self, numbers, pauses_s):
        former = self.service.etcd
        self._use_etcd(next(each for each in ETCD_URLS if each != self.service.etcd_url))
        for number in numbers:
            self.service.stop(number)
            self._configure(number)
            self.service.nodes[number] = self.service.own(self.service.site(number).daemon())
            time.sleep(self.random.choice(pauses_s))
        former.stop()
        for data in self.service.folder.glob("etcd*"):
            if data.name != self._etcd_data():
                shutil.rmtree(data)
        for node in self.service.nodes.values():
            node.wait_for("driftlockd ready")
        self._settle()

    def remove_peers_at_another_etcd(self):
        """One node gets the endpoint of an empty etcd. The operator tries to end its wait by removing its peers."""
        service, url = self.service, "http://127.0.0.1:2399"
        other = service.own(etcd(service.folder / "drill-etcd", url, "--listen-peer-urls", "http://127.0.0.1:2400"))
        other.wait_for("ready to serve client requests")
        number, *peers = self._shuffled()
        service.stop(number)
        self._start(number, cluster__etcd_endpoints=url)
        service.nodes[number].wait_for("serves by another etcd")
        for peer in peers:
            code, said = service.command(number, "cluster", "remove", peer)
            assert code != 0 and "stop it first" in said, said
        service.stop(number)
        other.stop(30)
        shutil.rmtree(service.folder / "drill-etcd")
        self._start(number)
        self._settle()

    def point_node_at_copy(self):
        """A drill runs beside the service, with its keys and another etcd. One node gets that etcd's endpoint."""
        service, url = self.service, "http://127.0.0.1:2399"
        service.ask(self._any(), "backup", service.folder / "drill")
        other = service.own(etcd(service.folder / "drill-etcd", url, "--listen-peer-urls", "http://127.0.0.1:2400"))
        other.wait_for("ready to serve client requests")
        number, copied = self._shuffled()[0], self._shuffled()[-1]
        config = self._configure(9, cluster__etcd_endpoints=url, cluster__node_id=copied % len(NUMBERS) + 1)
        subprocess.run([sys.argv[1], "--restore", service.folder / "drill", "--config", config], check=True,
                       capture_output=True)
        copy = service.own(service.site(9).daemon())
        copy.wait_for("joined as node")
        service.stop(number)
        self._configure(number, cluster__etcd_endpoints=url)
        misled = service.own(service.site(number).daemon())
        assert "another service" in misled.wait_for("another service|joined as node")[0], "the node joins the copy"
        for process in misled, copy, other:
            process.stop(30)
        shutil.rmtree(service.folder / "drill-etcd")
        self._lose_machine(9)
        self._start(number)
        self._settle()

    def replace_machine(self):
        number = self._any()
        self.random.choice((self.service.stop, self.service.kill))(number)
        self._lose_machine(number)
        self._start(number)
        self._settle()

    def remove_node(self):
        """The operator may repeat the command, and the machine may return afterwards."""
        number = self._any()
        self.random.choice((self.service.stop, self.service.kill))(number)
        self._remove(number)
        if self.random.random() < 0.3:
            self.service.command(self._any(), "cluster", "remove", number)
        if self.random.random() < 0.4:
            self._start(number)
        else:
            self._lose_machine(number)
        self._settle()

    def add_node(self):
        self._start(self.random.choice([each for each in NUMBERS if each not in self.service.nodes]))
        self._settle()

    def _remove(self, number):
        until("it is removed", lambda: self.service.command(self._any(), "cluster", "remove", number)[0] == 0)

    def _any(self):
        return self.random.choice(sorted(self.service.nodes))

    def _shuffled(self):
        return self.random.sample(sorted(self.service.nodes), len(self.service.nodes))

    def _new_name(self, kind):
        self._names += 1
        return f"{kind}{self._names}"

    def _promises(self):
        endpoints = self.service.etcd and self.service.etcd_url
        return self._shuffled(), endpoints, self.kept, self.revoked

    def _configure(self, number, **changes):
        coordinator = "etcd" if self.service.etcd else "standalone"
        return self.service.configure(number, **{
            "node__new_service": False, "cluster__coordinator": coordinator,
            "cluster__etcd_endpoints": self.service.etcd_url, **SETTINGS, **changes})

    def _start(self, number, **changes):
        self._configure(number, **changes)
        self.service.start(number)

    def _start_all(self, numbers):
        """A node may wait for a majority before it is ready."""
        for number in numbers:
            self._configure(number)
            self.service.nodes[number] = self.service.own(self.service.site(number).daemon())
        for number in numbers:
            self.service.nodes[number].wait_for("driftlockd ready")
        self._settle()

    def _settle(self):
        if self.service.etcd:
            self.service.settled()

    def _etcd_data(self):
        return f"etcd{ETCD_URLS.index(self.service.etcd_url)}"

    def _use_etcd(self, endpoints):
        if endpoints:
            self.service.etcd_url = endpoints
            peer = endpoints[:-2] + str(int(endpoints[-2:]) + 1)
            self.service.start_etcd("--listen-peer-urls", peer, data=self._etcd_data())

    def _disks(self):
        return [each for pattern in ("n?", "etcd*") for each in self.service.folder.glob(pattern)]

    def _put_back(self, disk):
        shutil.copytree(self.service.folder / "snapshot" / disk, self.service.folder / disk)

    def _kill_all(self):
        for number in list(self.service.nodes):
            self.service.kill(number)
        if self.service.etcd:
            self.service.etcd.stop()
        self.service.etcd = None

    def _lose_etcd(self):
        self.service.etcd.stop()
        self.service.etcd = None
        shutil.rmtree(self.service.folder / self._etcd_data())

    def _lose_machine(self, number):
        shutil.rmtree(self.service.folder / f"n{number}", ignore_errors=True)
        (self.service.folder / f"n{number}.sock.past").unlink(missing_ok=True)

    def _lose_everything(self):
        self._kill_all()
        for disk in self._disks():
            shutil.rmtree(disk)
        for number in NUMBERS:
            self._lose_machine(number)
