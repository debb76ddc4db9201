"""Saves what a release stores, for stored_test.py: a single node and a cluster, after a stop and after a crash.

usage: RELEASE=COMMIT OLD=BUILD ../run save.py DRIFTLOCKD DRIFTLOCK

BUILD is a build of that commit. It writes COMMIT.tar.xz beside this file. Run it once for each release.
"""
import io
import json
import os
import pathlib
import sys
import tarfile
import time

from harness import until
from service import Service, run_cases

SERVERS = "127.0.0.1:4780"
MONTH_S = 30 * 86_400
OLD = pathlib.Path(os.environ["OLD"])
DAEMON, COMMAND = (str(OLD / each) for each in ("src/node/driftlockd", "tools/driftlock/driftlock"))
files: dict[str, bytes] = {}


def knows(program: str, word: str) -> bool:
    return word.encode() in pathlib.Path(program).read_bytes()


def start(service: Service, nodes: int) -> None:
    if nodes > 1:
        service.start_etcd()
    for number in range(1, nodes + 1):
        site = service.site(number)
        site.driftlockd, site.driftlock = DAEMON, COMMAND
        site.settings = {name: value for name, value in site.settings.items() if knows(DAEMON, name)}
        service.start(number)


def use(service: Service) -> dict[str, object]:
    """Returns what a later release must find."""
    client, site = service.client(SERVERS), service.site(1)
    facts = {}
    tokens = facts["tokens"] = {}
    for number in range(12):
        with client.lock(f"job {number}", wait=60) as lock:
            tokens[f"job {number}"] = lock.token
    if knows(COMMAND, "rotate-key"):
        handles = facts["handles"] = {}
        for number in range(12):
            with client.lock(f"kept {number}", wait=60) as lock:
                lock.set_value(f"value {number}")
                handles[f"kept {number}"] = lock.keep(MONTH_S)
        facts["team_key"] = site.call("key", "add", "team", "--write", "7")
        facts["revoked_key"] = site.call("key", "add", "leaked")
        site.call("key", "revoke", "leaked")
        site.call("namespace", "set", "7", "name=billing", "hold_max_ms=60000")
    if knows(DAEMON, "history.disk_max_mb"):
        facts["has_history"] = True
    time.sleep(2)  # for the history, and the other nodes' settings
    client.close()
    return facts


def save(service: Service, name: str, nodes: int, crashes: bool) -> None:
    start(service, nodes)
    until("all have slots", lambda: nodes == 1 or len({each["node"] for each in service.site(1).ask("cluster")[
        "ranges"]}) == nodes)
    facts = use(service)
    if knows(DAEMON, "driftlock backup"):
        service.site(1).call("backup", service.folder / "backup")
        files[f"{name}/backup"] = (service.folder / "backup").read_bytes()
    for number in list(service.nodes):
        service.kill(number) if crashes else service.stop(number)
    if nodes > 1:
        stored = json.loads(service.etcdctl("get", "--prefix", "/driftlock/", "-w", "json"))
        facts["etcd"] = {each["key"]: each.get("value", "") for each in stored["kvs"]}
    files[f"{name}/facts.json"] = json.dumps(facts | {"nodes": nodes, "saved_at": int(time.time())}, indent=1).encode()
    for path in service.folder.glob("n[0-9]/**/*"):
        if path.is_file():
            files[f"{name}/{path.relative_to(service.folder)}"] = path.read_bytes()


if __name__ == "__main__":
    run_cases({f"case_{kind}_{end}": lambda service, kind=kind, nodes=nodes, end=end:
               save(service, f"{kind}_{end}", nodes, end == "crash")
               for kind, nodes in (("single", 1), ("cluster", 3)) for end in ("stop", "crash")})
    with tarfile.open(pathlib.Path(sys.argv[0]).with_name(f"{os.environ['RELEASE']}.tar.xz"), "w:xz") as archive:
        for path, content in sorted(files.items()):
            entry = tarfile.TarInfo(path)
            entry.size, entry.mode = len(content), 0o600
            archive.addfile(entry, io.BytesIO(content))
