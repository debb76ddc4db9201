"""The command's and Python's watch tell every holder in order, or say that there is a gap.

usage: watch_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import json

from harness import until
from service import run_cases


def short_holds(client, count):
    tokens = []
    for _ in range(count):
        with client.lock("job", wait=60) as lock:
            tokens.append(lock.token)
    return tokens


def states_until(states, token):
    seen = [next(states)]
    while seen[-1].token != token:
        seen.append(next(states))
    return [state for state in seen if state.status == 0]


def check_every_holder(service, number, client, states):
    command = service.spawn(service.command_line(number, "--json", "watch", "job"))
    command.wait_for('"known":true')
    tokens = short_holds(client, 50)
    command.wait_for(str(tokens[-1]))
    printed = [json.loads(line) for line in command.output.splitlines()]
    assert [each["token"] for each in printed if each.get("client_id")] == tokens, command.output
    seen = states_until(states, tokens[-1])
    assert [state.token for state in seen if "watch_test" in state.who] == tokens, seen
    assert not any(state.follows_gap for state in seen) and next(states).holders == 0
    return command


def check_gap(client, states, command):
    with client.lock("job", wait=60) as lock:
        assert states_until(states, lock.token)[0].follows_gap
        command.wait_for(str(lock.token))


def case_restart(service):
    service.start()
    client = service.client(early_grants=True)
    short_holds(client, 1)
    states = service.client().watch("job")
    assert next(states).holders == 0
    command = check_every_holder(service, 1, client, states)
    short_holds(client, 1100)  # more than a watcher may fall behind
    check_gap(client, states, command)
    service.restart()
    check_gap(client, states, command)
    assert '"follows_gap":true' in command.output and command.stop() == 0


def case_failover(service):
    service.start_etcd()
    service.three_nodes()
    owner = service.ask(1, "cluster", "where", "job")["node"]
    other = owner % 3 + 1
    client = service.client(f"127.0.0.{other}:4780", term=15)
    with client.lock("job", wait=60) as lock:
        states = client.watch("job")
        command = service.spawn(service.command_line(other, "--json", "watch", "job"))
        command.wait_for(str(lock.token))
        assert next(states).token == lock.token
        service.fail_over(owner)
        until("the lock is reclaimed", lambda: any(each.session_id for each in client.query("job").claimants))
        assert '"holders":0' not in command.output, "a held lock was said to be free"
    check_gap(client, states, command)
    check_every_holder(service, other, client, states)


if __name__ == "__main__":
    run_cases(globals())
