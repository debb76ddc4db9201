"""A service comes back from its backup, by the commands of docs/recover.md."""

import pathlib
import re
import shutil
import subprocess
import sys
from typing import Any

from harness import key_entry, until
from service import NEXT_KEY, Service, driftlock, run_cases

ROOT = pathlib.Path(__file__).resolve().parents[3]
BACKUP, RESTORE = (line.split() for line in re.findall(r"```sh\n(.*)\n", (ROOT / "docs/recover.md").read_text()))
QUICK = {"lease__unknown_past_ms": 500, "cluster__grace_ms": 2000, "namespaces__rules": "8: name=filed"}


def restore(service: Service, number: int = 1, words: list[str] | None = None) -> tuple[int, str]:
    ended = subprocess.run(
        [sys.argv[1], *(words or [*RESTORE[1:-1], str(number)]), "--config", service.site(number).config],
        cwd=service.folder, capture_output=True, text=True, errors="replace")
    return ended.returncode, ended.stdout + ended.stderr


def back_up(service: Service) -> Any:
    return service.ask(1, *BACKUP[1:-1], service.folder / BACKUP[-1])


def start_as_restored(service: Service, number: int) -> None:
    service.nodes[number] = service.spawn([sys.argv[1], "--config", service.site(number).config])
    service.nodes[number].wait_for("driftlockd ready")


def destroy(service: Service) -> None:
    for number in list(service.nodes):
        service.kill(number)
    if service.etcd:
        service.etcd.stop()
    for path in service.folder.iterdir():
        if path.is_dir():
            shutil.rmtree(path)
        elif path.name not in (BACKUP[-1], "client", "leaked", "team"):
            path.unlink()


def connect(service: Service) -> Any:
    return driftlock.Client("127.0.0.1:4780", key_file=service.folder / "client")


def new_tokens(service: Service) -> list[int]:
    with connect(service) as client:
        return [client.lock(f"plain {number}", wait=60).token for number in range(20)]


def drill(service: Service, numbers: list[int], kept: int) -> None:
    service.write("keys", key_entry() + key_entry(2, NEXT_KEY, name="leaked"))
    service.write("leaked", key_entry(2, NEXT_KEY))
    for number in numbers:
        service.start(number, **QUICK)
    if service.etcd:
        service.settled()
    service.ask(1, "namespace", "set", 7, "name=billing", "locks_max=50")
    team = service.ask(1, "key", "add", "team", "--write", "0,billing")
    service.write("team", key_entry(team["id"], team["key"]))
    service.ask(1, "key", "revoke", "leaked")
    with connect(service) as client:
        handles = [client.lock(f"kept {number}", wait=60).keep(3600) for number in range(kept)]
    service.ask(1, "lock", "deploy", "--detach", "--term", "1h", "--value", "release 17")
    if service.etcd:
        service.ask(1, "cluster", "rotate-key")
    made = back_up(service)
    assert (made["kept"], made["nodes"]) == (kept + 1, numbers), made
    assert (service.folder / BACKUP[-1]).stat().st_mode & 0o077 == 0
    tenants = service.ask(1, "key"), service.ask(1, "namespace")
    highest = max(new_tokens(service))
    destroy(service)
    if service.etcd:
        service.start_etcd()
    for number in numbers:
        code, said = restore(service, number)
        assert code == 0, said
        start_as_restored(service, number)
    if service.etcd:
        service.settled()
    assert min(new_tokens(service)) > highest
    for number in numbers:
        assert (service.ask(number, "key"), service.ask(number, "namespace")) == tenants
        assert not service.grants(number, key="leaked")
    until("the team locks", lambda: service.grants(key="team"))
    assert service.ask(1, "value", "deploy")["value"] == "release 17"
    with connect(service) as client:
        assert len(client.list_locks("kept ")) == kept
        assert service.command(1, "run", "kept 0", "--try", "--", "true")[0] == 124
        client.release_kept(handles[0])
        client.lock("kept 0", wait=60)


def case_a_single_node(service: Service) -> None:
    drill(service, [1], 5)
    highest = max(new_tokens(service))
    destroy(service)
    assert restore(service)[0] == 0
    start_as_restored(service, 1)
    assert min(new_tokens(service)) > highest, "also if the same file is restored again"


def case_a_cluster(service: Service) -> None:
    service.start_etcd()
    drill(service, [1, 2, 3], 300)
    service.stop(3)
    assert back_up(service)["without_configuration"] == [3]
    before = (service.folder / BACKUP[-1]).read_bytes()
    for words, cause in ((["--copy"], "add --address 127.0.0.1=NEW"),
                         (["--address=127.0.0.1=127.0.0.2"], "address of another node"),
                         (["--copy", *(f"--address=127.0.0.{n}=127.0.1.{n}" for n in (1, 2))], "a node has run")):
        code, said = restore(service, words=[*RESTORE[1:], *words])
        assert code == 2 and cause in said, said
    service.etcd.stop()
    assert "no backup was made" in service.command(1, "backup", service.folder / BACKUP[-1])[1]
    assert (service.folder / BACKUP[-1]).read_bytes() == before
    service.kill(1)
    service.kill(2)
    shutil.rmtree(service.folder / "n3")  # two state directories survive
    service.start_etcd(data="empty")
    for number in 3, 2, 1:
        assert restore(service, number, RESTORE[1:3])[0] == 0
        start_as_restored(service, number)
    service.settled()
    with connect(service) as client:
        until("the kept locks are back", lambda: len(client.list_locks("kept ")) == 299)


def case_a_restore_loses_nothing(service: Service) -> None:
    keys = key_entry() + key_entry(2, NEXT_KEY) + "#" * 70_000
    service.write("keys", keys)
    service.start(1, **QUICK)
    back_up(service)
    assert service.command(1, "backup", service.folder / "missing/file")[0] == 5
    service.ask(1, "key", "revoke", 2)
    service.ask(1, "lock", "later", "--detach", "--term", "1h")
    assert "another driftlockd uses" in restore(service)[1]
    service.stop()
    service.write("keys", key_entry(3))
    whole = (service.folder / BACKUP[-1]).read_bytes()
    for content, cause in ((b"", "not a file of"), (whole[:-1], "cut short"), (whole.replace(b"\n", b"\r\n"), "text"),
                           (whole.replace(b"backup 3", b"backup 4"), "later release")):
        (service.folder / "bad").write_bytes(content)
        code, said = restore(service, words=["--restore", "bad"])
        assert code == 2 and cause in said, said
    assert "no such node" in restore(service, 2)[1]
    assert "8: name=filed" in restore(service, words=[*RESTORE[1:3], "--set", "namespaces.rules="])[1]
    assert restore(service, words=RESTORE[1:3])[0] == 0
    assert [(service.folder / name).read_text() for name in ("keys", "keys.~1~")] == [keys, key_entry(3)]
    service.start()
    assert [key["revoked"] for key in service.ask(1, "key")["keys"]] == [False, True]
    until("the later lock is kept", lambda: service.ask(1, "holders", "later")["locks"])


def case_another_address(service: Service) -> None:
    service.start(1, **QUICK)
    back_up(service)
    destroy(service)
    for move, cause in (("127.0.0.1", "OLD=NEW"), ("127.0.0.1=::1", "two IPv4"), ("127.0.0.10=127.0.0.2", "no node")):
        code, said = restore(service, words=[*RESTORE[1:], "--address", move])
        assert code == 2 and cause in said and not service.site(1).config.exists(), said
    assert restore(service, words=[*RESTORE[1:], "--address", "127.0.0.1=127.0.0.5"])[0] == 0
    start_as_restored(service, 1)
    assert "address=127.0.0.5:4780 metrics=http://127.0.0.5:9478" in service.nodes[1].output


def case_a_file_of_format_2(service: Service) -> None:
    case_a_file_of_format_1(service, "backup_2.hex")


def case_a_file_of_format_1(service: Service, name: str = "backup_1.hex") -> None:
    saved = bytes.fromhex((pathlib.Path(__file__).parent / name).read_text())
    (service.folder / BACKUP[-1]).write_bytes(saved)
    service.start_etcd()
    service.configure(1)
    code, said = restore(service, words=RESTORE[1:3])
    assert code == 0 and "1 kept locks" in said, said
    service.start()
    assert [(key["name"], key["revoked"]) for key in service.ask(1, "key")["keys"]][1:] == [("leaked", True)]


if __name__ == "__main__":
    run_cases(globals())
