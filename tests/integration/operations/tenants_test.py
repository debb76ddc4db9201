"""Keys, rights, quotas, rules and names that an operator sets once, for all nodes."""

import shutil
import signal
import tomllib

from harness import fetch, key_entry, until
from netns import run
from service import NEXT_KEY, driftlock, run_cases


def add_key(service, number, name, *rights):
    """Returns its secret."""
    text = service.site(number).call("--timeout", "20s", "key", "add", name, *rights)
    service.write(name, text)
    return tomllib.loads(text)["client"][0]["key"]


def accepted(service, number):
    return {each["name"] for each in service.ask(number, "key", "list")["keys"] if not each["revoked"]}


def refuses(service, cause, *words):
    code, said = service.command(1, *words)
    assert code != 0 and cause in said, (words, said)


def is_refused(status, client, *arguments, **options):
    try:
        client.lock(*arguments, **options).release()
    except driftlock.Refused as refusal:
        return status in str(refusal)
    return False


def case_one_node(service):
    service.write("keys", key_entry(name="first") + (old := key_entry(2, NEXT_KEY, name="old")))
    service.write("old", old)
    service.start(auth__service="shop", port__lcores=2, namespaces__rules="\n7: name=billing,\r\n  locks_max=9;\n")
    add_key(service, 1, "team", "--write", "billing", "--read", "8-9")
    team = service.client(key="team", namespace=8)
    assert is_refused("no such right", team, "report", wait=30)
    assert not is_refused("no such right", team, "report", mode="shared")
    assert service.ask(1, "key", "set", "team", "--write", "7,8")["rights"] == {"write": "7,8", "read": "8-9"}
    assert not is_refused("no such right", team, "report")
    assert service.ask(1, "key", "set", "first", "--watch", "*")["rights"]["write"] == "*"

    service.ask(1, "key", "revoke", "old")
    assert service.ask(1, "reload-keys")["revoked_ids"] == [2]
    service.ask(1, "namespace", "set", "billing", "locks_max=3", "policy=fence")
    service.restart()
    assert accepted(service, 1) == {"first", "team"} and not service.grants(key="old")
    assert service.ask(1, "namespace")["namespaces"][0]["rules"]["locks_max"] == "3"
    assert service.ask(1, "namespace", "set", 7, "locks_max=", "policy=")["rules"] == {
        "name": "billing", "locks_max": "9"}

    service.stop()
    settings = service.folder / "n1/settings"
    assert settings.stat().st_mode & 0o77 == 0
    settings.write_text(settings.read_text()[:-20])
    node = service.enter_context(service.site(1).daemon())
    assert node.wait() == 1 and f"{settings}: it is damaged" in node.output


def case_bad_orders_change_nothing(service):
    service.write("keys", key_entry(name="twin") + key_entry(2, NEXT_KEY, name="twin"))
    service.start(namespaces__rules="7: name=billing")
    for cause, *words in (
            ("already", "key", "add", "twin"), ("not only digits", "key", "add", "12"),
            ("control characters", "key", "add", "a\033b"), ("1 to 64", "key", "add", "x" * 65),
            ("no namespace is named shop", "key", "add", "a", "--write", "shop"),
            ("no list of namespaces", "key", "add", "a", "--read", "9-7"),
            ("locks_max: not a whole number", "key", "add", "a", "--locks-max", "many"),
            ("several keys", "key", "revoke", "twin"), ("no key nobody", "key", "revoke", "nobody"),
            ("not expected", "key", "revoke", 1, 2), ("name a right", "key", "set", 1),
            ("is named billing", "namespace", "set", 8, "name=billing"),
            ("begins with a letter", "namespace", "set", 8, "name=8th"),
            ("needs policy=fence", "namespace", "set", 8, "revoke=silent"),
            ("allowed is", "namespace", "set", 8, "colour=red"), ("KEY=VALUE", "namespace", "set", 8, "fence"),
            ("neither a number", "namespace", "set", 65536, "name=a"),
            ("given twice", "namespace", "set", 8, "name=a", "name=b"),
            ("has no rule", "namespace", "set", 8, "policy="),
            ("no namespace is named shop", "-n", "shop", "holders"), ("alone", "cluster", "rotate-key"),
            ("alone", "cluster", "add", "127.0.0.9")):
        refuses(service, cause, *words)
    assert not (service.folder / "n1/settings").exists()


def case_names_are_printed_and_can_be_pasted(service):
    service.start()
    service.ask(1, "namespace", "set", 7, "name=billing")
    held = [service.client(namespace=namespace).lock("invoices", wait=30) for namespace in (7, 8)]
    for words in ["holders", "billing:invoices"], ["holders", "7:invoices"], ["-n", "billing", "holders"]:
        listed = service.command(1, *words)[1]
        assert listed.startswith("billing:invoices  exclusive") and "8:invoices" not in listed, listed
    with service.client().lock("billing:invoices"), service.client(namespace=7).lock("tab\there\u202e\n"):
        assert [each["namespace"] for each in service.ask(1, "holders", "billing:invoices")["locks"]] == [0, 7]
        refuses(service, "does not say which", "force-release", "billing:invoices")
        for words in [r"billing:tab\x09here\u202e\n"], ["-n", 7, r"7:tab\x09here\u202e\n"]:
            assert service.command(1, "holders", *words)[1].startswith(r"billing:tab\x09here\u202e\n  exclusive")
    assert "billing:invoices" in service.command(1, "history", "billing:invoices")[1]
    assert '"namespace_name":"billing"' in fetch(service.site(1), "http://127.0.0.1:9478/api/search?namespace=billing")
    assert service.command(1, "-n", "billing", "run", "invoices", "--try", "--", "true")[0] == 124
    said = service.command(1, "force-release", "--now", "billing:invoices")[1]
    assert said.startswith("released billing:invoices, which"), said
    until("its holder is told", lambda: not held[0].still_held())
    assert held[1].still_held()


def case_a_rule_applies_while_locks_are_held(service):
    service.start()
    client = service.client(namespace=7)
    held = [client.lock(f"lock {number}", wait=30) for number in range(700)]
    service.ask(1, "namespace", "set", 7, "locks_max=701")
    held.append(client.lock("last"))
    assert is_refused("quota", client, "one more") and all(each.still_held() for each in held)
    held.pop().release()
    assert not is_refused("quota", client, "one more")


def case_changes_spread_without_etcd_or_without_peers(service):
    service.start_etcd()
    service.three_nodes()
    secrets = [add_key(service, number, f"team{number}") for number in (1, 2, 3)]
    until("all have all", lambda: all(len(accepted(service, number)) == 4 for number in service.nodes))
    until("etcd has them", lambda: service.ask(1, "key", "set", "team1", "--locks-max", 9)["in_etcd"])
    run(["sh", "-c", 'etcdctl --endpoints "$0" get --prefix / >"$1"', service.etcd_url, service.folder / "dump"])
    dump = (service.folder / "dump").read_bytes()
    assert b"/settings" in dump and b"team" not in dump
    assert not any(each.encode() in dump or bytes.fromhex(each) in dump for each in secrets)

    service.etcd.send_signal(signal.SIGSTOP)
    assert not service.ask(2, "--timeout", "20s", "key", "revoke", "team1")["in_etcd"]
    until("the nodes tell each other", lambda: all("team1" not in accepted(service, each) for each in service.nodes))
    service.etcd.send_signal(signal.SIGCONT)
    service.settled()
    for name in "n1", "n2":
        assert "warning" not in service.ask(1, "cluster", "drain", name)
    until("the last drain is warned of", lambda: "warning" in service.ask(1, "cluster", "drain", "n3"))
    for name in "n1", "n2", "n3":
        service.ask(1, "cluster", "undrain", name)

    service.kill(3)
    until("etcd has it", lambda: service.ask(1, "--timeout", "20s", "key", "revoke", "team2")["in_etcd"])
    for number in 1, 2:
        service.kill(number)
    service.start(3)
    until("etcd tells the node that was down", lambda: accepted(service, 3) == {"1", "team3"})

    service.etcd.send_signal(signal.SIGKILL)
    service.etcd.wait()
    service.restart(3)
    assert "may not know of a revocation" in service.command(3, "--timeout", "20s", "key", "add", "late")[1]
    service.start_etcd(data="empty")
    for number in 1, 2:
        service.start(number)
    until("the nodes write them back", lambda: "settings" in service.etcdctl("get", "--prefix", "--keys-only", "/"))
    for number in 1, 2, 3:
        service.kill(number)
    shutil.rmtree(service.folder / "n1")
    service.start(1)
    until("a new machine gets them", lambda: accepted(service, 1) == {"1", "team3"})


if __name__ == "__main__":
    run_cases(globals())
