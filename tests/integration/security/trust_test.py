"""A node whose state is lost or old; roles; encryption; keys bound to a service; doors that starve no other."""

import contextlib
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import time
import urllib.request

from netns import run
from harness import KEY, until
from service import NEXT_KEY, driftlock, key_entry, run_cases
from driftlock import protocol


def crash_and_lock(service, meanwhile, term):
    """The next holder comes after the one before, and with a higher token."""
    before = service.client(term=term).lock("data", wait=20)
    end_ns = service.ask(1, "holders")["locks"][0]["holders"][0]["lease_end_ns"]
    service.kill()
    meanwhile()
    node = service.start(node__new_service=False)
    with contextlib.suppress(driftlock.DriftlockError):
        before.release()
    with service.client().lock("data", wait=40) as after:
        assert after.token > before.token and service.ask(1, "clock")["earliest_ns"] > end_ns
    return node.output


def case_lost_state(service):
    def lose_all():
        shutil.rmtree(service.folder / "n1")
        (service.folder / "n1.sock.past").unlink()
    service.start(lease__term_default_ms=2000)
    for _ in range(2):
        assert "is empty" in crash_and_lock(service, lose_all, term=0)
    assert "was emptied" in crash_and_lock(service, lambda: shutil.rmtree(service.folder / "n1"), term=8)


def case_lost_state_waits_for_the_longest_lease(service):
    def lose_all():
        shutil.rmtree(service.folder / "n1")
        (service.folder / "n1.sock.past").unlink()
    service.start(lease__unknown_past_ms=0, lease__term_default_ms=1000, lease__term_max_ms=9000)
    service.kill()
    lose_all()
    node = service.start(node__new_service=False)
    assert 69_000 < int(node.wait_for(r"state directory is empty.*at_least_ms=(\d+)")[1]) < 72_000
    (problem,) = (each for each in service.ask(1, "status")["problems"] if each["cause"] == "earlier_leases")
    assert "is empty" in problem["text"] and " s at most" in problem["text"], problem
    assert service.command(1, "run", "data", "--try", "--", "true")[0] == 124


def case_a_node_that_has_lost_records_does_not_start(service):
    service.start()
    service.ask(1, "lock", "data", "--detach", "--term", "1h")
    service.stop()
    shutil.rmtree(service.folder / "n1")
    service.configure(1, node__new_service=False)
    for _ in range(2):
        with service.site(1).daemon() as node:
            assert node.wait() == 1 and "has stored kept locks or keys" in node.output, node.output
    (service.folder / "n1/new").touch()
    assert "was emptied" in service.start().output
    service.ask(1, "run", "data", "--wait", "60s", "--", "true")


def case_old_copy(service):
    def restore():
        run(["cp", "-a", f"{service.folder}/copy/.", service.folder / "n1"])
        (service.folder / "n1.sock.past").unlink()
    service.start(lease__term_default_ms=2000)
    shutil.copytree(service.folder / "n1", service.folder / "copy")
    service.restart()
    assert "restored" in crash_and_lock(service, restore, term=0)


def case_snapshot_is_noticed_by_a_client(service):
    """Of a whole disk: nothing on the machine tells."""
    service.start(lease__term_default_ms=1000)
    life = service.folder / "n1/life"
    snapshot = life.read_bytes()
    service.restart()
    service.restart()
    holder = service.spawn(service.command_line(1, "--json", "lock", "data", "--term", "4s"))
    token = int(holder.wait_for(r'"token":(\d+)').group(1))
    service.kill()
    life.write_bytes(snapshot)
    (service.folder / "n1.sock.past").unlink()
    node = service.start()
    node.wait_for("old copy")
    until("it ends", lambda: not node.running())
    holder.stop()
    service.start()
    assert service.client().lock("data", wait=30).token > token


def case_new_service_once(service):
    (service.folder / "n1").mkdir()
    (service.folder / "n1/new").touch()
    service.start(node__new_service=False)
    assert service.command(1, "lock", "data", "--try", "--detach", "--term", "5s")[0] == 0
    assert not (service.folder / "n1/new").exists()


def case_tokens_rise_over_repeated_losses(service):
    """Each machine is new by the package's word, and each restart takes an epoch."""
    tokens = []
    for _ in range(3):
        shutil.rmtree(service.folder / "n1", ignore_errors=True)
        (service.folder / "n1.sock.past").unlink(missing_ok=True)
        (service.folder / "n1").mkdir()
        (service.folder / "n1/new").touch()
        for _ in range(3):
            service.start(node__new_service=False)
            tokens.append(int(service.command(1, "run", "data", "--", "printenv", "DRIFTLOCK_TOKEN")[1]))
            assert "tokens_ahead" not in str(service.ask(1, "status")["problems"])
            service.stop()
    assert tokens == sorted(set(tokens)) and all(float(each) == each for each in tokens), tokens


def case_tokens_ahead_of_the_clock_rise_and_are_reported(service):
    (service.folder / "n1").mkdir()
    (service.folder / "n1/life").write_text("epoch 4000000 horizon_tai_ns 0")
    service.start(node__new_service=False)
    assert service.client().lock("data", wait=30).token >> 40 > 4_000_000
    assert "tokens_ahead" in str(service.ask(1, "status")["problems"])


def case_roles(service):
    service.write("keys", key_entry() + key_entry(2, NEXT_KEY, watch="*"))
    service.write("watcher", key_entry(2, NEXT_KEY))
    service.start(admin__watch_socket=f"{service.folder}/watch", metrics__show_locks=False)
    lock = service.client().lock("payroll", wait=10)
    assert service.command(1, "watch", "payroll", "--once", key="watcher")[0] == 0
    assert not service.grants(key="watcher")
    for words in ("status", "holders", "clients", "clock", "predict"):
        assert service.command(1, words, socket="watch")[0] == 0, words
    for words in ("force-release payroll", "log-level debug", "reload-keys", "predict off", "cluster drain",
                  "cluster undrain", "cluster move 1 2", "cluster remove 2"):
        code, said = service.command(1, *words.split(), socket="watch")
        assert code == 1 and "for watching" in said, said
    assert lock.still_held() and b"payroll" not in urllib.request.urlopen("http://127.0.0.1:9478/api/state").read()


def case_encryption(service):
    def heard_of(key):
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(0x0800)) as wire:
            wire.setblocking(False)
            assert service.command(1, "lock", "payroll", "--detach", "--term", "9s", key=key)[0] == 0
            assert service.command(1, "unlock", "payroll", key=key)[0] == 0
            service.client(key=key).lock_all(["payroll", "other"], wait=10).release()
            heard = b""
            with contextlib.suppress(BlockingIOError):
                while True:
                    heard += wire.recv(2000)
            return heard
    service.write("secret", key_entry(encrypt=True))
    service.start()
    assert b"payroll" in heard_of("client")
    assert b"DLK1" in (heard := heard_of("secret")) and b"payroll" not in heard
    lock = service.client(key="secret").lock("kept", wait=10)
    waiter = service.spawn(service.command_line(1, "run", "kept", "--", "echo", "granted", key="secret"))
    service.restart(auth__encrypt=True)
    until("it is ready", lambda: service.ask(1, "status")["ready"])
    assert b"DLK1" in (heard := heard_of("client")) and b"payroll" not in heard
    assert lock.still_held() and "granted" not in waiter.output
    lock.release()
    waiter.wait_for("granted")


def case_python_refuses_encrypt_above_the_clients(service):
    path = service.write("misplaced", "encrypt = true\n" + key_entry())
    try:
        driftlock.keys.load_key(path)
    except driftlock.DriftlockError as error:
        assert str(error).startswith(f"{path}: encrypt belongs below a [[client]]. ")
    else:
        raise AssertionError("the line was ignored")
    assert driftlock.keys.load_key(service.write("own", "title = 'billing'\n[watch]\n" + key_entry())).key


def case_new_key_in_a_program_that_passes_only_id_and_key(service):
    path = service.write("keys", subprocess.check_output([sys.argv[2], "keygen"], text=True))
    service.start()
    program = (f"import driftlock; number, key = driftlock.keys.read_key_file({path!r}); "
               "driftlock.Client('127.0.0.1:4780', client_id=number, key=key).lock('a', wait=20).release()")

    def python(library, *flags):
        environment = {"DRIFTLOCK_LIBRARY": str(library), "PYTHONPATH": os.path.dirname(driftlock.__path__[0])}
        ended = subprocess.run(["/usr/bin/python3", *flags, "-c", program], env=environment, capture_output=True,
                               text=True, check=False, timeout=60)
        return ended.returncode, ended.stderr
    assert python("none") == (0, "")
    # -S hides the package `cryptography`.
    assert python(pathlib.Path(sys.argv[2]).resolve().parents[2] / "hw/libdriftlock.so", "-S") == (0, "")
    assert "requires encryption, which needs the Python package" in python("none", "-S")[1]


def case_key_of_one_service(service):
    service.write("bound", key_entry(service="zahlungsverkehr-süd"))
    service.start(1, auth__service="zahlungsverkehr-süd")
    service.start(2, auth__service="test")
    until("a lock", lambda: service.grants(1, key="bound") and service.grants(1) and service.grants(2))
    service.client(key="bound").lock("job", wait=10).release()
    assert not service.grants(2, key="bound")
    config = service.configure(3, cluster__coordinator="etcd", cluster__key_file=service.write("shared", KEY))
    assert "has the key of client" in run([sys.argv[1], "--check-config", config], check=False)


def case_a_duplicate_does_not_prolong_a_kept_lock(service):
    service.start()
    client = service.client()
    with socket.socket(type=socket.SOCK_RAW, proto=socket.IPPROTO_UDP) as tap, client.lock("job", wait=30) as lock:
        lock.keep(60)
        tap.settimeout(30)
        headers = 28  # IPv4 and UDP
        datagrams = iter(lambda: tap.recv(2048)[headers:], None)
        request = next(each for each in datagrams if each[protocol.HEADER_LAYOUT.size] == protocol.Op.KEEP_FOR)
        kept_until_ns = client.query("job").kept_until_ns
        time.sleep(0.1)  # longer than the time that the node adds
        with socket.socket(type=socket.SOCK_DGRAM) as again:
            again.settimeout(30)
            again.sendto(request, ("127.0.0.1", 4780))
            assert len(again.recv(2048)) == len(request)
        assert client.query("job").kept_until_ns == kept_until_ns


def case_idle_connections(service):
    node = service.start(before=["prlimit", "--nofile=256:256"])
    for _ in range(600):
        service.enter_context(socket.create_connection(("127.0.0.1", 9478), timeout=30))
    assert b"driftlock_" in urllib.request.urlopen("http://127.0.0.1:9478/metrics", timeout=30).read()
    assert len(os.listdir(f"/proc/{node.pid}/fd")) < 128
    until("a lock", service.grants)


def case_capabilities(service):
    of_the_unit = sum(1 << bit for bit in (12, 13, 14, 23, 38, 39))
    node = service.start(clock__recording=f"{service.folder}/clock", predict__recording=f"{service.folder}/predict")
    for status in pathlib.Path(f"/proc/{node.pid}/task").glob("*/status"):
        assert int(re.search(r"CapPrm:\s*(\w+)", status.read_text()).group(1), 16) & of_the_unit == 0


if __name__ == "__main__":
    run_cases(globals())
