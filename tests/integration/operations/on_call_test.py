"""What an operator on call relies on: `status` names what is wrong and who, and orders last."""

import signal
import sys

from harness import key_entry, until
from netns import run
from python_holder import PACKAGE
from service import NEXT_KEY, run_cases


def problems(service, number=1):
    return {(each["node"], each["cause"]): each for each in service.ask(number, "status")["problems"]}


def check(service, number=1):
    return service.command(number, "status", "--check")[0]


def slots_of(service, number):
    return next(node["slots"] for node in service.ask(1, "status")["nodes"] if node["node"] == number)


def case_a_drain_reaches_its_node_and_lasts(service):
    service.start_etcd()
    service.three_nodes()
    assert "node 2 hands" in service.command(1, "cluster", "drain", 2)[1]
    service.nodes[2].wait_for(r"event=order .*drain.* at node 1")
    service.settled()
    service.kill(2)
    service.start(2)
    service.settled()
    assert slots_of(service, 2) == 0 and list(problems(service)) == [(2, "drained")] and check(service) == 1
    service.ask(3, "cluster", "undrain", 2)
    service.restart(2)
    service.settled()
    assert slots_of(service, 2) > 0
    service.kill(3)
    assert "node 3" in service.command(1, "cluster", "drain", 3)[1]


def case_shared_holders_fill_the_table_of_waiters(service):
    service.start(limits__claims_max=4)
    for _ in range(5):
        service.enter_context(service.client().lock("read", mode="shared"))
    until("the table is named", lambda: [cause for _, cause in problems(service)] == ["waiters_full"])
    assert "driftlock_pooled_claims 4" in run(["curl", "-s", "http://127.0.0.1:9478/metrics"]).splitlines()


def case_keys_and_rules_that_differ(service):
    team = {"name": "team", "locks_max": 3}
    service.write("keys", key_entry() + key_entry(2, NEXT_KEY, write="1-2", **team))
    service.start_etcd()
    service.three_nodes()
    service.write("keys", key_entry(2, NEXT_KEY, write="2, 1", **team) + "# the same, in other words\n" + key_entry())
    assert service.ask(1, "reload-keys")["nodes_with_other_keys"] == []
    assert service.ask(1, "status")["quotas"] == [{"of": "key team", "quota": "locks_max", "each": 3, "total": 9}]
    for changed in key_entry(2, NEXT_KEY, write="1-3", **team), "":
        service.write("keys", key_entry() + changed)
        assert "node 3 has other keys" in service.command(1, "reload-keys")[1]
    until("the others see it", lambda: list(problems(service, 2)) == [(1, "settings_differ")])
    assert 'cause="settings_differ"' in run(["curl", "-s", "http://127.0.0.2:9478/metrics"])
    for number in 2, 3:
        service.ask(number, "reload-keys")
    until("all agree", lambda: check(service) == 0)
    service.restart(3, namespaces__rules="5: locks_max=3")
    until("the rule is named", lambda: "namespaces.rules" in problems(service).get((3, "settings_differ"), {}).get(
        "text", ""))


def case_refused_clients(service):
    service.write("keys", key_entry(name="backup"))
    node = service.start(metrics__show_locks=False)
    assert service.grants() or service.grants()
    until("all is well", lambda: check(service) == 0)
    for name, entry in ("wrong", key_entry(1, NEXT_KEY)), ("unknown", key_entry(7)):
        service.write(name, entry)
        assert not service.grants(key=name)
    until("both are named", lambda: len(problems(service).get((0, "client_refused"), {}).get("details", ())) == 2)
    said = service.command(1, "status")[1]
    assert "backup (id 1) at 127.0.0.1" in said and "client 7 (id 7)" in said, said
    assert node.output.count("event=client_refused") == 2, "one line for each, although they have tried often"
    assert "backup" not in run(["curl", "-s", "http://127.0.0.1:9478/api/state"])
    assert "client_refused" not in run(["curl", "-s", "http://127.0.0.1:9478/metrics"]), "a stranger raises no alert"


def case_a_stopped_holder_is_named_as_it_can_be_pasted(service):
    service.start(metrics__show_locks=False)
    service.start_agent()
    holder = service.spawn(service.command_line(1, "-n", 10, "--description", "payroll\033[2J", "lock", "invoices",
                                                "--term", "60s"))
    holder.wait_for("token")
    service.spawn(service.command_line(1, "-n", 10, "lock", "invoices"))
    holder.send_signal(signal.SIGSTOP)
    until("it is named", lambda: (0, "holder_hangs") in problems(service), 60)
    said = service.command(1, "status")[1]
    assert "holds 10:invoices" in said and "payroll" in said and "\033" not in said and check(service) == 1, said
    for page in "metrics", "api/state":
        shown = run(["curl", "-s", f"http://127.0.0.1:9478/{page}"])
        assert "invoices" not in shown and "payroll" not in shown, page


def case_a_deadlock_names_its_programs(service):
    service.start()
    program = """if True:
        import driftlock, sys, time
        client = driftlock.Client("127.0.0.1:4780", key_file=sys.argv[1], description="takes " + sys.argv[2])
        with client.lock(sys.argv[2], wait=30):
            while not client.query(sys.argv[3]).holders:
                time.sleep(0.05)
            client.lock(sys.argv[3], wait=60)"""
    for names in "ab", "ba":
        service.spawn(["env", f"PYTHONPATH={PACKAGE}", sys.executable, "-c", program, service.folder / "client",
                       *names])
    until("it is found", lambda: "deadlocks" in service.ask(1, "status"))
    code, said = service.command(1, "status", "--check")
    assert code == 1 and "takes a" in said and "takes b" in said and "good" not in said, said


def case_a_monitor_gets_an_exit_status(service):
    service.start()
    until("all is well", lambda: check(service) == 0)
    service.client().lock("job", wait=30)
    service.kill()
    assert check(service) == 3
    service.site(1).lose_rosters()
    service.start(lease__term_default_ms=30_000)
    assert check(service) == 2 and service.command(1, "status")[0] == 0


if __name__ == "__main__":
    run_cases(globals())
