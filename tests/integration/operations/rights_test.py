"""An order reaches the service that was named, and a key has only the rights that it was given."""

import concurrent.futures
import gc
import json
import os
import shutil
import subprocess
import sys
from unittest import mock

from harness import key_entry, until
from service import NEXT_KEY, Service, driftlock, run_cases

THIRD_KEY = "7c" * 32


def command(*words, **environment):
    done = subprocess.run([sys.argv[2], *words], env=os.environ | environment, capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


def key_with_id(service, number, node=1):
    return next(key for key in service.ask(node, "key", "list")["keys"] if key["id"] == number)


def case_an_order_reaches_no_other_service(service):
    """The command also finds the user's other detached locks, so no other test may use this lock's name."""
    service.start(1)
    service.start(2)
    first = service.write("first.toml", f'server = "127.0.0.1"\nadmin = "{service.folder}/n1.sock"\n')
    handle = service.ask(1, "lock", "order", "--detach", "--term", "1h")["handle"]
    for order in (("key", "revoke", "1"), ("key", "add", "x"), ("force-release", "order"), ("log-level", "off"),
                  ("namespace", "set", "7", "name=x"), ("reload-keys",), ("predict", "off"), ("cluster", "drain")):
        for code, said in (command("--config", first, "--server", "127.0.0.2", *order),
                           command("--config", first, *order, DRIFTLOCK_SERVER="127.0.0.2")):
            assert code == 2 and "the server is 127.0.0.2" in said, (order, said)
    assert "was detached at 127.0.0.1" in service.command(2, "unlock", "order")[1]
    second = service.write("second.toml", 'server = "127.0.0.2"\nkey_file = "client"\n')
    saved = dict.fromkeys(("XDG_RUNTIME_DIR", "XDG_STATE_HOME"), str(service.folder))
    for words in ("unlock", "order"), ("keep", "order", "--term", "9h"):
        assert "was detached at 127.0.0.1" in command("--config", second, *words, **saved)[1]
    assert "at 127.0.0.2" in service.command(2, "unlock", "--handle", handle)[1]
    service.ask(1, "unlock", "order")
    assert "unlock $'z\\x1b'" in service.command(1, "lock", "z\x1b", "--detach", "--term", "5s")[1]
    assert command("--config", first, "--server", "localhost", "reload-keys")[0] == 0
    assert command("--admin", f"{service.folder}/n1.sock", "reload-keys", DRIFTLOCK_SERVER="127.0.0.2")[0] == 0


def case_all_waits_end_with_their_right(service):
    waits = 100  # most of them are parked
    service.write("keys", key_entry() + key_entry(2, NEXT_KEY))
    service.write("team", key_entry(2, NEXT_KEY))
    service.start()
    holder, team = service.client(), service.client(key="team")
    with concurrent.futures.ThreadPoolExecutor(waits) as pool, holder.lock("job", wait=30):
        asked = [pool.submit(team.lock, "job", wait=30) for _ in range(waits)]
        until("all wait", lambda: holder.query("job").waiters == waits)
        service.write("keys", key_entry() + key_entry(2, NEXT_KEY, read="0"))
        service.ask(1, "reload-keys")
        assert holder.query("job").waiters == 0
        outcomes = {each.exception().status for each in asked}
    assert outcomes == {driftlock.Status.DENIED}, outcomes


def case_a_namespace_is_not_taken_for_a_limit(service):
    service.start()
    for words in (("key", "add", "team"), ("key", "revoke", 1), ("keygen",), ("predict", "off")):
        code, said = service.command(1, "-n", 7, *words)
        assert code == 2 and "--namespace does not limit" in said, said
    assert command("keygen", DRIFTLOCK_NAMESPACE="7")[0] == 0
    assert "too long" in service.command(1, "key", "revoke", "x" * 9000)[1]


def case_a_team_asks_only_about_its_namespaces(service: Service) -> None:
    team = key_entry(2, NEXT_KEY, write="7", watch="9")
    service.write("keys", key_entry() + team)
    service.write("team", team)
    config = service.write("team.toml", 'server = "127.0.0.1"\nkey_file = "team"\n')
    node = service.start(admin__address="127.0.0.1:4780", namespaces__rules="7: name=a, name=billing; 8: name=other")
    node.wait_for("name is given twice for namespace 7")
    for space in 7, 9, 8:
        service.ask(1, "-n", space, "run", "job", "--wait", "30s", "--", "true")
    for words, seen in (([], [7, 9]), (["--limit", "1"], [9]), (["billing:job"], [7]), (["-n", "billing"], [7]),
                        (["--search", "job"], [7, 9]), (["other:job"], [])):
        code, said = command("--config", config, "--json", "history", *words)
        assert code == 0 and [hold["namespace"] for hold in json.loads(said)["holds"]] == seen, (words, said)
    with service.client(namespace=8) as other, other.lock("job"), \
            service.client(namespace=7) as holder, holder.lock("job"), \
            service.spawn(service.command_line(1, "-n", "7", "--description", "second", "lock", "job")):
        until("it waits", lambda: "second" in command("--config", config, "holders", "billing:job")[1])
        listed = json.loads(command("--config", config, "--json", "holders")[1])["locks"]
        assert [lock["namespace"] for lock in listed] == [7], listed
    for question in ["history"], ["holders"], ["list"], ["value", "job"], ["watch", "job", "--once"]:
        code, said = command("--config", config, "--json", "-n", "8", *question)
        assert code == 1 and json.loads(said)["error"] == "denied", said
    assert command("--config", config, "namespace") == (0, "7  name=billing\n")
    with mock.patch.dict(os.environ, DRIFTLOCK_CONFIG=config):
        assert driftlock.settings.host_settings(None, None, False).key_file == str(service.folder / "team")


def case_a_history_that_loads_is_not_empty(service: Service) -> None:
    (service.folder / "n1/history").mkdir(parents=True)
    os.mkfifo(slow := service.folder / "n1/history/long.1.jsonl")
    service.start()
    for words in ["job"], ["job", "--at", "1h ago"]:
        said = service.command(1, "history", *words)[1]
        assert "still reading" in said and "no such hold" not in said and "begins here" not in said, said
    slow.write_text("")
    until("the files are read", lambda: "no such hold" in service.command(1, "history", "job")[1])


def case_a_node_without_room_for_keys_takes_a_revocation(service: Service) -> None:
    service.start_etcd()
    service.start(1)
    service.write("keys", "".join(key_entry(number, f"{number:064x}") for number in range(2, 4098)) + key_entry())
    service.ask(1, "reload-keys")
    service.start(2)
    service.settled()
    assert "4,096 new key ids" in service.command(1, "key", "add", "late")[1]
    late = service.ask(2, "key", "add", "late")
    assert late["in_effect_at"] == [2], late
    service.ask(2, "key", "revoke", 1)
    until("node 1 has the revocation", lambda: key_with_id(service, 1)["revoked"])
    until("node 1 tells what it needs", lambda: "4,096 new key ids" in service.command(1, "status")[1])
    service.restart(1)
    until("node 1 has the key", lambda: "late" in service.command(1, "key")[1])


def case_an_old_ticket_is_refused_after_a_rotation(service: Service) -> None:
    service.start_etcd()
    service.three_nodes()
    with mock.patch.dict(os.environ, DRIFTLOCK_LIBRARY="none"):
        client = service.client("127.0.0.1:4780,127.0.0.2:4780,127.0.0.3:4780")
    locks = [client.lock(f"lock {number}", wait=60) for number in range(30)]
    gc.collect()  # the holds of earlier cases, and of grants that a move has replaced
    tokens = {lock.token for lock in locks}
    tickets = {hold: hold.ticket for hold in gc.get_objects()
               if isinstance(hold, driftlock.core.hold.Hold) and hold.token in tokens}
    assert service.ask(1, "cluster", "rotate-key")["slots_with_old_tickets"] == 0
    for node in service.nodes.values():
        node.wait_for("old_tickets_refused")
    assert len(tickets) == len(locks) and all(hold.ticket != old for hold, old in tickets.items())
    stale = next(hold for hold in tickets if hold.token == locks[0].token)
    stale.ticket = tickets[stale]
    service.fail_over(service.ask(1, "cluster", "where", "lock 0")["node"])
    until("the old ticket is refused", lambda: not locks[0].still_held())
    until("the others are reclaimed", lambda: len(client.list_locks("lock ")) == len(locks) - 1)
    assert all(each.still_held() for each in locks[1:])


def case_a_starting_node_learns_revocations_from_nodes_without_etcd(service: Service) -> None:
    """They cannot read its new record. The same holds for a while after a restore of etcd."""
    service.write("keys", key_entry() + key_entry(2, NEXT_KEY))
    service.write("revoked", key_entry(2, NEXT_KEY))
    service.start_etcd()
    service.three_nodes()
    service.etcd.stop()
    service.kill(3)
    service.ask(1, "key", "revoke", 2)
    service.start_etcd(url="http://127.0.0.1:2479")
    service.start(3, cluster__etcd_endpoints="http://127.0.0.1:2479")
    until("node 3 serves", lambda: service.command(3, "--timeout", "200ms", "ping", "-c", 1)[0] == 0)
    assert service.command(3, "--timeout", "1s", "ping", "-c", 1, key="revoked")[0] != 0


def case_rights_stay_with_their_key(service):
    def rights_after(*entry, **fields):
        service.write("keys", key_entry() + key_entry(*entry, **fields))
        service.ask(1, "reload-keys")
        return key_with_id(service, entry[0])["rights"]
    service.start()
    for number, before, after in ((2, "former", "next"), (3, "client", "client")):
        rights_after(number, NEXT_KEY, name=before)
        given = service.ask(1, "key", "set", number, "--operate", "act", "--write", "7")["rights"]
        assert rights_after(number, "8d" * 32, name=before, former_key=NEXT_KEY) == given
        assert rights_after(number, "8d" * 32, name=before) == given
        assert rights_after(number, THIRD_KEY, name=after, write="9") == {"write": "9"}
        assert service.ask(1, "key", "set", number, "--read", "8")["rights"] == {"write": "9", "read": "8"}


def case_settings_of_format_8_are_bound_at_the_start(service):
    service.write("keys", key_entry() + key_entry(2, NEXT_KEY, name="former"))
    service.start()
    service.write("n1/settings", '{"format": 1, "settings": {"key/2/operate": [5, "act"]}}')
    service.restart()
    assert key_with_id(service, 2)["rights"]["operate"] == "act"
    service.write("keys", key_entry() + key_entry(2, THIRD_KEY, name="next"))
    service.restart()
    assert "operate" not in key_with_id(service, 2)["rights"]


def case_the_audit_has_no_level(service):
    node = service.start()
    service.ask(1, "log-level", "off")
    service.ask(1, "key", "add", "unseen")
    node.wait_for("audit.*log_level")
    node.wait_for("audit.*unseen")


def case_a_name_need_not_be_utf_8(service):
    service.start()
    for name in (b"caf\xe9", b"\xff" * 1024):
        for is_pasted in (False, True)[:1 + (len(name) < 100)]:
            service.ask(1, "lock", os.fsdecode(name), "--detach", "--term", "1h")
            assert bytes(service.ask(1, "holders", os.fsdecode(name))["locks"][0]["key_bytes"]) == name
            printed = service.command(1, "holders")[1].split()[0]
            assert service.ask(1, "force-release", printed if is_pasted else os.fsdecode(name))["released"] == 1


def case_a_revoked_key_stays_revoked_after_a_rotation(service):
    service.write("keys", key_entry() + (leaked := key_entry(2, NEXT_KEY, name="leaked", operate="act", write="*")))
    service.write("leaked", leaked)
    service.start_etcd()
    service.start(admin__address="127.0.0.1:4780")
    service.settled()

    def stored():
        return service.etcdctl("get", "--hex", "--print-value-only", "/driftlock/main/settings").strip()
    service.ask(1, "key", "revoke", "leaked")
    before = until("etcd has the revocation", stored)
    service.ask(1, "cluster", "rotate-key")
    until("etcd's copy is under the new key", lambda: stored() != before)
    service.stop()
    rotated = stored()
    (service.folder / "n1").rename(service.folder / "saved")
    service.start().wait_for("cannot read the cluster's keys and rules")
    assert not service.grants(key="leaked") and service.command(1, "status", "--check")[0] != 0
    assert "cannot read" in command("--admin", "tls://127.0.0.1", "--key-file", service.folder / "leaked", "key")[1]
    service.ask(1, "key", "revoke", 1)  # a newer change is no proof of the older ones
    service.restart().wait_for("cannot read the cluster's keys and rules")
    assert stored() == rotated
    service.stop()
    (service.folder / "n1/settings").unlink()
    shutil.copy(service.folder / "saved/cluster-keys", service.folder / "n1")
    service.etcdctl("del", "/driftlock/main/settings_versions")  # as in format 8
    service.start()
    until("the node grants again", service.grants)
    assert key_with_id(service, 2)["revoked"]


if __name__ == "__main__":
    run_cases(globals())
