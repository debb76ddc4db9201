"""Every question and order beside the true state, which the test makes from a seed and so knows. Sizes lie on both
sides of each limit, and questions are also asked while a node restarts, fails or hands its slots over. An answer may
lack something only if it says so. SEED and ROUNDS choose the run.

usage: true_answers_test.py DRIFTLOCKD DRIFTLOCK
"""

import contextlib
import json
import os
import random
import threading
import time

from harness import until
from service import Service, driftlock, run_cases

LOCKS = 99, 100, 101  # an answer has 100 unless it is asked for more
READERS = 3, 4, 5, 255, 256, 257, 399, 400, 401  # of a hottest lock; take-backs at once; claims in an answer
WAITERS = 3, 4, 5, 30
LONG = "a/folder/with/more/than/31/bytes/of/name/" * 2
SETTINGS = {"lease__term_default_ms": 20_000, "limits__long_keys_max": 10_000}


class World:
    def __init__(self, service: Service, rng: random.Random):
        self.service, self.rng = service, rng
        servers = ",".join(f"127.0.0.{number}:4780" for number in service.nodes)
        self.clients = {space: service.client(servers, namespace=space, patience=30) for space in (0, 7)}
        self.new_client = lambda: service.client(servers, patience=30)
        self.held, self.waiting, self.waiter = [], 0, None
        self.at, self.whole, self.partial = 1, 0, 0

    def take(self, space, name, **terms):
        self.held.append((space, name, self.clients[space].lock(name, wait=60, reentrant=False, **terms)))

    def fill(self):
        for number in range(self.rng.choice(LOCKS)):
            self.take(0, f"job/{number}")
        for number in range(self.rng.choice(LOCKS)):
            self.take(7, f"{LONG}{number}")
        for _ in range(self.rng.choice(READERS)):
            self.take(0, "read", mode="shared")
        for _ in range(3):
            self.take(7, "permits", mode="semaphore", permits=2, permits_max=6)
        self.waiting, self.waiter = self.rng.choice(WAITERS), self.new_client()
        for number in range(self.waiting + 1):  # one leaves from the middle of the queue
            threading.Thread(target=self.wait, args=[1 if number == 1 else None], daemon=True).start()
            time.sleep(0.01)
        time.sleep(1.2)
        until("all wait", lambda: len(self.ask("holders", key="job/0")["locks"][0].get("queue", [])) == self.waiting
              or len(self.ask("holders", waiting=True)["locks"][0]["queue"]) == self.waiting)

    def wait(self, seconds):
        with contextlib.suppress(driftlock.DriftlockError):
            self.waiter.lock("job/0", wait=seconds).release()

    def truth(self, space=None, prefix="", key=None):
        return {(where, name, lock.token) for where, name, lock in self.held
                if space in (None, where) and name.startswith(prefix) and key in (None, name)}

    def ask(self, command, **fields):
        answer = self.service.site(self.at).ask(command, scope="cluster", **fields)
        assert "error" not in answer, answer
        return answer

    def compare(self, what, found, truth, is_whole):
        assert found == truth if is_whole else found <= truth, (what, found - truth, truth - found)
        self.whole, self.partial = self.whole + is_whole, self.partial + (not is_whole)
        return is_whole

    @staticmethod
    def holds_in(answer):
        # The node may know a long name by its key alone. The token still tells the hold.
        return {(lock["namespace"], holder["token"]) for lock in answer["locks"] for holder in lock["holders"]
                if holder.get("kept_for") != "early grant"}

    def tokens(self, *selection, **named):
        return {(space, token) for space, _, token in self.truth(*selection, **named)}

    def holders(self):
        selection = self.rng.choice([{}, {"namespace": 7}, {"prefix": "job/"}, {"key": "read", "namespace": 0},
                                     {"prefix": LONG, "namespace": 7}, {"key": "absent", "namespace": 0}])
        answer = self.ask("holders", limit=self.rng.choice([100, 100, 1000]), **selection)
        truth = self.tokens(selection.get("namespace"), selection.get("prefix", ""), selection.get("key"))
        return self.compare(selection, self.holds_in(answer), truth, answer["complete"])

    def pages(self):
        found, skips, is_whole = set(), {}, True
        while True:
            page = self.ask("holders", limit=120, skips=skips)
            found, skips, is_whole = found | self.holds_in(page), page["skips"], is_whole and "incomplete" not in page
            if not page["truncated"]:
                return self.compare("pages", found, self.tokens(), is_whole)

    def hottest(self):
        """Waits do not move with their slot, so only a calm service has them all."""
        answer = self.ask("holders", hottest=True, limit=1)
        counts = [(lock["key"], lock["waiters"]) for lock in answer["locks"]]
        return counts == [("job/0", self.waiting)] and answer["complete"] == (self.waiting <= 4)

    def history(self):
        answer = self.ask("history", key="read", namespace=0, limit=self.rng.choice([100, 1000]))
        found = {(0, hold["token"]) for hold in answer["holds"] if hold["state"] == "held"}
        return self.compare("history", found, self.tokens(0, key="read"), answer["complete"] and not answer["gaps"])

    def listed(self):
        space, prefix = self.rng.choice([(0, "job/"), (7, LONG), (0, "")])
        code, said = self.service.command(self.at, "--json", "-n", space, "--timeout", "1s", "list", prefix)
        if code != 0:
            return False
        newest = {name: token for _, name, token in sorted(self.truth(space, prefix))}
        found = {lock["token"] for lock in json.loads(said.splitlines()[0])["locks"]}
        return self.compare("list", found, set(newest.values()), True)

    def query(self):
        space, name, _ = self.rng.choice(self.held)
        with contextlib.suppress(driftlock.NodeSilent, driftlock.Refused):
            state = self.clients[space].query(name)
            tokens = {token for _, token in self.tokens(space, key=name)}
            assert state.status != 0 or (state.holders > 0 and state.token in tokens), (name, state)
            return state.holders == len(tokens)
        return False

    def sessions(self):
        limit = self.rng.choice([2, 100])
        answer = self.ask("clients", limit=limit)
        assert len(answer["clients"]) <= limit
        return answer["complete"] == (limit == 100)

    def ask_while(self, disturb):
        thread = threading.Thread(target=disturb)
        thread.start()
        end = None
        while thread.is_alive() or time.monotonic() < (end := end or time.monotonic() + 0.5):
            with contextlib.suppress(OSError, json.JSONDecodeError):  # the node is down
                self.rng.choice([self.holders, self.pages, self.listed, self.query, self.history])()
        assert all(lock.still_held() for _, _, lock in self.held)

    def ask_all(self):
        for question in self.holders, self.pages, self.hottest, self.listed, self.query, self.sessions:
            until(f"a whole answer to {question.__name__}", question)
        self.history()

    def order(self, disturb, words, *selection, **named):
        """The holders release when they are told. The order has succeeded only if all of them were."""
        meant = self.truth(*selection, **named)
        locks = [lock for space, name, lock in self.held if (space, name, lock.token) in meant]
        self.held = [each for each in self.held if each[2] not in locks]
        order = self.service.spawn(self.service.command_line(self.at, *words))
        until("a holder is told", lambda: any(lock.should_step_down() for lock in locks))
        thread = threading.Thread(target=disturb)
        thread.start()
        while order.running():
            for lock in [lock for lock in locks if lock.should_step_down()]:
                locks.remove(lock)
                with contextlib.suppress(driftlock.LockLost):
                    lock.release()
            time.sleep(0.01)
        thread.join()
        # 3: the node was down when the command wanted to hear that the releases are stored.
        assert order.wait() in (0, 3) and not locks, (order.output, len(locks))
        until("all others are left", self.pages)

    def empty(self):
        self.waiter.close()
        for _, _, lock in self.held:
            lock.release()
        self.held = []


def run(service: Service, disturbances) -> None:
    seed = int(os.environ.get("SEED", random.getrandbits(32)))
    print(f"seed {seed}", flush=True)
    rng = random.Random(seed)
    world = World(service, rng)
    for _ in range(int(os.environ.get("ROUNDS", 10))):
        world.fill()
        world.ask_all()
        for disturb in rng.sample(disturbances, len(disturbances)):
            world.ask_while(disturb)
            world.ask_all()
        world.order(rng.choice(disturbances), ["take-back", "read", "--grace", "1m"], 0, key="read")
        world.order(rng.choice(disturbances),
                    ["-n", 7, "force-release", "--prefix", LONG[:30], "--yes", "--grace", "1m"], 7, LONG)
        world.empty()
    print(f"{world.whole} answers were whole, and {world.partial} said that they were not")
    assert world.whole and world.partial


def case_single_node(service: Service) -> None:
    def crash():
        service.kill()
        service.start()

    service.start(**SETTINGS)
    run(service, [service.restart, crash])


def case_cluster(service: Service) -> None:
    def move():
        service.ask(3, "cluster", "drain", "3")
        service.ask(3, "cluster", "undrain", "3")
        service.settled()

    def fail():
        service.fail_over(2)
        service.start(2)
        service.settled()

    service.start_etcd()
    service.three_nodes(**SETTINGS)
    run(service, [move, fail])


def case_python_lists_while_slots_move(service: Service) -> None:
    def move():
        for order in ["drain", "undrain"] * 3:
            service.ask(3, "cluster", order, "3")
        service.settled()

    service.start_etcd()
    service.three_nodes(**SETTINGS)
    holder, lister = service.client(patience=30), service.client(patience=30, pure_python=True)
    held = {f"job/{number}": holder.lock(f"job/{number}", wait=60) for number in range(100)}
    mover = threading.Thread(target=move)
    mover.start()
    while mover.is_alive():
        with contextlib.suppress(driftlock.NodeSilent, driftlock.Refused):
            assert {lock.name for lock in lister.list_locks("job/")} == held.keys()
    until("a whole list", lambda: {lock.name for lock in lister.list_locks("job/")} == held.keys())
    for lock in held.values():
        lock.release()


if __name__ == "__main__":
    run_cases(globals())
