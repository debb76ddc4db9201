"""`driftlock history` against what the clients themselves have recorded, through faults."""

import collections
import concurrent.futures
import datetime
import itertools
import json
import os
import random
import signal
import socket
import threading
import time

from harness import key_entry, until
from service import run_cases

# UNIX times: before the request, after the grant, before the release, after it.
Hold = collections.namedtuple("Hold", "key token name asked got releasing released")


def history(service, number, *words):
    return service.ask(number, "history", "--limit", 10_000, *words)


def meets(interval, answer, first_ns, last_ns):
    first_ns, last_ns = first_ns + answer["tai_offset_ns"], last_ns + answer["tai_offset_ns"]
    return interval.get("earliest_ns", 0) <= last_ns and first_ns <= interval.get("latest_ns", 2**63)


def work(client, name, holds, stop):
    while not stop.is_set():
        key, asked = f"job{random.randrange(8)}", time.time_ns()
        with client.lock(key, wait=60) as lock:
            got, token = time.time_ns(), lock.token
            time.sleep(random.uniform(0.015, 0.08))
            releasing = time.time_ns()
        holds.append(Hold(key, token, name, asked, got, releasing, time.time_ns()))


def compare(holds, answer):
    """Every hold is told exactly, unless it touches the gap that the killed node has left."""
    gap, = (each for each in answer["gaps"] if each["cause"] != "start")
    assert (gap["cause"], gap["node"]) == ("silent", 3) and "earliest_ns" in gap and "latest_ns" in gap, gap
    told = {(each["key"], each["token"]): each for each in answer["holds"]}
    exact = 0
    for hold in holds:
        entry = told.pop((hold.key, hold.token), None)
        if entry is None or entry["state"] == "unknown" or "may_be_older" in entry:
            assert meets(gap, answer, hold.asked, hold.released), (hold, entry, gap)
            continue
        assert (entry["name"], entry["process"], entry["state"]) == (hold.name, str(os.getpid()), "released"), entry
        assert meets(entry["began"], answer, hold.asked, hold.got), (hold, entry)
        assert meets(entry["ended"], answer, hold.releasing, hold.released), (hold, entry)
        assert entry["began"]["latest_ns"] - entry["waited_us"] * 1000 >= hold.asked + answer["tai_offset_ns"], entry
        exact += 1
    # A grant can be lost on its way when its node dies or its lock moves.
    assert all(each["state"] != "released" or len(each["nodes"]) > 1 for each in told.values()), told
    assert any(each.get("waited_us") for each in answer["holds"])
    print(f"{len(holds)} holds: {exact} exact, {len(holds) - exact} in the gap; {len(told)} unknown to the clients")


def case_agrees_with_the_clients(service):
    entries = {f"worker{i}": key_entry(i, f"{i:02}" * 32, name=f"worker{i}") for i in range(2, 6)}
    service.write("keys", key_entry() + "".join(entries.values()))
    service.start_etcd()
    service.three_nodes(cluster__ownership_ms=1500)
    leader = service.client(term=15)
    led = [leader.lock(f"leader{i}", wait=30) for i in range(12)]
    began = {each["key"]: each["began"] for each in history(service, 1)["holds"]}
    led_at, holds, stop = time.monotonic(), [], threading.Event()

    def go_on():
        wanted = len(holds) + 100
        until("the workers go on", lambda: len(holds) > wanted)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        workers = [pool.submit(work, service.client(key=service.write(name, entry), term=15), name, holds, stop)
                   for name, entry in entries.items()]
        try:
            for action in "drain", "undrain":
                go_on()
                service.ask(2, "cluster", action)
                service.settled()
            go_on()
            service.kill(3)
            go_on()
            service.start(3)
            service.settled()
            assert service.ask(3, "status")["ready"], "its slots came back with their holders"
            go_on()
        finally:
            stop.set()
    assert not any(worker.result() for worker in workers) and all(lock.still_held() for lock in led)
    for number in service.nodes:
        compare(holds, history(service, number, "--search", "job"))
    leaders = history(service, 3, "--client", 1)["holds"]
    assert {each["key"]: each["began"] for each in leaders} == began and len(began) == len(led), leaders
    assert {each["state"] for each in leaders} == {"held"} and any(len(each["nodes"]) > 1 for each in leaders), leaders
    least_ms = (time.monotonic() - led_at) * 1000
    held_ms = [lock["holders"][0]["since_ms"] for lock in service.ask(3, "holders")["locks"]]
    assert len(held_ms) == len(led) and min(held_ms) >= least_ms, held_ms
    assert "moved from node" in service.command(1, "history", "--client", 1)[1]


def case_survives_the_end_of_all_nodes(service):
    service.start_etcd()
    service.three_nodes()
    holds, stop = [], threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool, service.client(term=15) as client:
        workers = [pool.submit(work, client, "test", holds, stop) for _ in range(3)]
        until("they have worked", lambda: len(holds) > 300, 60)
        stop.set()
        assert not any(worker.result() for worker in workers)
        for number in 1, 2, 3:
            service.kill(number)
    service.three_nodes()
    answer = history(service, 2, "--since", "10m ago")
    gaps = [each for each in answer["gaps"] if each["cause"] != "start"]
    told = {(each["key"], each["token"]): each for each in answer["holds"] if each["state"] == "released"}
    for hold in holds:
        if entry := told.get((hold.key, hold.token)):
            assert meets(entry["began"], answer, hold.asked, hold.got), (hold, entry)
            assert meets(entry["ended"], answer, hold.releasing, hold.released), (hold, entry)
        else:
            assert any(meets(gap, answer, hold.asked, hold.released) for gap in gaps), (hold, gaps)
    assert len(holds) / 2 < len(told) <= len(holds) and {gap["node"] for gap in gaps} == {1, 2, 3}, (len(told), gaps)
    print(f"{len(holds)} holds: {len(told)} exact, the others in a gap")


def case_outlasts_a_removed_node(service):
    service.start_etcd()
    service.three_nodes()
    name = next(name for i in itertools.count() if service.ask(1, "cluster", "where", name := f"k{i}")["node"] == 3)
    with service.client().lock(name, wait=60) as lock:
        time.sleep(1.1)
    time.sleep(1)  # for the copies
    service.fail_over(3)
    service.ask(1, "cluster", "remove", 3)
    until("the copy is written", lambda: (service.folder / "n1/history/peers/long.jsonl").exists())
    for number in 1, 2:
        service.stop(number)
    for number in 1, 2:
        service.start(number)
    service.settled()
    answer = history(service, 1, name)
    assert [(each["token"], each["state"]) for each in answer["holds"]] == [(lock.token, "released")], answer
    assert [gap["node"] for gap in answer["gaps"] if gap["cause"] == "silent" and "latest_ns" in gap] == [3], answer


def nodes_ask_each_other(seconds):
    """Whether a question between nodes (kind 6, operation 13) crosses the loopback in that time."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as tap:
        tap.bind(("lo", 0x800))
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            packet = tap.recv(2000)
            if packet[9] == socket.IPPROTO_UDP and packet[33:34] + packet[76:77] == b"\6\15":
                return True
    return False


def case_quiet_nodes_are_not_asked(service):
    service.start_etcd()
    service.three_nodes()
    client = service.client(term=15)
    until("no node asks another", lambda: not nodes_ask_each_other(2.5), 90)
    name = next(name for name in map("job{}".format, itertools.count())
                if service.ask(1, "cluster", "where", name)["node"] == 3)
    with client.lock(name, wait=30) as lock:
        token = lock.token
        assert nodes_ask_each_other(30)
    until("no node asks another again", lambda: not nodes_ask_each_other(2.5), 90)
    last_asked_ns = time.time_ns() - 2_500_000_000
    service.fail_over(3)
    answer = history(service, 1)
    assert [(each["token"], each["state"]) for each in answer["holds"]] == [(token, "released")], answer
    gap, = (each for each in answer["gaps"] if each["cause"] == "silent")
    assert gap["earliest_ns"] - answer["tai_offset_ns"] > last_asked_ns, "the copy counts as complete without questions"


def case_a_node_that_has_not_joined_says_so(service):
    service.start(cluster__coordinator="etcd")
    assert "has not joined" in history(service, 1)["incomplete"]
    service.start_etcd()
    service.settled()
    assert "incomplete" not in history(service, 1)


def case_a_killed_lead_has_failed(service):
    service.start()
    leader = service.spawn(service.command_line(1, "lead", "boss", "--", "sh", "-c", "echo leads; exec sleep 600"))
    leader.wait_for("leads")
    leader.send_signal(signal.SIGKILL)
    ended, = until("it has ended", lambda: [each for each in history(service, 1, "boss")["holds"] if "ended" in each])
    assert (ended["state"], ended["reason"]) == ("released", "failed"), ended


def case_one_node_remembers(service):
    service.start(history__disk_max_mb=1)
    folder, odd = service.folder / "n1/history", "odd \033\n\"name"
    client = service.client(description="nightly")
    lasting, forced = client.lock("lasting", wait=30), client.lock(odd)
    until("it is long", lambda: history(service, 1, "lasting")["holds"] and (folder / "long.jsonl").exists()
          and "lasting" in (folder / "long.jsonl").read_text())
    service.ask(1, "force-release", "--now", odd)
    for i in itertools.count():
        client.lock(f"busy{i}").release()
        if (folder / "short.1.jsonl").exists() and "busy0\"" not in (folder / "short.1.jsonl").read_text():
            break
    service.stop()
    assert sum(file.stat().st_size for file in folder.iterdir()) <= 1 << 20
    assert all(json.loads(line)["kind"] for file in folder.iterdir() for line in file.read_text().splitlines())
    with (folder / "long.jsonl").open("a") as file:
        file.write('{"kind": "of a later version"}\n{"at": "cut')
    service.start()
    until("it is reclaimed", lambda: [each["state"] for each in history(service, 1, "lasting")["holds"]] == ["held"])
    lasting.release()
    service.restart()
    answer = history(service, 1, "--since", "yesterday 03:12")
    ends = {each["token"]: each["state"] for each in answer["holds"] if "nightly" in each.get("who", "")}
    assert (ends[lasting.token], ends[forced.token]) == ("released", "forced")
    assert history(service, 1, odd)["holds"][0]["token"] == forced.token
    assert {gap["cause"] for gap in answer["gaps"]} <= {"start", "short_holds_dropped", "overload"}, answer["gaps"]
    assert "short_holds_dropped" in [gap["cause"] for gap in answer["gaps"]]


def case_files_of_format_1(service):
    (service.folder / "n1/history").mkdir(parents=True)
    began_ns, line = 1_700_000_000 * 10**9, {"at": "", "node": 0, "start": "18446744073709551615"}
    hold = {"namespace": 7, "key": "a\\xff", "key_bytes": [97, 255], "mode": "shared", "state": "died",
            "token": "9007199254740993", "began": [began_ns, began_ns + 2], "ended": [began_ns + 9, began_ns + 11],
            "arrived_ns": began_ns + 1, "client": "1", "session": "5", "who": "", "waited_us": 3,
            "address": "192.0.2.7:40000"}
    service.write("n1/history/long.jsonl", "".join(json.dumps(line | each) + "\n" for each in (
        {"kind": "begin", "format": 1, "time_ns": began_ns}, {"kind": "hold", "time_ns": began_ns + 20, **hold},
        {"kind": "end", "time_ns": began_ns + 30})))
    service.start()
    told, = history(service, 1)["holds"]
    assert (told["namespace"], told["token"], told["mode"], told["state"], told["address"], told["waited_us"]) == (
        7, 2**53 + 1, "shared", "died", "192.0.2.7:40000", 3), told
    assert told["ended"] == {"earliest_ns": began_ns + 9, "latest_ns": began_ns + 11}


def case_a_disk_that_fails_costs_only_history(service):
    (service.folder / "n1").mkdir()
    (service.folder / "n1/history").write_text("in the way")
    node = service.start()
    node.wait_for("the history is not written")
    service.ask(1, "run", "job", "--wait", "30s", "--", "true")
    assert history(service, 1, "job")["holds"]
    (service.folder / "n1/history").unlink()
    service.restart()
    assert "not_written" in [gap["cause"] for gap in history(service, 1)["gaps"]]


def case_endings_and_times(service):
    service.write("keys", key_entry(name="backup"))
    node = service.start(log__grants=True)
    name = "a name that is too long for a lock's own record \033[2J"
    with service.client().lock(name, wait=30) as first:
        token = first.token
        time.sleep(0.05)
        during = datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=5, minutes=30)))
        time.sleep(0.05)
    for term in "1s", "30s":
        holder = service.spawn(service.command_line(1, "--description", "nightly", "lock", name, "--term", term))
        holder.wait_for("token")
        holder.send_signal(signal.SIGSTOP)
    service.ask(1, "force-release", "--now", name)
    assert [each["state"] for each in history(service, 1, name)["holds"]] == ["released", "expired", "forced"]
    for state in "held", "expired", "forced":
        node.wait_for(f"event=(granted|hold_ended) .*state={state} .*name=backup .*nightly.* address=127")
    shown = service.command(1, "history", name)[1]
    assert "\033" not in shown and "backup (" in shown and "expired at " in shown, shown
    for at in during.isoformat(), during.astimezone().strftime("%H:%M:%S.%f"):
        assert [each["token"] for each in history(service, 1, name, "--at", at)["holds"]] == [token], at
    assert history(service, 1, "--at", during.astimezone().strftime("%H:%M"))["holds"][0]["token"] == token
    assert not history(service, 1, name, "--client", "another")["holds"]
    assert "is unknown" in service.command(1, "history", name, "--at", "1h ago")[1]
    for wrong in "noon", "25:00", "2026-02-30 10:00", "03:12 on Mars", "2199-01-01 00:00":
        code, said = service.command(1, "history", "--at", wrong)
        assert code == 2 and wrong in said, said


def case_reasons_outlast_a_restart(service):
    service.start_etcd()
    service.start(cluster__grace_ms=1000)
    service.settled()
    service.write("team", service.site(1).call("key", "add", "team"))
    assert service.command(1, "run", "overlong", "--wait", "30s", "--hold-max", "500ms", "--", "sleep", 60)[0] == 123
    held = [service.client(key="team", term=1).lock("revoked", wait=30)]
    service.ask(1, "key", "revoke", "team")
    held += [service.client(term=2).lock(name, wait=30) for name in ("revoked", "unserved")]
    service.nodes[1].send_signal(signal.SIGSTOP)
    service.etcd.send_signal(signal.SIGSTOP)
    until("the leases are over", lambda: not any(each.still_held() for each in held))
    service.nodes[1].send_signal(signal.SIGCONT)
    until("the node has ended them", lambda: sum("ended" in each for each in history(service, 1)["holds"]) == 4)
    service.etcd.send_signal(signal.SIGCONT)
    for _ in range(2):
        holds = history(service, 1)["holds"]
        assert [(each["key"], each["state"], each.get("reason")) for each in holds] == [
            ("overlong", "released", "longest_hold"), ("revoked", "expired", "key_revoked"),
            ("revoked", "expired", "node_stopped_serving"), ("unserved", "expired", "node_stopped_serving")], holds
        assert "expired (key revoked) at " in service.command(1, "history", "revoked")[1]
        service.restart()


def case_more_ends_at_once_than_can_be_recorded(service):
    service.start(limits__locks_max=30_000, port__idle_after_us=200_000)
    many = ["env", "DRIFTLOCK_SERVER=127.0.0.1", f"DRIFTLOCK_KEY_FILE={service.folder}/client",
            os.environ["SCALE_C"], "hold", 20_000, "c"]
    assert service.spawn(many).wait(120) == 0
    until("its session is closed", lambda: service.ask(1, "status")["locks"] == 0)
    answer = history(service, 1, "--search", "c/2")
    states = [each["state"] for each in answer["holds"]]
    assert states and set(states) <= {"released", "unknown"}, set(states)
    is_whole = states.count("released") == sum(str(i).startswith("2") for i in range(20_000))
    assert is_whole or "overload" in [each["cause"] for each in answer["gaps"]], answer["gaps"]
    print(collections.Counter(states))


if __name__ == "__main__":
    run_cases(globals())
