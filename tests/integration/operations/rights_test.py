"""An order reaches the service that was named, and a key has only the rights that it was given."""

import os
import shutil
import subprocess
import sys

from harness import key_entry, until
from service import NEXT_KEY, run_cases

THIRD_KEY = "7c" * 32


def command(*words, **environment):
    done = subprocess.run([sys.argv[2], *words], env=os.environ | environment, capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


def key_with_id(service, number, node=1):
    return next(key for key in service.ask(node, "key", "list")["keys"] if key["id"] == number)


def case_an_order_reaches_no_other_service(service):
    service.start(1)
    service.start(2)
    first = service.write("first.toml", f'server = "127.0.0.1"\nadmin = "{service.folder}/n1.sock"\n')
    service.ask(1, "lock", "deploy", "--detach", "--term", "1h")
    for order in (("key", "revoke", "1"), ("key", "add", "x"), ("force-release", "deploy"), ("log-level", "off"),
                  ("namespace", "set", "7", "name=x"), ("reload-keys",), ("predict", "off"), ("cluster", "drain")):
        for code, said in (command("--config", first, "--server", "127.0.0.2", *order),
                           command("--config", first, *order, DRIFTLOCK_SERVER="127.0.0.2")):
            assert code == 2 and "the server is 127.0.0.2" in said, (order, said)
    assert "was detached at 127.0.0.1" in service.command(2, "unlock", "deploy")[1]
    service.ask(1, "unlock", "deploy")
    assert command("--config", first, "--server", "localhost", "reload-keys")[0] == 0
    assert command("--admin", f"{service.folder}/n1.sock", "reload-keys", DRIFTLOCK_SERVER="127.0.0.2")[0] == 0


def case_a_namespace_is_not_taken_for_a_limit(service):
    service.start()
    for words in (("key", "add", "team"), ("key", "revoke", 1), ("keygen",), ("predict", "off")):
        code, said = service.command(1, "-n", 7, *words)
        assert code == 2 and "--namespace does not limit" in said, said
    assert command("keygen", DRIFTLOCK_NAMESPACE="7")[0] == 0
    assert "too long" in service.command(1, "key", "revoke", "x" * 9000)[1]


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
