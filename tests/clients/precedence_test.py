"""One table of settings in code, environment and file. Every client and the command must lock in the same place.

usage: WORK=DIR [CLIENTS=a,b] precedence_test.py DRIFTLOCKD DRIFTLOCK
"""
import concurrent.futures
import os

from harness import key_entry, until
from service import NEXT_KEY, run_cases
from workers import CLIENTS, Journal, Worker, on_host

ONE, TWO = "127.0.0.1:4780", "127.0.0.2:4780"  # two services; the first is at the default address
# The key files: /etc/driftlock/client.key has client 1, `second` has client 2, and `both` has both.
# The code, the environment, the file; and the service, the namespace and the client, or a part of the error.
TABLE = (
    ({}, {}, {}, (ONE, 0, 1)),
    ({}, {}, {"server": TWO, "namespace": 7, "key_file": "second"}, (TWO, 7, 2)),
    ({}, {"server": TWO, "namespace": 8, "key_file": "both", "client_id": 1},
     {"server": ONE, "namespace": 7, "key_file": "second", "client_id": 2}, (TWO, 8, 1)),
    ({"server": ONE, "namespace": 9, "key_file": "both", "client_id": 2},
     {"server": TWO, "namespace": 8, "key_file": "missing", "client_id": 1}, {"namespace": 7}, (ONE, 9, 2)),
    ({"namespace": 0}, {"namespace": 8}, {"namespace": 7}, (ONE, 0, 1)),
    ({}, {"namespace": 0}, {"namespace": 7}, (ONE, 0, 1)),
    ({}, {"server": TWO}, {"namespace": 7}, (TWO, 7, 1)),
    ({}, {"server": "", "namespace": "", "key_file": ""}, {"server": TWO, "namespace": 7}, (TWO, 7, 1)),
    ({"server": TWO, "key_file": "both"}, {"namespace": 8, "client_id": 2}, {}, (TWO, 8, 2)),
    ({"server": TWO}, {}, {"server": ONE, "namespace": 7, "key_file": "both", "client_id": 2}, (TWO, 0, 2)),
    ({"key_file": "second"}, {}, {"server": TWO, "namespace": 7, "client_id": 1}, (TWO, 7, 2)),
    ({"server": TWO}, {}, {"server": f"{ONE},{TWO}", "namespace": 7}, "sets namespace 7"),
    ({"server": "localhost:4780"}, {}, {"namespace": 7}, "sets namespace 7"),
    ({}, {"namespace": "010", "client_id": " 01 "}, {}, (ONE, 10, 1)),
    ({"server": TWO}, {"namespace": 7}, {"server": TWO, "namespace": 7}, (TWO, 7, 1)),
    ({"server": TWO, "key_file": "second"}, {"namespace": "seven"}, {}, "seven"),
    ({"key_file": "both"}, {}, {}, "both"),
)


def check(service, journal, client, number):
    code, environment, file, expected = TABLE[number]
    etc = service.folder / f"row-{client}-{number}"
    (etc / "driftlock").mkdir(parents=True)
    (etc / "driftlock/client.key").write_text(key_entry())
    code, environment, file = ({name: str(service.folder / value) if name == "key_file" and value else value
                                for name, value in each.items()} for each in (code, environment, file))
    if file:
        (etc / "driftlock/client.toml").write_text("".join(f"{name} = {value!r}\n" for name, value in file.items()))
    worker = Worker(service, journal, client, on_host(etc, **{
        f"{prefix}_{name.upper()}": value for prefix, each in (("CODE", code), ("DRIFTLOCK", environment))
        for name, value in each.items()}))
    worker.log.write_text("")
    lock = etc.name
    worker.say("open", lock, code.get("server", "-"), 0, 60_000, 0)
    if until("it connects", lambda: journal.count(lock, "opened") or -journal.count(lock, "refused")) > 0:
        worker.say("hold", lock, lock, 0, 0, 0, 0)
        until("it locks", lambda: journal.count(lock, "begin") or journal.count(lock, "over"))
    if isinstance(expected, str):
        assert not journal.count(lock, "begin") and expected in worker.log.read_text(), worker.log.read_text()
    else:
        server, namespace, client_id = expected
        with service.client(server, namespace=namespace, patience=60) as observer:
            holders = observer.query(lock).claimants
        assert [each.client_id for each in holders] == [client_id], (holders, worker.log.read_text())
    worker.kill()


def case_table(service):
    for name in "keys", "both":
        service.write(name, key_entry() + key_entry(2, NEXT_KEY))
    service.write("second", key_entry(2, NEXT_KEY))
    service.start(1)
    service.start(2)
    journal = Journal(service)

    def failures_of(client):
        for number, row in enumerate(TABLE):
            try:
                check(service, journal, client, number)
            except AssertionError as error:
                yield f"{client}, {row}: {error}"

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        found = pool.map(lambda client: list(failures_of(client)), os.getenv("CLIENTS", ",".join(CLIENTS)).split(","))
    failures = sum(found, [])
    assert not failures, "\n".join(failures)


if __name__ == "__main__":
    run_cases(globals())
