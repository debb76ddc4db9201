"""Pools and priorities, through the command and Python, with real nodes that die.

usage: pools_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""

import asyncio
import collections
import json
import pathlib
import re
import signal
import sys
import unittest

from harness import key_entry, until
from netns import Process
from service import driftlock, run_cases

PYTHON = pathlib.Path(__file__).resolve().parents[3] / "tools/python"
ALL_NODES = "127.0.0.1:4780,127.0.0.2:4780,127.0.0.3:4780"
raises = unittest.TestCase().assertRaisesRegex


def waiters(service, name, node=1):
    return sum(lock["waiters"] for lock in service.ask(node, "holders", name)["locks"])


def owner_and_other(service, name):
    service.start_etcd()
    service.three_nodes()
    owner = service.ask(1, "cluster", "where", name)["node"]
    return owner, owner % 3 + 1


def case_six_gpus_through_the_death_of_their_node(service):
    owner, other = owner_and_other(service, "gpus")
    folder = service.folder
    job = (f"mkdir {folder}/gpu$DRIFTLOCK_ITEM || exit 9; echo $DRIFTLOCK_ITEM $DRIFTLOCK_TOKEN >>{folder}/log; "
           f"until [ -e {folder}/go ]; do sleep 0.05; done; sleep 0.2; rmdir {folder}/gpu$DRIFTLOCK_ITEM")
    line = service.command_line(other, "run", "gpus", "--any-of", "0,1,2,3,4,5", "--term", "20s")
    jobs = [service.spawn([*line, "--", "sh", "-c", job]) for _ in range(15)]
    until("nine wait in one queue", lambda: waiters(service, "gpus") == 9 and len(list(folder.glob("gpu?"))) == 6)
    for words, status in ((), 124), (("-E", "7"), 7), (("--conflict-exit-code", "0"), 0):
        assert service.command(other, "run", "gpus", "--any-of", "0,5", "--try", *words, "--", "false")[0] == status
    assert service.command(other, "run", "gpus", "--any-of", "5,6", "--try", "--", "printenv",
                           "DRIFTLOCK_ITEM") == (0, "6\n")
    service.fail_over(owner)
    until("they wait again", lambda: waiters(service, "gpus", other) == 9)
    service.write("go", "")
    assert [each.wait() for each in jobs] == [0] * 15, [each.output for each in jobs]
    tokens = collections.defaultdict(list)
    for item, token in map(str.split, (folder / "log").read_text().splitlines()):
        tokens[item].append(int(token))
    assert sorted(tokens) == list("012345") and all(each == sorted(set(each)) for each in tokens.values()), tokens


def case_shards_follow_their_workers_through_the_death_of_their_node(service):
    owner, _ = owner_and_other(service, "shards")
    example = PYTHON / "examples/shards.py"
    assert len(example.read_text().splitlines()) <= 20
    environment = {"PYTHONPATH": str(PYTHON), "DRIFTLOCK_SERVER": ALL_NODES,
                   "DRIFTLOCK_KEY_FILE": str(service.folder / "client")}
    workers = []

    def served(worker):
        last = {shard: verb for verb, shard in re.findall(r"(serves|leaves) (\d+)\n", worker.output)}
        return [shard for shard, verb in last.items() if verb == "serves"]

    def await_even_shares():
        def is_even():
            shares = list(map(served, workers))
            return {len(each) for each in shares} == {24 // len(workers)} and len(set().union(*shares)) == 24
        until(lambda: f"even shares: {list(map(served, workers))}", is_even, 120)

    for _ in range(3):
        workers.append(service.own(Process([sys.executable, example], None, environment)))
        await_even_shares()
    service.fail_over(owner)
    workers.pop(0).send_signal(signal.SIGKILL)
    await_even_shares()


def case_items_outlast_a_restart_and_come_and_go(service):
    service.start()
    client, other = service.client(term=20), service.client(term=20)
    held = {lock.item: lock for lock in (client.lock("p", any_of=iter("ab")) for _ in range(2))}
    service.kill()
    service.start()
    with raises(driftlock.WaitTimeout, "p"):
        other.lock("p", any_of=["a", "b"], wait=2)
    assert sorted(held) == ["a", "b"] and all(lock.still_held() for lock in held.values())
    assert other.lock("p", any_of=["a", "b", "new"], wait=60).item == "new"
    # The guide's way to withdraw an item: its next hold is a kept one.
    withdrawal = service.spawn(service.command_line(1, "lock", "p", "--any-of", "a", "--priority", "100", "--detach",
                                                    "--term", "1h"))
    until("it waits", lambda: waiters(service, "p"))
    for lock in held.values():
        lock.release()
    assert withdrawal.wait() == 0, withdrawal.output
    for _ in range(3):
        with other.lock("p", any_of=["a", "b"], wait=60) as lock:
            assert lock.item == "b" and lock.token > held["b"].token
    code, said = service.command(1, "force-release", "p")
    assert code == 1 and "is a pool" in said and held["a"].key in said, said
    service.ask(1, "unlock", held["a"].key)
    assert other.lock("p", any_of=["a"], wait=60).token > held["a"].token


def case_many_waiters_share_one_queue(service):
    service.start()
    client, in_use = service.client(), set()

    async def work(items):
        async with client.lock_async("p", any_of=items, wait=120) as lock:
            assert lock.item in items and lock.item not in in_use
            in_use.add(lock.item)
            await asyncio.sleep(0.002)
            in_use.remove(lock.item)

    async def crowd():
        await asyncio.gather(*(work([f"gpu{i:02}" for i in range(n % 3, 12)]) for n in range(600)))

    asyncio.run(crowd())
    assert not service.ask(1, "holders")["locks"]


def case_an_item_is_an_ordinary_lock(service):
    service.start()
    client = service.client()
    with client.lock("p", any_of=["ä"], hold_min=0.01, hold_max=60) as lock:
        lock.set_value("mine")
        assert lock.item == "ä" and client.query(lock.key).value == "mine"
    assert client.locked("p", any_of=iter(["x"]))(lambda: 7)() == 7 and client.lock("plain").item == ""
    for words, said in (({"any_of": "ab"}, "list of texts"), ({"any_of": [1]}, "list of texts"),
                        ({"any_of": []}, "1 to 4096"), ({"any_of": ["a,b"]}, "comma"),
                        ({"any_of": ["x" * 58]}, "58 bytes"), ({"any_of": ["a"], "mode": "shared"}, "exclusively"),
                        ({"priority": 101}, "0 to 100"), ({"ask_to_yield": True}, "above 0")):
        with raises(driftlock.WrongArgument, said):
            client.lock("p", **words)
    for words in ["--any-of", ""], ["--any-of", "a,,b"], ["--any-of", "a", "--shared"], ["--priority", "101"]:
        assert service.command(1, "run", "p", *words, "--", "true")[0] == 2, words


def case_an_operator_need_not_know_the_suffix_of_an_item(service):
    service.start()
    job = service.spawn(service.command_line(1, *"run gpus --any-of 3 -- sh -c".split(), "echo runs; sleep 600"))
    job.wait_for("runs")
    assert [lock["item"] for lock in service.ask(1, "holders", "gpus,3")["locks"]] == ["3"]
    assert not service.ask(1, "holders", "gpus,4")["locks"]
    service.ask(1, "take-back", "gpus,3")
    assert job.wait() == 123, job.output
    assert [hold["item"] for hold in service.ask(1, "history", "gpus,3")["holds"]] == ["3"]


def case_a_job_uses_its_item_and_does_not_wait_for_itself(service):
    service.start()
    outer, own = ("run", "p", "--any-of", "0", "--"), " ".join(service.command_line(1))
    job = f"{own} value $DRIFTLOCK_KEY --set mine && {own} value $DRIFTLOCK_KEY"
    assert service.command(1, *outer, "sh", "-c", job)[1].endswith("mine\n")
    code, said = service.command(1, *outer, *service.command_line(1, *outer, "true"))
    assert code == 125 and "never end" in said, said
    inner = service.command_line(1, "run", "p", "--any-of", "0,1", "--", "printenv", "DRIFTLOCK_ITEM")
    assert service.command(1, *outer, *inner) == (0, "1\n")


def case_a_holder_yields_within_its_grace_and_all_views_show_it(service):
    service.start()
    log = service.folder / "log"
    slow = f"trap 'sleep 2; echo low ends >>{log}; exit' TERM; echo runs; while :; do sleep 0.05; done"
    low = service.spawn(service.command_line(1, "run", "gpus", "--any-of", "0", "--priority", "3", "--step-down",
                                             "TERM", "--", "sh", "-c", slow))
    low.wait_for("runs")
    later = service.spawn(service.command_line(1, "run", "gpus", "--any-of", "0", "--priority", "2", "--ask-to-yield",
                                               "--", "sh", "-c", f"echo later >>{log}"))
    until("it waits", lambda: waiters(service, "gpus"))
    said = service.command(1, "holders", "gpus")[1]
    assert "gpus,0" in said and "priority 3" in said and "priority 2" in said, said
    page = service.site(1).ask("page", path="/api/state", parameters={})["body"]
    assert any(lock.get("item") == "0" for lock in json.loads(page)["locks"]["locks"]), page
    with service.client().lock("gpus", any_of=["0"], priority=4, ask_to_yield=True, wait=60):
        assert log.read_text() == "low ends\n"
    assert later.wait() == 0
    first = min(service.ask(1, "history", "gpus")["holds"], key=lambda hold: hold["token"])
    assert (first["item"], first["priority"], first["reason"]) == ("0", 3, "asked_to_yield"), first


def case_a_key_limits_priority_and_yield(service):
    service.write("keys", key_entry() + key_entry(2, "ab" * 32, name="ci", priority_max=10, ask_to_yield=False))
    service.write("ci", key_entry(2, "ab" * 32))
    service.start()
    client = service.client(key="ci")
    client.lock("a", priority=10)
    for words in {"priority": 11}, {"priority": 11, "any_of": ["0"]}, {"priority": 1, "ask_to_yield": True}:
        with raises(driftlock.Refused, "denied"):
            client.lock("b", **words)
    service.ask(1, "key", "set", "ci", "--priority-max", "20", "--ask-to-yield", "true")
    client.lock("b", priority=20, ask_to_yield=True)


if __name__ == "__main__":
    run_cases(globals())
