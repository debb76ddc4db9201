"""Kept locks and values at real nodes: they last until their time, through restarts, moves and the loss of etcd."""

import concurrent.futures
import itertools
import os
import pathlib
import shutil
import signal
import sys
import time

from harness import key_entry, until
from netns import run
from service import NEXT_KEY, driftlock, run_cases
from driftlock.slots import slot_of

SERVERS = "127.0.0.1:4780,127.0.0.2:4780,127.0.0.3:4780"
HOUR = 3600


def try_lock(service, name, node=1):
    return service.command(node, "run", name, "--try", "--", "true")[0]


def keep(client, name, value=""):
    with client.lock(name, wait=60) as lock:
        if value:
            lock.set_value(value)
        return lock.keep(HOUR)


def kept_names(client):
    return {lock.name for lock in client.list_locks() if lock.is_kept}


def raises(error, cause, call, *arguments, **options):
    try:
        call(*arguments, **options)
    except error as found:
        assert cause in str(found), found
    else:
        raise AssertionError(f"no {error.__name__}")


def stored_keys(service):
    return [key for key in service.etcdctl("get", "--prefix", "--keys-only", "/driftlock/").split() if "/kept/" in key]


def name_at(service, node):
    names = (f"k{i}" for i in itertools.count())
    return next(name for name in names if service.ask(1, "cluster", "where", name)["node"] == node)


def case_restarts_of_one_node(service):
    service.start(lease__term_default_ms=1000)
    name = "deploy/" + "ü" * 100
    taken = service.ask(1, "lock", name, "--detach", "--term", "30d", "--value", "by alice")
    for lcores, end in (1, service.kill), (3, service.stop), (2, service.kill):
        end()
        service.start(port__lcores=lcores)
        service.ask(1, "run", driftlock.name_beside("other", name), "--wait", "30s", "--", "true")
        assert try_lock(service, name) == 124
        state = service.ask(1, "watch", "--once", name)
        assert (state["token"], state["value"]) == (taken["token"], "by alice"), state
        assert [lock["key"] for lock in service.ask(1, "list", "deploy/")["locks"]] == [name]
    shutil.rmtree(service.folder / "driftlock")  # as a reboot of the client's host does
    service.ask(1, "unlock", name)
    service.kill()
    service.start()
    assert service.ask(1, "run", name, "--wait", "30s", "--", "true")["token"] > taken["token"]


def case_handles(service):
    service.start()
    client = service.client()
    taken = service.ask(1, "lock", "a b%", "--detach", "--term", "2s")
    handle = taken["handle"]
    client.extend_kept(handle + "\n", 4)
    end_ns = service.ask(1, "keep", "--handle", handle + "\n", "--term", "1s")["kept_until_ns"]
    assert end_ns > taken["lease_end_ns"] + 1_000_000_000, "a shorter time changes nothing"
    fields = handle.split(":")
    raises(driftlock.LockLost, "a b%", client.release_kept, ":".join([*fields[:3], "0" * 16, fields[4]]))
    raises(ValueError, "not the handle", client.release_kept, handle[:-1])
    raises(ValueError, "30 days", client.extend_kept, handle, 31 * 24 * HOUR)
    client.lock("a b%", wait=30).release()
    assert service.ask(1, "clock")["latest_ns"] > end_ns
    raises(driftlock.LockLost, "a b%", client.extend_kept, handle, 1)

    service.ask(1, "unlock", "--handle", keep(client, "from python"))
    assert try_lock(service, "from python") == 0
    keep(client, "stuck")
    service.ask(1, "force-release", "stuck")
    assert try_lock(service, "stuck") == 0


def case_a_release_whose_answer_is_lost(service):
    service.start()
    client = service.client()
    handles = [keep(client, f"job {number}") for number in range(20)]
    run(["nft", "add table ip lossy; add chain ip lossy out { type filter hook input priority 0; };"
                "add rule ip lossy out udp sport 4780 numgen random mod 2 == 0 drop"])
    service.callback(run, ["nft", "delete table ip lossy"])
    patient = service.client(patience=60)
    for handle in handles:
        patient.release_kept(handle)
        raises(driftlock.LockLost, "job", patient.release_kept, handle)


def case_a_refused_release_loses_no_handle(service):
    service.write("keys", key_entry() + (watcher := key_entry(2, NEXT_KEY, watch="*")))
    service.write("watcher", watcher)
    service.start()
    handle = service.ask(1, "lock", "job", "--detach", "--term", "1h")["handle"]
    code, said = service.command(1, "unlock", "job", key="watcher")
    assert code == 1 and "may not" in said, said
    raises(driftlock.Refused, "job", service.client(key="watcher").release_kept, handle)
    assert "kept until" in service.command(1, "run", "job", "--try", "true")[1]
    service.ask(1, "unlock", "job")


def case_one_name_at_two_services(service):
    for number in 1, 2:
        service.start(number)
        said = service.command(number, "-n", 3, "lock", "my job", "--detach", "--term", "1h")[1]
        assert "`driftlock -n 3 unlock 'my job'`" in said, said
    assert service.site(1).run_client("dev", "--", sys.argv[2], "-n", 3, "unlock", "my job")[0] == 2
    for number in 1, 2:
        assert service.ask(number, "-n", 3, "list")["locks"]
        service.ask(number, "-n", 3, "unlock", "my job")
        assert not service.ask(number, "-n", 3, "list")["locks"]


def case_a_least_hold_outlasts_a_killed_job(service):
    service.start(lease__term_default_ms=1000)
    job = service.spawn(service.command_line(1, "run", "job", "--hold-min", "1h", "--", "sh", "-c", "echo go; sleep 9"))
    job.wait_for("go")
    job.send_signal(signal.SIGKILL)
    service.client().lock("mail", hold_min=HOUR).release()
    service.restart()
    service.ask(1, "run", "other", "--wait", "30s", "--", "true")
    assert try_lock(service, "job") == try_lock(service, "mail") == 124


def case_a_disk_that_fails(service):
    service.start()
    client = service.client()
    handle = keep(client, "before")
    (in_the_way := service.folder / "n1/kept.new").mkdir()
    (service.folder / "n1/kept").unlink()
    code, said = service.command(1, "--timeout", "1s", "run", "job", "--hold-min", "1h", "--", "echo", "it ran")
    assert code == 125 and "state directory" in said and "it ran" not in said, said
    assert service.command(1, "--timeout", "1s", "unlock", "--handle", handle)[0] == 3
    assert try_lock(service, "before") == 124
    with client.lock("job", wait=10) as lock:
        lock.set_value("a leader goes on")
    in_the_way.rmdir()
    client.lock("before", wait=30).release()


def case_a_damaged_file_stops_the_start(service):
    service.start()
    keep(service.client(), "job")
    service.stop()
    file = service.folder / "n1/kept"
    whole = file.read_bytes()
    for damaged in b"", whole[:-1], whole.replace(b"job", b"jab"):
        file.write_bytes(damaged)
        with service.site(1).daemon() as node:
            assert node.wait() == 1 and "kept is damaged" in node.output, node.output
        assert file.read_bytes() == damaged


def case_the_limit_is_named(service):
    service.start(limits__kept_max=2)
    client = service.client()
    handles = [keep(client, name) for name in "ab"]
    code, said = service.command(1, "lock", "c", "--detach", "--term", "5s")
    assert code == 1 and "limits.kept_max" in said and try_lock(service, "c") == 0, said
    service.restart(limits__kept_max=1)
    for handle in handles:
        service.ask(1, "unlock", "--handle", handle)


def case_many_values_leave_etcd_room_and_are_read_in_pages(service):
    service.start_etcd(f"--quota-backend-bytes={8 << 20}")
    service.start()
    client = service.client(term=60)
    names = [name for number in range(9000) if slot_of(0, (name := str(number)).encode()) < 32]
    assert len(names) > 2 * 128

    def write(name):
        with client.lock(name, wait=60) as lock:
            for version in range(4):
                lock.set_value(str(version) * 1024)
            lock.keep(HOUR)
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(write, names))
    until("etcd is compacted", lambda: not run(["etcdctl", "get", "--rev=2", "-w", "fields", "x"], check=False).count(
        "Revision"))
    client.close()
    service.restart()
    until("all are loaded", lambda: service.ask(1, "status")["locks"] == len(names))


def case_a_long_name_is_listed_whole(service):
    service.start()
    service.ask(1, "lock", name := "tenants/" + "é" * 60, "--detach", "--term", "1h")
    for words in ((), (name,)):
        assert name in service.command(1, "holders", "--mine", *words)[1]


def case_values(service):
    service.start()
    client, longest = service.client(), "é" * 512
    states = service.client().watch("boss")
    assert next(states).holders == 0
    for lead in client.lead("boss", value="10.0.0.1:80"):
        assert next(state for state in states if state.value).value == "10.0.0.1:80"
        lead.set_value(longest)
        assert next(states).value == service.ask(1, "value", "boss")["value"] == longest
        raises(ValueError, "1024", lead.set_value, longest + "x")
    assert next(states).value == "" and service.command(1, "value", "boss")[0] == 1
    inner = service.command_line(1, "value", "job")
    code, said = service.command(1, "run", "job", "--value", "one", "--", "sh", "-ec",
                                 '"$@"; "$@" --set two; "$@"', "-", *inner)
    assert code == 0 and said.split() == ["one", "two"], said
    for option in "--value", "--description":
        code, said = service.command(1, "run", "job", option, "x" * 1025, "--", "true")
        assert code == 2 and "at most" in said, said
    raises(ValueError, "200", service.client, description="x" * 201)


def case_locks_are_listed_by_prefix(service):
    service.start_etcd()
    service.three_nodes()
    client = service.client(SERVERS)
    names = sorted(f"{prefix}{i}" for prefix in ("a/", "b/" + "x" * 90) for i in range(150))
    held = [client.lock(name, wait=30) for name in names] + [service.client(namespace=7).lock("a/other", wait=30)]
    for prefix in "", "a/1", "b/" + "x" * 90 + "1", "c":
        wanted = [(lock.key, lock.token) for lock in held[:-1] if lock.key.startswith(prefix)]
        assert [(lock.name, lock.token) for lock in client.list_locks(prefix)] == wanted, prefix
        assert [(lock["key"], lock["token"]) for lock in service.ask(2, "list", prefix)["locks"]] == wanted, prefix
    patient = service.client(SERVERS, patience=60)
    service.kill(3)
    assert patient.list_locks("a/") and service.ask(1, "--timeout", "60s", "list")["locks"]


def case_moves(service):
    service.start_etcd()
    service.three_nodes()
    client = service.client(SERVERS)
    name = name_at(service, 2)
    handle = keep(client, name, "kept")
    assert len(stored_keys(service)) == 1
    with client.lock(leader := driftlock.name_beside("leader", name), wait=30) as lead:
        lead.set_value("held")
        service.ask(2, "cluster", "drain")
        until("it has moved", lambda: service.ask(1, "cluster", "where", name)["node"] != 2)
        assert try_lock(service, name) == 124
        service.fail_over(service.ask(1, "cluster", "where", name)["node"])
        until("both are known", lambda: [client.query(each).value for each in (name, leader)] == ["kept", "held"])
    client.release_kept(handle)
    client.lock(name, wait=30).release()
    until("etcd has no record", lambda: not stored_keys(service))


def long_lease_at_node_3(service):
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=1500)
    client = service.client(SERVERS, term=60, patience=30)
    lock = client.lock(name_at(service, 3), wait=60)
    until("its session outlasts the outage", lambda: lock.remaining() > 40)
    return client, lock


def case_a_call_follows_a_failover(service):
    client, lock = long_lease_at_node_3(service)
    service.kill(3)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for call in [pool.submit(lock.keep, HOUR), pool.submit(lock.set_value, "here")]:
            call.result()
    lock.release()
    assert client.query(lock.key).value == "here"


def case_an_unstored_value_outlives_its_node(service):
    client, lock = long_lease_at_node_3(service)
    lock.set_value("stored")
    service.etcd.send_signal(signal.SIGSTOP)
    for value in "under way", "replaced", "unstored":
        lock.set_value(value)
    service.kill(3)
    service.etcd.send_signal(signal.SIGCONT)
    until("the new owner has it", lambda: client.query(lock.key).value == "unstored", 30)


def fail_disk(service):
    """Returns a function that kills the node and starts it again, with its disk back."""
    folder = pathlib.Path(service.site(1).settings["node.state_directory"])
    away = folder.rename(f"{folder}.away")
    service.nodes[1].wait_for("cannot be recorded on the disk")

    def crash(**changes):
        service.kill()
        away.rename(folder)
        service.start(**changes)
    return crash


def case_an_unstored_value_waits_for_room(service):
    service.start()
    client = service.client()
    locks = [client.lock(name, wait=60) for name in "ab"]
    crash = fail_disk(service)
    for lock in locks:
        lock.set_value("unstored")
    crash(limits__kept_max=1)
    while locks:
        [stored] = until("one has its value", lambda: [each for each in locks if client.query(each.key).value])
        time.sleep(1)  # the other one is refused meanwhile
        locks.remove(stored)
        stored.release()


def case_the_command_waits_until_its_value_is_stored(service):
    service.start()
    client = service.client()
    lock = client.lock("job", wait=60)
    crash = fail_disk(service)

    def set_value(value, timeout):
        return service.spawn(["env", "DRIFTLOCK_KEY=job", f"DRIFTLOCK_TOKEN={lock.token}",
                              *service.command_line(1, "--timeout", timeout, "value", "job", "--set", value)])
    hasty = set_value("first", "2s")
    assert hasty.wait() == 3 and "cannot store it yet" in hasty.output, hasty.output
    patient = set_value("second", "60s")
    until("readers get it", lambda: client.query("job").value == "second")
    crash()
    assert patient.wait() == 0 and client.query("job").value == "second", patient.output


def case_etcd_is_away_and_then_emptied(service):
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=1500, lease__term_default_ms=2000)
    client = service.client(SERVERS)
    names = {f"job{i}" for i in range(20)}
    for name in names:
        keep(client, name)
    service.etcd.send_signal(signal.SIGSTOP)
    code, said = service.command(1, "--timeout", "3s", "lock", "late", "--detach", "--term", "1h")
    assert code == 3 and "etcd" in said, said
    with client.lock("late", wait=30) as lock:
        lock.set_value("a leader goes on")
    code, said = service.command(1, "force-release", names.pop())
    assert code == 3 and "not stored" in said, said
    service.etcd.send_signal(signal.SIGCONT)
    service.settled()
    service.etcdctl("del", "--prefix", "/driftlock/")
    until(lambda: f"all are stored again: {stored_keys(service)}", lambda: len(stored_keys(service)) == len(names))
    service.settled()
    assert {try_lock(service, name) for name in names} == {124}


def case_they_outlast_their_node_and_etcd(service):
    """Node 1 reads one half at its start, and sees the other half being written."""
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=1500, lease__term_default_ms=2000)
    client = service.client(SERVERS)
    handles = {f"early{i}": keep(client, f"early{i}") for i in range(200)}
    for number in 1, 2:
        service.restart(number)
        service.settled()
    handles |= {f"late{i}": keep(client, f"late{i}") for i in range(30)}
    for name in "early0", "early1", "early2", "late0", "late1", "late2":
        client.release_kept(handles.pop(name))
    time.sleep(0.5)  # for the watches
    service.etcd.send_signal(signal.SIGKILL)
    service.etcd.wait()
    service.kill(3)
    service.start_etcd(data="another")
    client.lock("fresh", wait=90).release()
    until(lambda: f"all are stored again: {len(stored_keys(service))}",
          lambda: len(stored_keys(service)) == len(handles))
    until("all are kept", lambda: kept_names(client) == set(handles))


def case_a_late_node_brings_no_copies_back(service):
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=1500, lease__term_default_ms=2000)
    client, name = service.client(SERVERS), name_at(service, 1)
    handle = keep(client, name)
    time.sleep(0.5)  # for the watches
    service.nodes[3].send_signal(signal.SIGSTOP)
    service.etcd.send_signal(signal.SIGKILL)
    service.etcd.wait()
    service.start_etcd(data="another")
    until("it is stored again", lambda: stored_keys(service))
    service.ask(1, "run", driftlock.name_beside("other", name), "--wait", "60s", "--", "echo", "{}")
    client.release_kept(handle)
    service.nodes[3].send_signal(signal.SIGCONT)
    until("it joins again", lambda: service.nodes[3].output.count("joined as node") == 2)
    service.settled()
    assert not stored_keys(service) and try_lock(service, name) == 0


def case_none_has_ended_while_etcd_is_replaced(service):
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=1500, lease__term_default_ms=2000)
    client = service.client(SERVERS)
    handles = [keep(client, f"job{i}") for i in range(30)]
    service.etcd.send_signal(signal.SIGKILL)
    service.etcd.wait()
    service.start_etcd(data="another")

    def is_extended(handle):
        try:
            client.extend_kept(handle, 2 * HOUR)
        except driftlock.DriftlockError as error:
            assert not isinstance(error, driftlock.LockLost), error
            return False
        return True
    with concurrent.futures.ThreadPoolExecutor(len(handles)) as pool:
        until("all are extended", lambda: set(pool.map(is_extended, handles)) == {True})
    assert len(stored_keys(service)) == len(handles)


def case_a_stop_without_etcd_harms_no_other_node(service):
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=1500)
    client = service.client(SERVERS, term=3)
    locks = [client.lock(name_at(service, node), wait=60) for node in (1, 2)]
    keep(client, stopped := name_at(service, 3))
    service.etcd.send_signal(signal.SIGSTOP)
    service.stop(3)
    time.sleep(5)
    assert all(lock.still_held() for lock in locks)
    client.lock(driftlock.name_beside("new", locks[0].key), wait=30).release()
    until("status names its slots", lambda: "grant nothing until etcd is back" in service.command(1, "status")[1])
    service.etcd.send_signal(signal.SIGCONT)
    client.lock(driftlock.name_beside("new", stopped), wait=60).release()
    assert all(lock.still_held() for lock in locks) and try_lock(service, stopped) == 124


def case_from_one_node_to_three(service):
    service.start()
    names = {f"job{i}" for i in range(20)}
    with service.client() as client:
        for name in names:
            keep(client, name)
    service.stop()
    service.start_etcd()
    service.three_nodes(cluster__coordinator="etcd")
    until("etcd has them", lambda: not (service.folder / "n1/kept").exists())
    assert kept_names(service.client(SERVERS)) == names


def cut_power(service):
    """Returns the seconds from the start of etcd until a lock that nobody had is granted."""
    for number in 1, 2, 3:
        service.kill(number)
    service.etcd.send_signal(signal.SIGKILL)
    service.etcd.wait()
    began = time.monotonic()
    service.start_etcd()
    for number in 1, 2, 3:
        service.start(number)
    service.ask(1, "--timeout", "30s", "run", "unrelated", "--wait", "60s", "--", "true")
    return time.monotonic() - began


def case_all_survive_a_power_cut(service):
    service.start_etcd()
    service.three_nodes()
    names = [f"job/{i}" for i in range(int(os.environ.get("KEPT", 100)))]
    with service.client(SERVERS) as client:
        for name in names:
            client.lock(name, wait=60).release()
    without_s = cut_power(service)
    service.settled()
    with service.client(SERVERS) as client, concurrent.futures.ThreadPoolExecutor(8) as pool:
        began = time.monotonic()
        handles = list(pool.map(lambda name: keep(client, name), names))
        rate = len(names) / (time.monotonic() - began)
    with_s = cut_power(service)
    client = service.client(SERVERS)
    for name in names:
        raises(driftlock.Refused, name, client.lock, name)
    service.settled()
    assert kept_names(client) == set(names)
    for name in names:
        raises(driftlock.Busy, name, client.lock, name)
    client.release_kept(handles[0])
    client.lock(names[0]).release()
    print(f"{len(names)} of {len(names)} survive, kept at {rate:.0f} a second; an unrelated lock is granted after "
          f"{with_s:.1f} s, and after {without_s:.1f} s without them")


if __name__ == "__main__":
    run_cases(globals())
