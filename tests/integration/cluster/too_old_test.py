"""A node of 2869bf79 is older than release 0.2.0. Current nodes name it, and do not share the slots with it.

usage: SOURCE=TOP FOLDER=DIR too_old_test.py DRIFTLOCKD DRIFTLOCK [CASE...]

That commit is built in FOLDER, from the history of TOP, unless it is there.
"""

import os
import re
import time

from harness import until
from service import Service, run_cases
from upgrade_test import build_release

OLD_NODE, = build_release(os.environ["SOURCE"], "2869bf79", os.environ["FOLDER"], ["src/node/driftlockd"],
                          ["CC=/usr/bin/gcc", "CXX=/usr/bin/g++"])
OLD_NAME, TOO_OLD = "elder", "node 1 is too old"
WATCH_S = 5  # several ownership leases and rounds of balancing


def start_old_node(service: Service) -> None:
    service.site(1).driftlockd = OLD_NODE
    service.start(1, node__name=OLD_NAME)


def owners(service: Service, asked: int) -> set[int]:
    return {each["node"] for each in service.site(asked).ask("cluster")["ranges"]}


def has_record(service: Service, number: int) -> bool:
    return bool(re.search(f"nodes/0*{number}$", service.etcdctl("get", "--prefix", "--keys-only", ""), re.MULTILINE))


def check_owners_stay(service: Service, asked: int, expected: set[int]) -> None:
    end = time.monotonic() + WATCH_S
    while time.monotonic() < end:
        found = owners(service, asked)
        assert found == expected, found
        time.sleep(0.1)


def token_at(service: Service, number: int) -> int:
    with service.client(f"127.0.0.{number}:4780", patience=60) as client, client.lock("job", wait=60) as lock:
        return lock.token


def check_refusal_and_join(service: Service, end_old_node) -> None:
    service.start_etcd()
    start_old_node(service)
    until("the old node owns all slots", lambda: owners(service, 1) == {1})
    service.configure(2)
    node = service.nodes[2] = service.own(service.site(2).daemon())
    line = node.wait_for(f".*{TOO_OLD}.*")[0]
    assert OLD_NAME in line, line
    check_owners_stay(service, 1, {1})
    assert not has_record(service, 2)
    before = token_at(service, 1)
    end_old_node(1)
    until("the current node owns all slots", lambda: owners(service, 2) == {2})
    assert has_record(service, 2) and token_at(service, 2) > before


def case_a_node_joins_only_after_the_old_node_has_stopped(service: Service) -> None:
    check_refusal_and_join(service, service.stop)


def case_a_node_joins_only_after_the_old_node_has_crashed(service: Service) -> None:
    check_refusal_and_join(service, service.kill)


def case_an_old_node_that_joins_later_gets_no_slots(service: Service) -> None:
    service.start_etcd()
    for number in 2, 3:
        service.start(number, cluster__encrypt=False)  # otherwise the old node cannot read the slot map
    service.settled()
    with service.client("127.0.0.2:4780").lock("held", wait=60) as lock:
        start_old_node(service)
        for number in 2, 3:
            until(f"node {number} reports it", lambda at=number: TOO_OLD in service.command(at, "status")[1])
        check_owners_stay(service, 2, {2, 3})
        assert lock.still_held() and service.grants(2)


if __name__ == "__main__":
    run_cases(globals())
