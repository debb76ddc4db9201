"""Nodes whose common time source is set: locks last for their duration, and nothing waits for longer."""

import os
import signal
import time

from harness import until
from service import run_cases

SERVERS = "127.0.0.1:4780,127.0.0.2:4780,127.0.0.3:4780"
NAMES = [f"job/{number}" for number in range(24)]
KEPT_S = 600


def start(service):
    service.start_etcd()
    service.three_nodes(clock__source="simulated")
    return keep(service)


def keep(service):
    """Returns a time before any lock was kept."""
    began, client = time.monotonic(), service.client(SERVERS)
    for name in NAMES:
        with client.lock(name, wait=60) as lock:
            lock.keep(KEPT_S)
    client.close()
    return began


def set_clock(service, number, offset_s):
    service.site(number).ask("rehearse", offset_ns=offset_s * 10**9)


def shows(service, number, offset_s):
    clock = service.site(number).ask("clock")
    return clock["state"] == "SYNC" and abs(clock["estimate_ns"] / 1e9 - 37 - time.time() - offset_s) < 60


def set_all(service, offset_s):
    for number in service.nodes:
        set_clock(service, number, offset_s)
    until("all nodes have that time", lambda: all(shows(service, number, offset_s) for number in service.nodes))
    service.settled()


def check_grants(service):
    with service.client(SERVERS) as client:
        for name in NAMES:
            client.lock(f"free/{name}", wait=60).release()


def check_kept(service, began):
    def holders():
        locks = service.site(1).ask("holders", scope="cluster").get("locks", [])
        return len(locks) == len(NAMES) and [lock["holders"][0] for lock in locks]
    kept = until("all locks are kept", holders)
    now_ns = service.site(1).ask("clock")["earliest_ns"]
    for holder in kept:
        left_s = (holder["lease_end_ns"] - now_ns) / 1e9
        assert KEPT_S - (time.monotonic() - began) <= left_s < 2 * KEPT_S, holder


def case_one_clock_after_the_other(service):
    began = start(service)
    set_clock(service, 1, 7200)
    until("node 1 has no slots", lambda: all(each["node"] != 1 for each in service.ask(2, "cluster")["ranges"]))
    set_clock(service, 2, 7200)
    until("two nodes have the new time", lambda: shows(service, 1, 7200) and shows(service, 2, 7200))
    set_clock(service, 3, 7200)
    service.settled()
    check_kept(service, began)
    service.fail_over(3)
    check_kept(service, began)


def case_all_clocks_are_ahead_for_a_while(service):
    began = start(service)
    for offset_s in (7200, 0):
        set_all(service, offset_s)
    check_kept(service, began)
    dead = max(service.ask(1, "cluster")["nodes"], key=lambda node: node["slots"])["node"]
    service.fail_over(dead)
    check_grants(service)
    for number in list(service.nodes):
        service.kill(number)
    service.three_nodes()
    check_grants(service)
    check_kept(service, began)


def crash_after_a_step_on_a_failing_disk(service, offset_s):
    node = service.start(clock__source="simulated")
    assert service.command(1, "run", "first", "--", "true")[0] == 0
    state = service.site(1).settings["node.state_directory"]
    os.rename(state, f"{state}.away")
    node.wait_for("cannot be recorded on the disk")
    set_clock(service, 1, offset_s)
    until("the node has that time", lambda: shows(service, 1, offset_s))
    time.sleep(10)  # past the horizon on disk
    held_until = time.monotonic() + 3
    holder = service.spawn(service.command_line(1, "lock", "job", "--term", "4s"))
    holder.wait_for("locked job")
    holder.send_signal(signal.SIGSTOP)
    service.kill()
    os.rename(f"{state}.away", state)
    service.start()
    with service.client().lock("job", wait=60):
        assert time.monotonic() > held_until, "two holders"


def case_a_single_node_with_a_failing_disk_is_set_back(service):
    crash_after_a_step_on_a_failing_disk(service, -7200)


def case_a_single_node_with_a_failing_disk_is_set_ahead(service):
    crash_after_a_step_on_a_failing_disk(service, 7200)


def case_clocks_are_set_while_the_nodes_are_down(service):
    """The simulated source starts at the true time, so a restart is a step forward."""
    service.start_etcd()
    service.three_nodes(clock__source="simulated")
    set_all(service, -7200)
    began = keep(service)
    for number in list(service.nodes):
        service.kill(number)
    service.three_nodes()
    check_grants(service)
    check_kept(service, began)


if __name__ == "__main__":
    run_cases(globals())
