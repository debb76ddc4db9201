"""Takes one lock in each of Redis, etcd and PostgreSQL, for outages.py. usage: outage_peers.py ADDRESS NUMBER

For each service it prints `SERVICE asks`, `SERVICE granted TIME`, and after a line of input `SERVICE kept` or
`SERVICE lost`. A holder keeps trying through an outage, so it loses only what the service has given up."""

import base64
import contextlib
import importlib
import json
import os
import socket
import sys
import threading
import time
import urllib.request
from collections.abc import Callable
from typing import Any

SERVER, NUMBER = sys.argv[1:]
RENEW = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('pexpire', KEYS[1], 100) end return 0"
Renew = Callable[[], bool]
is_asked = threading.Event()


def say(*words: object) -> None:
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def redis() -> Renew:
    connection = socket.create_connection((SERVER, 6379))

    def ask(line: str) -> bytes:
        connection.sendall(line.encode() + b"\r\n")
        return connection.recv(100)
    say("Redis asks")
    while ask(f"SET {NUMBER} {os.getpid()} NX PX 100") != b"+OK\r\n":
        time.sleep(0.002)
    return lambda: ask(f'EVAL "{RENEW}" 1 {NUMBER} {os.getpid()}') == b":1\r\n"


def etcd() -> Renew:
    def ask(path: str, timeout_s: float | None = 0.5, **fields: object) -> Any:
        while True:
            with contextlib.suppress(OSError):
                opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
                body = json.dumps(fields).encode()
                answer = json.load(opener.open(f"http://{SERVER}:2379/v3/{path}", body, timeout_s))
                if "error" not in answer:
                    return answer
            time.sleep(0.05)

    def renew() -> bool:
        return int(ask("lease/keepalive", ID=lease)["result"].get("TTL", 0)) > 0
    lease = ask("lease/grant", TTL=1)["ID"]  # etcd raises it to its shortest
    name = base64.b64encode(NUMBER.encode()).decode()
    wait = threading.Thread(target=lambda: ask("lock/lock", None, name=name, lease=lease), daemon=True)
    wait.start()
    say("etcd asks")
    while wait.is_alive():
        renew()
        wait.join(0.66)
    return renew


def postgresql() -> Renew:
    psycopg2 = importlib.import_module("psycopg2")
    cursor = psycopg2.connect(host=SERVER, user="postgres").cursor()

    def ask(query: str) -> bool:
        with contextlib.suppress(psycopg2.Error):
            cursor.execute(query)
            return True
        return False
    say("PostgreSQL asks")
    assert ask(f"SELECT pg_advisory_lock({NUMBER})")
    return lambda: ask("SELECT 1")


def hold(service: str, take: Callable[[], Renew], renewal_s: float | None) -> None:
    renew = take()
    say(service, "granted", time.time())
    while not is_asked.wait(renewal_s) and renew():
        pass
    say(service, "kept" if renew() else "lost")


for each in ("Redis", redis, 0.033), ("etcd", etcd, 0.66), ("PostgreSQL", postgresql, None):
    threading.Thread(target=hold, args=each, daemon=True).start()
for _ in sys.stdin:
    is_asked.set()
