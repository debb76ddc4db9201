"""Lockers: clients that hold locks and wait for them while an operator works, and check every grant."""

import contextlib
import threading
import time

from harness import until
from service import driftlock

SERVERS = ",".join(f"127.0.0.{number}:4780" for number in (1, 2, 3, 4))
BRIEF = [f"brief {number}" for number in range(6)]
LASTING = [f"lasting {number}" for number in range(6)]  # held until they are lost, and always waited for


def keeps_held_locks(procedure):
    """Marks a procedure through which the manual promises that holders keep their locks."""
    procedure.keeps_held_locks = True
    return procedure


class Lockers(contextlib.ExitStack):
    def __init__(self, service, servers=SERVERS, key="client"):
        super().__init__()
        self.grants = dict.fromkeys(BRIEF + LASTING, 0)
        self.losses = []
        self._faults, self._newest, self._mutex, self._is_over = [], {}, threading.Lock(), threading.Event()
        clients = [self.enter_context(driftlock.Client(servers, key_file=service.folder / key, lazy=True))
                   for _ in range(2)]
        for client in clients:
            for name in self.grants:
                thread = threading.Thread(target=self._take_turns, args=(client, name))
                thread.start()
                self.callback(thread.join)
        self.callback(self._is_over.set)

    def _take_turns(self, client, name):
        while not self._is_over.wait(0.05):
            with contextlib.suppress(driftlock.DriftlockError), client.lock(name, wait=1) as lock:
                self._check_grant(name, lock)
                while name in LASTING and lock.still_held() and not self._is_over.is_set():
                    time.sleep(0.05)
                if name in LASTING and not self._is_over.is_set():
                    self.losses.append(f"{name} at {time.strftime('%T', time.gmtime())}")

    def _check_grant(self, name, lock):
        with self._mutex:
            if not lock.still_held():  # it may be older than a grant that was checked before
                return
            former, self._newest[name] = self._newest.get(name), lock
            self.grants[name] += 1
            if former and former.still_held():
                self._faults.append(f"two holders of {name}: tokens {former.token} and {lock.token}")
            if former and float(lock.token) <= float(former.token):
                self._faults.append(f"the token of {name} does not rise: {lock.token} after {former.token}")

    def check(self):
        """Waits until each lock is granted again, or is still held."""
        before = dict(self.grants)

        def is_in_use(name):
            held = self._newest.get(name)
            return self.grants[name] > before[name] or (name in LASTING and held and held.still_held())
        until(lambda: f"grants of {[name for name in self.grants if not is_in_use(name)]}",
              lambda: self._faults or all(map(is_in_use, self.grants)))
        assert not self._faults, self._faults
