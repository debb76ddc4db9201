"""Every client and the command refuse a node that lacks a required feature, and say that the node is too old.

usage: WORK=DIR [CLIENTS=a,b] old_node_test.py DRIFTLOCKD DRIFTLOCK
"""
import concurrent.futures
import os
import unittest

from harness import KEY, until
from service import driftlock, run_cases
from stage import Path
from workers import CLIENTS, Journal, Worker

protocol, wire = driftlock.protocol, driftlock.wire
CLIENT_KEY = bytes.fromhex(KEY)
REQUIRED = ("SEPARATE_HOLDS", "NAMES_CLIENTS", "PACKS_GROUPS", "PARKS_WAITS", "TELLS_HOLDS", "RECLAIMS_MANY",
            "HEARS_AGENTS", "KEEPS_LOCKS", "RESUMES_HOLDS")


class PathWithoutFeature(Path):
    """Removes a feature from the node's answers to opens, and signs them again."""

    def __init__(self, feature: int) -> None:
        self._feature = feature
        super().__init__()

    def answer_for_client(self, data: bytes) -> bytes:
        parsed = wire.parse(data, CLIENT_KEY)  # only the answers to opens are signed with this key
        if not parsed or not parsed[1] or parsed[1][0] != wire.Op.OPEN or parsed[1][1] != wire.Status.OK:
            return data
        reply = protocol.OpenReply.unpack(parsed[1])
        signed = (data[:wire.HEADER.size] + reply._replace(features=reply.features & ~self._feature).pack() +
                  parsed[1][wire.RECORD_BYTES:])
        return signed + wire.mac(CLIENT_KEY, signed)


def gets_lock(journal: Journal, worker: Worker, lock: str, feature: int, timeout_ms: int) -> bool:
    with PathWithoutFeature(feature) as path:
        worker.say("open", lock, path.address, 0, timeout_ms, 0)
        if until("it connects", lambda: journal.count(lock, "opened") or -journal.count(lock, "refused")) < 0:
            return False
        worker.say("wait", lock, lock, timeout_ms, 0)
        until("its wait ends", lambda: journal.count(lock, "granted") or journal.count(lock, "over"))
        return bool(journal.count(lock, "granted"))


def check(service, journal: Journal, client: str) -> None:
    worker = Worker(service, journal, client)
    for name in REQUIRED:
        logged = len(worker.log.read_text())
        assert not gets_lock(journal, worker, f"by-{client}.{name}", getattr(protocol, name), 2000), (client, name)
        assert "too old" in worker.log.read_text()[logged:], (client, name, worker.log.read_text())
    assert gets_lock(journal, worker, f"by-{client}.optional", protocol.ADDS_SLOTS, 60_000), worker.log.read_text()


def case_each_feature(service) -> None:
    service.start()
    journal, clients = Journal(service), os.getenv("CLIENTS", ",".join(CLIENTS)).split(",")
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        list(pool.map(lambda client: check(service, journal, client), clients))


def case_no_priority_is_sent_to_an_old_node(service) -> None:
    service.start()
    with PathWithoutFeature(protocol.RANKS_WAITS) as path:
        for words in ["--priority", "1"], ["--any-of", "0"]:
            line = service.command_line(1, "run", "job", *words, "--", "true")
            line[line.index("--server") + 1] = path.address
            refused = service.spawn(line)
            assert refused.wait() == 125 and "newer node" in refused.output, refused.output
        client = service.client(path.address, pure_python=True)
        with unittest.TestCase().assertRaisesRegex(driftlock.Refused, "too old"):
            client.lock("job", priority=1, wait=60)
        client.lock("job").release()


if __name__ == "__main__":
    run_cases(globals())
