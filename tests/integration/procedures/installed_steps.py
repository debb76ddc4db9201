"""InstalledOperator: the procedures of docs/cluster.md and docs/recover.md on machines with the package
and the cluster's own etcd. Its commands are the manual's."""

import itertools
import time

from harness import key_entry, until
from lockers import keeps_held_locks
from machines import HOME, Machine, found, settle

NUMBERS = range(1, 6)
CONFIG = "/etc/driftlock/driftlockd.toml"
EXTERNAL = "http://10.78.0.100:2379"


class InstalledOperator:
    SERVERS = ",".join(f"10.78.0.{number}:4780" for number in NUMBERS)

    def __init__(self, service, random):
        self.service, self.random = service, random
        self.kept, self.revoked, self._backup = frozenset(), frozenset(), None
        self._serial = itertools.count()
        self.running = found(service)
        self._spares = [Machine(service, number) for number in NUMBERS[3:]]

    def choose(self):
        steps = [self.keep_lock, self.revoke_key, self.back_up, self.restart_node, self.restart_etcd, self.compact,
                 self.cut_power, self.restore_backup, self.use_external_etcd_and_return]
        if len(self.running) > 2:
            steps += [self.reboot, self.replace_machine, self.remove_node, self.lose_majority]
        return self.random.choice(steps + [self.add_node] * 3 * (len(self.running) < 4))

    def check(self):
        for machine in self.running:
            for key in self.revoked:
                said = machine.run("driftlock", "--server", machine.address, "--key-file", self.service.folder / key,
                                   "--timeout", "1s", "run", "job", "--wait", "1s", "--", "echo", "runs", check=False)
                assert said != "runs\n", f"the revoked {key} works at {machine.address}"
        for name in self.kept:
            said = self._lock(self._any(), "run", name, "--wait", "300ms", "--", "true", check=False)
            assert "is kept until" in said, f"{name} is not kept: {said}"

    @keeps_held_locks
    def keep_lock(self):
        name = f"kept{next(self._serial)}"
        self._lock(self._any(), "lock", name, "--wait", "40s", "--detach", "--term", "1h")
        self.kept |= {name}

    @keeps_held_locks
    def revoke_key(self):
        name = f"key{next(self._serial)}"
        made = self._any().ask("key", "add", name, "--write", "0")
        self.service.write(name, key_entry(made["id"], made["key"]))
        self._any().run("driftlock", "key", "revoke", name)
        self.revoked |= {name}

    @keeps_held_locks
    def back_up(self):
        self._any().run("driftlock", "backup", self.service.folder / "backup")
        self._backup = {self._id_of(each): each.address for each in self.running}, self.kept, self.revoked

    @keeps_held_locks
    def compact(self):
        self._any().run("driftlock", "cluster", "compact")

    @keeps_held_locks
    def restart_node(self):
        machine = self._any()
        machine.node.stop(30)
        machine.start_node()
        settle(self.running)

    @keeps_held_locks
    def restart_etcd(self):
        machine = self._any()
        machine.etcd.stop(30)
        machine.start_etcd()
        settle(self.running)

    def reboot(self):
        machine = self._any()
        self._power_off(machine)
        time.sleep(self.random.choice((0, 2, 7)))
        machine.start()
        settle(self.running)

    def cut_power(self):
        for machine in self.running:
            self._power_off(machine)
        self._start_all()

    @keeps_held_locks
    def add_node(self):
        self._add()

    def replace_machine(self):
        dead = self._any()
        node = self._id_of(dead)
        self._lose(dead)
        until("the node counts as dead", lambda: not any(each["alive"] and each["node"] == node
                                                         for each in self.running[0].ask("cluster")["nodes"]))
        self._add("--id", node)

    @keeps_held_locks
    def remove_node(self):
        """The operator may repeat the command."""
        leaving = self._any()
        node = self._id_of(leaving)
        leaving.node.stop(30)
        self.running.remove(leaving)
        for attempt in range(self.random.choice((1, 2))):
            self._any().run("driftlock", "cluster", "remove", node, check=attempt == 0)
        self._discard(leaving)
        settle(self.running)

    def lose_majority(self):
        """The lost machines may return after the recovery."""
        survivor, *lost = self.random.sample(self.running, len(self.running))
        nodes = [self._id_of(each) for each in lost]
        for machine in lost:
            self._power_off(machine)
        time.sleep(self.random.choice((0, 8)))  # the survivor may have stopped serving
        survivor.run("touch", f"{HOME}/alone")
        survivor.etcd.stop(30)
        survivor.start_etcd()
        for node in nodes:
            time.sleep(self.random.choice((0, 0, 3, 12)))  # etcd may be back, and the survivor may serve
            survivor.run("driftlock", "cluster", "remove", node)
        self.running = [survivor]
        settle(self.running)
        for machine in lost:
            if self.random.random() < 0.5:
                machine.start()
                self.running.append(machine)
                settle(self.running)
            else:
                self._discard(machine)

    def restore_backup(self):
        """All machines are lost. The new ones may have other addresses, and may be restored twice."""
        for machine in list(self.running):
            self._lose(machine)
        addresses, self.kept, self.revoked = self._backup
        self.running = [self._take_spare() for _ in addresses]
        moves = [f"--address={old}={new.address}" for old, new in zip(addresses.values(), self.running, strict=True)
                 if old != new.address]
        for node, machine in zip(addresses, self.running, strict=True):
            for _ in range(self.random.choice((1, 1, 2))):
                machine.run("driftlockd", "--restore", self.service.folder / "backup", "--as-node", node, *moves)
        self._start_all()

    @keeps_held_locks
    def use_external_etcd_and_return(self):
        """Each change of etcd leads through a single node."""
        self._go_back_to_one()
        self.service.start_etcd(url=EXTERNAL, data=f"etcd{next(self._serial)}")
        self._init_over_single_node("--etcd", EXTERNAL)
        self._go_back_to_one()
        self.service.etcd.stop()
        self._init_over_single_node()
        self._add()

    def _go_back_to_one(self):
        while len(self.running) > 1:
            self.remove_node()
        [machine] = self.running
        machine.run("sed", "-i", 's/^coordinator = .*/coordinator = "standalone"/', CONFIG)
        machine.run("driftlockd", "--check-config", CONFIG)
        machine.node.stop(30)
        machine.start_node()
        machine.etcd.stop(30)
        machine.run("rm", "-rf", HOME)
        self._lock(machine, "run", "alone", "--wait", "100s", "--", "true")

    def _init_over_single_node(self, *options):
        [machine], folder = self.running, self.service.folder / f"files{next(self._serial)}"
        machine.run("driftlock", "cluster", "init", machine.address, "--keys", "/etc/driftlock/keys.toml", "-o", folder,
                    "--set", "clock.trust_unsynchronized=true", "--set", "lease.unknown_past_ms=5000", *options)
        machine.run(folder / "node1/install", "--no-start")
        if not options:
            machine.start_etcd()
        machine.node.stop(30)
        machine.start_node()
        machine.run("driftlock", "cluster", "settled", "--wait", "120s")

    def _add(self, *options):
        machine, folder = self._take_spare(), self.service.folder / f"files{next(self._serial)}"
        self._any().run("driftlock", "cluster", "add", machine.address, "-o", folder, *options)
        machine.install(next(folder.iterdir()))
        self.running.append(machine)
        settle(self.running)

    def _start_all(self):
        """A node may wait for a majority before it is ready."""
        for machine in self.random.sample(self.running, len(self.running)):
            machine.start_etcd()
            machine.start_node(waits=False)
        for machine in self.running:
            machine.node.wait_for("driftlockd ready")
        settle(self.running)

    def _lock(self, machine, *words, check=True):
        return machine.run("driftlock", "--server", machine.address, "--key-file",
                           self.service.folder / "made/client/client.key", *words, check=check)

    def _any(self):
        return self.random.choice(self.running)

    def _id_of(self, machine):
        return machine.ask("cluster")["self"]

    def _take_spare(self):
        return self._spares.pop(self.random.randrange(len(self._spares)))

    def _power_off(self, machine):
        machine.kill()
        machine.run("sh", "-c", "rm -rf /run/driftlock/*")

    def _lose(self, machine):
        self.running.remove(machine)
        self._discard(machine)

    def _discard(self, machine):
        machine.kill()
        machine.wipe()
        self._spares.append(machine)
