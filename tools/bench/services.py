"""Starts driftlock and its peers side by side, for turns.py and deaths.py. All keep their data in memory."""

import importlib
import os
import pathlib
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
    service.start_postgresql()
