"""Names, values and keys are private by default: on the metrics port, between nodes, in etcd, and for a new key.

usage: privacy_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import base64
import contextlib
import json
import pathlib
import shutil
import socket
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator

from harness import until
from service import CLUSTER_KEY, NEXT_CLUSTER_KEY, NEXT_KEY, Service, key_entry, run_cases

NAMES = [f"customer/{number}" for number in range(12)]
NOBODY = 65534


def get(url: str) -> tuple[int, str]:
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=30) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def keep_all(service: Service) -> None:
    for name in NAMES:
        service.ask(1, "lock", name, "--detach", "--term", "1h", "--wait", "60s", "--value", "customer's address")


def check_kept(service: Service) -> None:
    service.settled()
    until("all are kept", lambda: len(service.ask(1, "holders")["locks"]) == len(NAMES))
    assert service.command(1, "value", NAMES[0]) == (0, "customer's address\n")


def readable_in_etcd(service: Service) -> int:
    pairs = json.loads(service.etcdctl("get", "--prefix", "/driftlock/", "-w", "json"))["kvs"]
    assert sum(b"/kept/" in base64.b64decode(pair["key"]) for pair in pairs) == len(NAMES)
    return sum(b"customer" in base64.b64decode(pair["value"]) for pair in pairs)


@contextlib.contextmanager
def datagrams_between_nodes() -> Iterator[list[bytes]]:
    found: list[bytes] = []
    with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP) as loopback:
        loopback.setsockopt(socket.SOL_SOCKET, 33, 1 << 26)  # SO_RCVBUFFORCE
        yield found
        loopback.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            while packet := loopback.recv(65536):
                if 4780 not in (int.from_bytes(packet[20:22]), int.from_bytes(packet[22:24])):
                    found.append(packet)


def case_only_an_operator_sees_the_whole_page(service: Service) -> None:
    service.start_etcd()
    service.write("operator", key_entry(2, NEXT_KEY))
    service.write("keys", key_entry() + key_entry(2, NEXT_KEY, operate="look"))
    for number in 1, 2, 3:
        del service.site(number).settings["metrics.show_locks"]
        service.start(number, admin__address=f"127.0.0.{number}:4780")
    service.settled()
    keep_all(service)
    for path in "metrics", "api/state", "api/search", "api/search?q=cust", "api/history", "readyz":
        status, body = get(f"http://127.0.0.1:9478/{path}")
        assert status == 200 and "customer" not in body, path

    def page(key: str):
        return service.spawn([sys.argv[2], "--admin", "tls://127.0.0.1:4780", "--key-file", service.folder / key,
                              "status", "--page"])
    assert page("client").wait() == 1
    relay = page("operator")
    host, secret = relay.wait_for(r"(http://127\.0\.0\.1:\d+)/(\w{32})/").groups()
    assert "page/page.js" in get(f"{host}/{secret}/")[1] and get(f"{host}/{secret}/page/page.js")[0] == 200
    assert {lock["key"] for lock in json.loads(get(f"{host}/{secret}/api/state")[1])["locks"]["locks"]} == set(NAMES)
    assert len(json.loads(get(f"{host}/{secret}/api/search?q=customer/11")[1])["locks"]["locks"]) == 1
    assert "samples" in json.loads(get(f"{host}/{secret}/api/history?since=0")[1])
    assert get(f"{host}/api/state")[0] == get(f"{host}/{'0' * 32}/api/state")[0] == 404
    assert "customer" not in get("http://127.0.0.1:9478/api/state")[1]
    assert relay.stop() == 0


def case_the_page_needs_no_metrics_port(service: Service) -> None:
    service.start(metrics__address="")
    keep_all(service)
    url = service.spawn(service.command_line(1, "status", "--page")).wait_for(r"http://\S+")[0]
    assert NAMES[0] in get(url + "api/state")[1]


def case_a_cluster_turns_private_node_by_node(service: Service) -> None:
    def names_on_the_wire() -> bool:
        with datagrams_between_nodes() as seen:
            assert len(service.ask(1, "holders")["locks"]) == len(NAMES)
        assert seen
        return any(b"customer" in packet for packet in seen)
    service.start_etcd()
    service.three_nodes(cluster__encrypt=False)
    keep_all(service)
    for number in 1, 2, 3:
        assert names_on_the_wire() or number != 1
        assert readable_in_etcd(service) == len(NAMES)
        del service.site(number).settings["cluster.encrypt"]
        service.restart(number)
        check_kept(service)
    until("etcd shows no name", lambda: readable_in_etcd(service) == 0)
    assert not names_on_the_wire()
    service.fail_over(3)
    until("all are kept", lambda: len(service.ask(1, "holders")["locks"]) == len(NAMES))


def case_kept_locks_outlive_the_key_of_their_records(service: Service) -> None:
    def restart_all(key: str, forgets: bool) -> None:
        for number in 1, 2:
            service.kill(number)
            if forgets:
                (service.folder / f"n{number}/kept-keys").unlink()
        service.write("cluster", key)
        for number in 1, 2:
            service.start(number)
    service.start_etcd()
    for number in 1, 2:
        service.start(number)
    service.settled()
    keep_all(service)
    assert readable_in_etcd(service) == 0
    restart_all(NEXT_CLUSTER_KEY, forgets=True)
    until("the remedy is named", lambda: any("Add the former key" in each.output for each in service.nodes.values()))
    assert service.command(1, "run", NAMES[0], "--wait", "2s", "--", "true")[0] != 0
    restart_all(CLUSTER_KEY, forgets=True)
    check_kept(service)
    restart_all(NEXT_CLUSTER_KEY, forgets=False)
    check_kept(service)


def case_a_new_key_locks_only_in_namespace_0(service: Service) -> None:
    def keygen(*options: str) -> str:
        return service.site(1).call("keygen", "--add", service.folder / "keys", *options)
    service.write("made", keygen())
    service.write("wide", keygen("--write", "*"))
    service.start()
    service.write("added", service.site(1).call("key", "add", "team"))
    for key, is_wide in ("made", False), ("added", False), ("wide", True), ("client", True):
        assert service.grants(key=key)
        for words in ["run", "job", "--", "true"], ["list"]:
            assert (service.command(1, "-n", 7, *words, key=key)[0] == 0) == is_wide, (key, words)
    assert service.command(1, "keygen", "--write", "9-7")[0] == 2
    assert "write" not in service.site(1).call("keygen") and "write" in service.site(1).call("keygen", "--client-id", 2)
    assert "without stated rights" in service.doctor(1, "keys")[1]


def case_a_key_that_one_node_removes_ends_everywhere(service: Service) -> None:
    def accepted_at() -> set[int]:
        return {number for number in service.nodes
                if service.command(number, "--timeout", "2s", "ping", "--count", 1, key="team")[0] == 0}
    both = key_entry() + key_entry(2, NEXT_KEY)
    service.write("team", key_entry(2, NEXT_KEY))
    service.write("keys", both)
    service.start_etcd()
    service.start(1, auth__keys_file=service.write("own", both))
    service.start(2)
    service.settled()
    for text, restarts, nodes in ((key_entry(), False, set()), (both, False, {1, 2}),
                                  (key_entry() + key_entry(2, CLUSTER_KEY[::-1]), False, set()), (both, True, {1, 2})):
        service.write("own", text)
        if restarts:
            service.restart(1)
        else:
            assert ("id 2 has left the file" in service.site(1).call("reload-keys")) == (text == key_entry())
        until(f"the key works at {nodes}", lambda nodes=nodes: accepted_at() == nodes)
        assert service.grants()


def case_key_files_are_private(service: Service) -> None:
    service.folder.chmod(0o755)
    made = service.folder / "made"
    for redirection in ">", ">>":
        subprocess.run(["sh", "-c", f'umask 022; "$0" keygen {redirection}"$1"', sys.argv[2], made], check=True)
        assert made.stat().st_mode & 0o007 == 0
        made.chmod(0o644)
    # /dev/shm is a mount of its own, as a secret is. The folder at /mnt is not.
    daemon = pathlib.Path(shutil.copy(sys.argv[1], service.folder))
    daemon.chmod(0o755)
    shutil.chown(service.folder / "keys", NOBODY)
    shutil.chown(service.folder / "cluster", NOBODY)

    def refusal(option: str, path: object, **more: object) -> str:
        config = service.configure(1, **{"auth__keys_file": service.folder / "keys", option: path, **more})
        pathlib.Path(config).chmod(0o644)
        ended = subprocess.run(
            ["unshare", "--mount", "sh", "-ec", f'mount -t tmpfs none /mnt; cp -p {made} /mnt; exec "$@"', "sh",
             "setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", daemon, "--check-config", config],
            capture_output=True, text=True, check=False)
        return "" if ended.returncode == 0 else ended.stdout + ended.stderr
    assert (said := refusal("auth__keys_file", made)) == "", said
    assert "every user of this machine can read it" in refusal("auth__keys_file", "/mnt/made")
    for option in "cluster__etcd_key_file", "cluster__key_file":
        said = refusal(option, "/mnt/made", cluster__coordinator="etcd", cluster__etcd_cert_file=made)
        assert f"{option.replace('__', '.')}: /mnt/made holds secret keys" in said, said


if __name__ == "__main__":
    run_cases(globals())
