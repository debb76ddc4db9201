"""What each release has stored opens whole: its state directories, etcd's keys and its backup. See save.py.

usage: SHIFTED_CLOCK=LIBRARY stored_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import functools
import json
import os
import pathlib
import subprocess
import sys
import tarfile
import time

from harness import until
from service import run_cases

HERE = pathlib.Path(__file__).parent
HOUR_S = 3600


def unpack(service, archive, name):
    """Returns the facts, and words that run a program an hour after the data were saved."""
    with tarfile.open(archive) as saved:
        for entry in saved:
            folder, _, entry.name = entry.name.partition("/")
            if folder == name:
                saved.extract(entry, service.folder)
    facts = json.loads((service.folder / "facts.json").read_text())
    return facts, ["env", f"LD_PRELOAD={os.environ['SHIFTED_CLOCK']}",
                   f"CLOCK_SHIFT_S={facts['saved_at'] + HOUR_S - int(time.time())}"]


def start(service, nodes, then):
    for number in range(1, nodes + 1):
        service.configure(number, node__new_service=False, lease__unknown_past_ms=500, lease__term_default_ms=1000,
                          cluster__grace_ms=1500)
        service.nodes[number] = service.own(service.site(number).daemon(prefix=then))
    for node in service.nodes.values():
        node.wait_for("driftlockd ready")


def check(service, facts):
    client = service.client(term=30, patience=60)
    for name, token in facts["tokens"].items():
        with client.lock(name, wait=60) as lock:
            assert lock.token > token, name
    for name, handle in facts.get("handles", {}).items():
        until(f"{name} is kept", lambda name=name: client.query(name).holders)
        assert client.query(name).value == name.replace("kept", "value")
        client.release_kept(handle)
        client.lock(name, wait=60).release()
    if "team_key" not in facts:
        return
    service.write("team", facts["team_key"])
    service.write("leaked", facts["revoked_key"])
    assert service.command(1, "-n", 7, "run", "job", "--wait", "60s", "--", "true", key="team")[0] == 0
    assert not service.grants(key="team") and not service.grants(key="leaked")
    assert "name=billing" in (rules := service.command(1, "namespace")[1]) and "hold_max_ms=60000" in rules, rules


def open_state(archive, name, service):
    facts, then = unpack(service, archive, name)
    if "etcd" in facts:
        service.start_etcd()
        for key, value in facts["etcd"].items():
            subprocess.run(["curl", "-sSf", "-d", json.dumps({"key": key, "value": value}),
                            f"{service.etcd_url}/v3/kv/put"], check=True, stdout=subprocess.DEVNULL)
    start(service, facts["nodes"], then)
    if facts.get("has_history"):
        until("the history has the holds", lambda: set(facts["tokens"].values()) <= {
            each["token"] for each in service.ask(1, "history")["holds"]})
    check(service, facts)


def restore_backup(archive, name, service):
    facts, then = unpack(service, archive, name)
    if "etcd" in facts:
        service.start_etcd()
    for number in range(1, facts["nodes"] + 1):
        subprocess.run(["rm", "-r", service.folder / f"n{number}"], check=True)
        subprocess.run([*then, sys.argv[1], "--restore", service.folder / "backup", "--config",
                        service.configure(number)], check=True, stdout=subprocess.DEVNULL)
    start(service, facts["nodes"], then)
    check(service, facts)


def cases():
    for archive in sorted(HERE.glob("*.tar.xz")):
        with tarfile.open(archive) as saved:
            paths = saved.getnames()
        for name in sorted({path.partition("/")[0] for path in paths}):
            case = f"case_{archive.name.partition('.')[0]}_{name}"
            yield case, functools.partial(open_state, archive, name)
            if f"{name}/backup" in paths and name.endswith("stop"):
                yield f"{case}_backup", functools.partial(restore_backup, archive, name)


if __name__ == "__main__":
    run_cases(dict(cases()))
