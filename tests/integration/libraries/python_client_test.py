"""The Python client against a real driftlockd: its hashes against the protocol's vectors; locks are held, contended
for, converted and released, also through a relay that loses packets; a stopped holder knows that it lost, and a
lock outlives its node's restart.

usage: python_client_test.py DRIFTLOCKD DRIFTLOCK PROTOCOL_VECTORS
"""

import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tools" / "python"))

import driftlock  # noqa: E402
from driftlock import highway, names, slots, wire  # noqa: E402
from harness import Site  # noqa: E402
from relay import relay  # noqa: E402

VECTORS = sys.argv[3]
PACKAGE = str(pathlib.Path(driftlock.__file__).resolve().parents[1])
WORKERS, TURNS = 4, 40

# Adds to a number in a file without any care, under a lock.
WORKER = """
import sys, driftlock
server, keys, path, turns = sys.argv[1:]
tokens = []
with driftlock.Client(server, key_file=keys) as client:
    for _ in range(int(turns)):
        with client.lock("counter", wait=None) as lock:
            lock.check()
            with open(path) as file: number = int(file.read())
            with open(path, "w") as file: file.write(str(number + 1))
            tokens.append(lock.token)
assert tokens == sorted(tokens), tokens
print(*tokens)
"""

# Holds a lock until told to look again.
HOLDER = """
import sys, driftlock
server, keys, key = sys.argv[1:]
client = driftlock.Client(server, key_file=keys, term=1.0)
lock = client.lock(key)
print("holding", lock.token, flush=True)
for line in sys.stdin:
    print("held" if lock.still_held() else "lost", flush=True)
    try:
        lock.release()
        print("released", flush=True)
    except driftlock.LockLost:
        print("LockLost", flush=True)
"""


def python(program, *arguments):
    return subprocess.Popen([sys.executable, "-c", program, *arguments], stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE, text=True,
                            env={**os.environ, "PYTHONPATH": PACKAGE})


def check_vectors():
    with open(VECTORS, encoding="utf-8") as file:
        vectors = json.load(file)
    key = bytes.fromhex(vectors["client_key"])
    for vector in vectors["mac"]:
        assert highway.mac(key, bytes.fromhex(vector["message"])).hex() == vector["mac"]
    session = vectors["session_key"]
    assert wire.session_key(key, bytes.fromhex(session["client_nonce"]),
                            bytes.fromhex(session["node_nonce"]),
                            int(session["session_id"])).hex() == session["key"]
    for vector in vectors["slots"]:
        assert slots.slot_of(vector["namespace_id"], bytes.fromhex(vector["key"])) == vector["slot"]
    for vector in vectors["names"]:
        assert names.key_of_name(bytes.fromhex(vector["name"])).hex() == vector["key"]


def refuses(kind, call, *arguments, **fields):
    try:
        call(*arguments, **fields)
    except kind as error:
        return error
    raise AssertionError(f"no {kind.__name__}")


def check_one_node(server, keys, bench):
    with driftlock.Client(server, key_file=keys) as one, \
            driftlock.Client(server, key_file=keys) as two:
        assert one.native == (os.environ["DRIFTLOCK_LIBRARY"] != "none")
        lock = one.lock("a")
        assert lock.still_held() and 0 < lock.remaining() < 3600
        refuses(driftlock.Busy, two.lock, "a")
        refuses(driftlock.WaitTimeout, two.lock, "a", wait=0.2)
        assert two.query("a").holders == 1 and two.query("b").holders == 0
        assert [(each.key, each.mode.name) for each in two.held()] == [(b"a", "EXCLUSIVE")]
        lock.release()
        assert not lock.still_held()
        refuses(driftlock.LockLost, lock.release)
        with two.lock("a") as again:
            assert again.token > lock.token
            assert "a" in bench.call("holders")
        for _ in range(3):
            held = one.lock("steady", hold=0.05)
            time.sleep(0.05)
            residuals = held.release()
        assert residuals.behaviour_ns != 0, residuals
        shared = [client.lock("s", mode=driftlock.Mode.SHARED) for client in (one, two)]
        for each in shared:
            each.release()
        check_conversions(one, two)
        check_groups(one, two)
        many = [one.lock(f"k{i}") for i in range(40)]  # more than the session has slots
        assert all(each.still_held() for each in many)
        for key in ("", "x" * 1025):
            refuses(driftlock.DriftlockError, one.lock, key)


def check_conversions(one, two):
    lock = one.lock("c")
    token = lock.token
    lock.convert(driftlock.Mode.SHARED)
    with two.lock("c", mode=driftlock.Mode.SHARED) as reader:
        refuses(driftlock.Busy, lock.convert, driftlock.Mode.EXCLUSIVE)
        refuses(driftlock.WaitTimeout, lock.convert, driftlock.Mode.EXCLUSIVE, wait=0.2)
        assert lock.still_held() and reader.still_held()
    lock.convert(driftlock.Mode.EXCLUSIVE, wait=1.0)
    assert lock.token > token and one.query("c").holders == 1
    refuses(driftlock.Busy, two.lock, "c")
    lock.release()
    assert one.query("c").holders == 0


def check_groups(one, two):
    keys = [f"group/{i}" for i in range(16)]
    with one.lock_all(keys) as locks:
        assert [lock.key for lock in locks] == keys and len({lock.token for lock in locks}) == 16
        refuses(driftlock.Busy, two.lock_all, ["free", keys[7]])
        assert two.query("free").holders == 0
        refuses(driftlock.WaitTimeout, two.lock_all, ["free", keys[7]], wait=0.2)
    readers = [client.lock_all({"read": driftlock.Mode.SHARED, client_key: driftlock.Mode.EXCLUSIVE})
               for client, client_key in ((one, "first"), (two, "second"))]
    assert readers[0]["first"].still_held()
    for each in readers:
        each.release()
    assert one.query("read").holders == 0
    for wrong in ([], [str(i) for i in range(17)], [""]):
        refuses(driftlock.DriftlockError, one.lock_all, wrong)


def check_bad_keys(server, directory):
    path = os.path.join(directory, "bad.toml")
    for text, part in (('[[client]]\nid = 1\nkey = "12"\n', "64"), ("[[client]]\nid = 1\n", "key"),
                       ("nonsense", "TOML"), ("", "no [[client]]")):
        pathlib.Path(path).write_text(text)
        assert part in str(refuses(driftlock.DriftlockError, driftlock.Client, server, key_file=path))
    refuses(driftlock.NodeSilent, driftlock.Client, server, client_id=1, key=bytes(32), patience=0.5)
    refuses(driftlock.DriftlockError, driftlock.Client, "nowhere", client_id=1, key=bytes(32))


def count_together(server, keys, directory):
    path = os.path.join(directory, "number")
    pathlib.Path(path).write_text("0")
    workers = [python(WORKER, server, keys, path, str(TURNS)) for _ in range(WORKERS)]
    tokens = []
    for worker in workers:
        tokens += worker.communicate(timeout=120)[0].split()
        assert worker.returncode == 0
    assert int(pathlib.Path(path).read_text()) == WORKERS * TURNS
    assert len(set(tokens)) == WORKERS * TURNS, "a token was given twice"


def check_stopped_holder(server, keys):
    holder = python(HOLDER, server, keys, "stopped")
    token = int(holder.stdout.readline().split()[1])
    os.kill(holder.pid, signal.SIGSTOP)
    with driftlock.Client(server, key_file=keys) as other:
        with other.lock("stopped", wait=30.0) as lock:
            assert lock.token > token
            os.kill(holder.pid, signal.SIGCONT)
            out, _ = holder.communicate("look\n", timeout=30)
            assert out.split() == ["lost", "LockLost"], out


def check_restart(server, keys, bench, node):
    """What is held when the node is killed is held on in its next life, if that comes in time."""
    with driftlock.Client(server, key_file=keys, term=20.0) as client, \
            driftlock.Client(server, key_file=keys, term=1.0) as brief:
        lock, twice = client.lock("kept"), client.lock("kept")
        reader = client.lock("lowered")
        reader.convert(driftlock.Mode.SHARED)
        lost = brief.lock("orphan")
        token = lock.token
        assert twice.token == token
        node.send_signal(signal.SIGKILL)
        node.wait()
        while lost.still_held():
            time.sleep(0.02)
        with bench.daemon() as again:
            again.wait_for("ready:")
            while client.query("kept").holders == 0:
                assert lock.still_held()
                time.sleep(0.02)
            assert client.query("kept").token == lock.token == token
            lock.release()
            assert client.query("kept").holders == 1
            assert twice.still_held() and reader.still_held()
            twice.release()
            assert client.query("kept").holders == 0
            with brief.lock("orphan", wait=60.0) as anew:
                assert anew.token > lost.token
            with brief.lock("lowered", mode=driftlock.Mode.SHARED, wait=60.0):
                assert reader.still_held()


def main():
    check_vectors()
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        server, keys = (bench.environment[name] for name in ("DRIFTLOCK_SERVER", "DRIFTLOCK_KEY_FILE"))
        with bench.daemon() as node:
            node.wait_for("ready:")
            check_one_node(server, keys, bench)
            check_bad_keys(server, directory)
            count_together(server, keys, directory)
            with relay(server, (10, 10, 10)) as lossy:
                count_together(lossy.server, keys, directory)
            check_stopped_holder(server, keys)
            check_restart(server, keys, bench, node)
    print("ok")


if __name__ == "__main__":
    main()
