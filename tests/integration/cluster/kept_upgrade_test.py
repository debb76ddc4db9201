"""Kept locks beside nodes of a release that has none.

usage: SOURCE=TOP RELEASE=COMMIT FOLDER=DIR kept_upgrade_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""

import os
import sys

from harness import until
from service import driftlock, run_cases
from upgrade_test import build_release

OLD_NODE = build_release(*(os.environ[name] for name in ("SOURCE", "RELEASE", "FOLDER")))[0]


def hold_min(service, node=1):
    return service.command(node, "run", "job", "--wait", "30s", "--hold-min", "1h", "--", "true")


def case_one_node(service):
    service.site(1).driftlockd = OLD_NODE
    service.start()
    for words in ("run", "job", "--hold-min", "1h", "true"), ("run", "job", "--value", "x", "true"), ("list",):
        code, said = service.command(1, *words)
        assert code != 0 and ("newer node" in said or "its version" in said), said
    client = service.client()
    with client.lock("job", wait=30) as lock:
        try:
            lock.keep(60)
            raise AssertionError("an old node keeps nothing")
        except driftlock.Refused as error:
            assert "newer node" in str(error) and lock.still_held(), error
    before = service.ask(1, "lock", "lease", "--detach", "--term", "60s")
    service.ask(1, "unlock", "lease")
    service.site(1).driftlockd = sys.argv[1]
    service.restart()
    assert service.ask(1, "lock", "kept", "--detach", "--term", "5s", "--wait", "90s")["token"] > before["token"]


def case_cluster(service):
    service.start_etcd()
    service.site(3).driftlockd = OLD_NODE
    service.three_nodes()
    code, said = hold_min(service)
    assert code == 125 and ("too old" in said or "newer node" in said), said
    for i in range(6):
        service.ask(1, "lock", f"lease{i}", "--detach", "--term", "20s", "--wait", "30s")
        service.ask(1, "unlock", f"lease{i}")
    service.site(3).driftlockd = sys.argv[1]
    service.restart(3)
    service.settled()
    assert hold_min(service)[0] == 0
    # From now on an old node cannot join: it would grant the kept lock.
    service.stop(3)
    service.site(3).driftlockd = OLD_NODE
    with service.site(3).daemon() as old:
        until("it finds no map that it knows", lambda: "no slot map" in old.output + service.command(3, "status")[1])
        assert service.command(1, "run", "job", "--try", "true")[0] == 124


if __name__ == "__main__":
    run_cases(globals())
