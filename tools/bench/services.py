"""Starts driftlock and its peers side by side, for turns.py and deaths.py. All keep their data in memory."""

import importlib
import os
import pathlib
import shutil
import sys
from typing import Any

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(TOP / each) for each in ("tests/integration/support", "tests/clients", "tools/eval/scenarios")]
support = importlib.import_module("service")
PORTS = {"postgresql": 5432, "redis": 6379, "memcached": 11211, "etcd": 2379}
Command = list[Any]


def build() -> pathlib.Path:
    return pathlib.Path(sys.argv[1]).resolve().parents[2]


def turns(service: str) -> Command:
    """The start of a command of bench_turns."""
    return [build() / "tools/bench/bench_turns", service, str(PORTS.get(service, 0))]


def encrypt_sessions(service: Any) -> None:
    service.write("keys", support.key_entry(encrypt=True))
    os.environ.update(DRIFTLOCK_SERVER="127.0.0.1:4780", DRIFTLOCK_KEY_FILE=str(service.folder / "keys"))


def start_peers(service: Any) -> None:
    service.start_etcd()
    service.spawn(["memcached", "--user=nobody", "--listen=127.0.0.1", "--threads=1"])
    service.spawn(["redis-server", "--bind", "127.0.0.1", "--save", "", "--dir", service.folder]).wait_for("Ready")
    programs, data = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin")), service.folder / "postgresql"
    service.folder.chmod(0o711)
    data.mkdir()
    shutil.chown(data, "postgres")
    user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
    support.run([*user, programs / "initdb", "-D", data, "-A", "trust", "--no-sync"])
    server = service.spawn([*user, programs / "postgres", "-D", data, "-k", data, "-h", "127.0.0.1"])
    service.callback(server.stop)
    server.wait_for("ready to accept")


def start_three_etcds(service: Any) -> None:
    urls = {number: f"http://127.0.0.{number}" for number in (1, 2, 3)}
    cluster = ",".join(f"e{number}={url}:2380" for number, url in urls.items())
    members = [service.own(support.etcd(
        service.folder / f"e{number}", f"{url}:2379", f"--name=e{number}", f"--initial-cluster={cluster}",
        f"--listen-peer-urls={url}:2380", f"--initial-advertise-peer-urls={url}:2380")) for number, url in urls.items()]
    service.etcd = members[0]
    service.etcd.wait_for("ready to serve client requests")
