"""A busy client on one machine, for machine_deaths.py. usage: machine_client.py ADDRESS SERVERS KEY_FILE

It takes locks that no other client uses, again and again: twelve of driftlock, and one of etcd at this machine's
member. For each line of input it prints the longest wait for either kind since the line before, in seconds."""

import base64
import contextlib
import http.client
import importlib
import json
import pathlib
import ssl
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "python"))
ADDRESS, SERVERS, KEY_FILE = sys.argv[1:]
HOME = "/var/lib/driftlock-etcd"
NAMES, PAUSE_S = 12, 0.02
RETRY_S = 0.1  # a request that etcd has forwarded to a dead leader gets no answer


class Turns(threading.Thread):
    def __init__(self, turn: Callable[[], object]) -> None:
        super().__init__(daemon=True)
        self._turn, self._began, self._longest_s = turn, time.monotonic(), 0.0
        self.start()

    def run(self) -> None:
        while True:
            self._began = time.monotonic()
            self._turn()
            self._longest_s = max(self._longest_s, time.monotonic() - self._began)
            time.sleep(PAUSE_S)

    def take_longest(self) -> float:
        longest_s, self._longest_s = self._longest_s, 0.0
        return max(longest_s, time.monotonic() - self._began - PAUSE_S)


class EtcdLock:
    def __init__(self) -> None:
        tls = ssl.create_default_context(cafile=f"{HOME}/ca.pem")
        tls.load_cert_chain(f"{HOME}/node.pem")
        self._connection = http.client.HTTPSConnection(ADDRESS, 4790, timeout=RETRY_S, context=tls)
        self._lease = self._ask("lease/grant", TTL=24 * 3600)["ID"]

    def _ask(self, path: str, **fields: object) -> Any:
        while True:
            with contextlib.suppress(OSError, http.client.HTTPException):
                self._connection.request("POST", f"/v3/{path}", json.dumps(fields))
                answer = json.load(self._connection.getresponse())
                if "error" not in answer:
                    return answer
            self._connection.close()
            time.sleep(PAUSE_S)

    def turn(self) -> None:
        name = base64.b64encode(self._lease.encode()).decode()
        self._ask("lock/unlock", key=self._ask("lock/lock", name=name, lease=self._lease)["key"])


def main() -> None:
    with importlib.import_module("driftlock").Client(SERVERS, key_file=KEY_FILE) as client:
        def turn_at(name: str) -> Callable[[], object]:
            return lambda: client.lock(name, wait=60).release()
        ours = [Turns(turn_at(f"{ADDRESS} {time.time()} {number}")) for number in range(NAMES)]
        theirs = Turns(EtcdLock().turn)
        print("running", flush=True)
        for _ in sys.stdin:
            assert all(each.is_alive() for each in (*ours, theirs))
            print("waited", max(each.take_longest() for each in ours), theirs.take_longest(), flush=True)


if __name__ == "__main__":
    main()
