"""Draws key changes, rotations, emptied state directories and restores of etcd for three real nodes. By the model, the
newest copy that survives counts: no node ever accepts a key that it revokes, and each key has just its rights.

SEED (default: a fresh one) and ROUNDS (default: 20) are taken from the environment."""

import concurrent.futures
import os
import random
import shutil
import threading

from harness import key_entry, until
from service import Service, run_cases

NODES = (1, 2, 3)
ROUNDS = int(os.environ.get("ROUNDS", "20"))
Keys = dict[int, str | None]  # by id: the namespace in which the key may write; None: it is revoked


class World:
    def __init__(self, service: Service, seed: int) -> None:
        self.service, self.draw = service, random.Random(seed)
        self.filed: Keys = {number: "1" for number in range(1, 4 * ROUNDS + 2)}
        self.keys = dict(self.filed)
        self.snapshot: Keys = {}
        self.rotations = self.snapshot_rotations = 0
        self.last_revoked: list[int] = []
        service.write("keys", "".join(key_entry(number, f"{number:064x}", write="1") for number in self.filed))
        service.start_etcd()
        service.three_nodes(cluster__grace_ms=3000, cluster__drain_ms=500, lease__term_default_ms=1000)
        for number in NODES:
            service.configure(number, node__new_service=False)
        self.save_etcd()

    def save_etcd(self) -> None:
        self.service.etcdctl("snapshot", "save", self.service.folder / "snapshot")
        self.snapshot, self.snapshot_rotations = dict(self.keys), self.rotations

    def await_etcd(self) -> None:
        """etcd's copy is written whole, so it has all earlier changes, under the newest key, once it has this one."""
        until("etcd has all", lambda: self.service.ask(1, "namespace", "set", 9, "name=mark")["in_etcd"])

    def change(self, kind: str) -> None:
        node, space = self.draw.choice(NODES), str(self.draw.randrange(2, 9))
        print(" ", kind, "at", node, flush=True)
        accepted = [number for number, right in self.keys.items() if right]
        if kind == "add":
            added = self.service.ask(node, "key", "add", f"k{self.draw.random()}", "--write", space)
            self.keys[added["id"]] = space
        elif kind == "set":
            self.service.ask(node, "key", "set", number := self.draw.choice(accepted[-4:]), "--write", space)
            self.keys[number] = space
        elif kind == "rotate":
            self.service.ask(node, "cluster", "rotate-key")
            self.rotations += 1
        else:
            number = accepted[0 if kind == "revoke" else -1]
            self.service.ask(node, "key", "revoke", number)
            self.keys[number] = None
            self.last_revoked.append(number)

    def accepts(self, node: int, number: int) -> bool:
        return bool(self.service.command(node, "--client-id", number, "--timeout", "200ms", "ping", "-c", 1,
                                         key="keys")[0] == 0)

    def keep_trying(self, node: int, is_over: threading.Event) -> None:
        """A key of the file is the one that a node without its settings would accept."""
        revoked = [number for number in self.last_revoked if number in self.filed and not self.keys[number]]
        while revoked and not is_over.wait(0.01):
            assert not self.accepts(node, revoked[-1]), f"node {node} accepts the revoked key {revoked[-1]}"

    def lose(self, emptied: list[int], etcd: str) -> None:
        service = self.service
        for node in emptied:
            shutil.rmtree(service.folder / f"n{node}")
        if etcd == "stays":
            return
        service.etcd.stop()
        shutil.rmtree(service.folder / "etcd")
        if etcd == "restored":
            service.etcdctl("snapshot", "restore", service.folder / "snapshot", "--data-dir", service.folder / "etcd")
        service.start_etcd()
        if len(emptied) == len(NODES):
            self.keys = dict(self.snapshot if etcd == "restored" else self.filed)

    def start(self, stopped: list[int], emptied: list[int], etcd: str, rotated: bytes) -> None:
        for node in stopped:
            if node in emptied and rotated:
                if etcd == "stays":
                    self.service.start(node).wait_for("does not join|cannot read the cluster's keys")
                    self.service.kill(node)
                (self.service.folder / f"n{node}").mkdir(exist_ok=True)
                (self.service.folder / f"n{node}/cluster-keys").write_bytes(rotated)
            self.service.start(node)
        self.service.settled()

    def incident(self) -> None:
        emptied = self.draw.sample(NODES, self.draw.choice((0, 1, 1, 2, 3)))
        stopped = self.draw.choice((emptied, self.draw.sample(NODES, len(NODES))))
        etcd = self.draw.choice(("stays", "restored", "restored", "emptied"))
        is_total = len(emptied) == len(NODES) and etcd != "stays"
        if is_total and self.snapshot_rotations != self.rotations:
            self.save_etcd()  # nobody would have the key of the earlier one
        print(f"  stopped {stopped}, emptied {emptied}, etcd {etcd}", flush=True)
        rotated = (self.service.folder / "n1/cluster-keys").read_bytes() if self.rotations else b""
        for node in stopped:
            self.service.kill(node)
        self.lose(emptied, etcd)
        is_over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(NODES)) as pool:
            tries = [pool.submit(self.keep_trying, node, is_over) for node in NODES]
            try:
                self.start(stopped, emptied, etcd, rotated)
            finally:
                is_over.set()
        for each in tries:
            each.result()
        if is_total:
            self.save_etcd()  # the earlier one may have changes that the model has given up

    def check(self, node: int) -> None:
        rights = {key["id"]: key["rights"] for key in self.service.ask(node, "key")["keys"]}
        assert rights == {number: {"write": space} if space else {} for number, space in self.keys.items()}, rights
        until("a good key works", lambda: self.accepts(node, next(each for each in self.filed if self.keys[each])))


def case_seeded(service: Service) -> None:
    seed = int(os.environ.get("SEED", random.randrange(2**32)))
    print("SEED", seed, flush=True)
    world = World(service, seed)
    for _ in range(ROUNDS):
        for kind in *world.draw.choices(("add", "set", "set", "revoke the newest", "rotate"), k=3), "revoke":
            world.change(kind)
            world.await_etcd()
            if world.draw.random() < 0.15:
                world.save_etcd()
        world.incident()
        for node in NODES:
            world.check(node)


if __name__ == "__main__":
    run_cases(globals())
