"""The example tools/python/examples/fenced_account.py with a real PostgreSQL: concurrent withdrawals lose no
money, and a holder that slept past its lease cannot write what it had worked out.

usage: fenced_database_test.py DRIFTLOCKD DRIFTLOCK
"""

import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile

PYTHON = pathlib.Path(__file__).resolve().parents[3] / "tools" / "python"
sys.path[:0] = [str(PYTHON), str(PYTHON / "examples")]

from harness import Site, postgresql  # noqa: E402
from netns import skip  # noqa: E402

EXAMPLE = str(PYTHON / "examples" / "fenced_account.py")
START, TELLERS, TURNS, AMOUNT = 1000, 4, 5, 3

# Works out the new balance, says so, and writes it when told.
SLEEPER = """
import sys, psycopg2, driftlock, fenced_account
server, keys, dsn = sys.argv[1:]
def wait(lock):
    print("ready", flush=True)
    sys.stdin.readline()
with driftlock.Client(server, key_file=keys, term=1.0) as client:
    try:
        fenced_account.withdraw(client, psycopg2.connect(dsn), 7, 500, wait)
        print("written")
    except fenced_account.Fenced:
        print("fenced")
    except driftlock.LockLost:
        print("written without the lock")
"""


def example(*arguments):
    return subprocess.Popen([sys.executable, EXAMPLE, *arguments], stdout=subprocess.PIPE, text=True,
                            env={**os.environ, "PYTHONPATH": str(PYTHON)})


def run_example(*arguments):
    process = example(*arguments)
    out, _ = process.communicate(timeout=60)
    assert process.returncode == 0, (arguments, out)
    return out


def check_together(server, keys, dsn):
    for _ in range(TURNS):
        tellers = [example(server, keys, dsn, "withdraw", "7", str(AMOUNT)) for _ in range(TELLERS)]
        for teller in tellers:
            teller.communicate(timeout=60)
            assert teller.returncode == 0
    left = int(run_example(server, keys, dsn, "withdraw", "7", "0"))
    assert left == START - TURNS * TELLERS * AMOUNT, left
    return left


def check_sleeper(server, keys, dsn, left):
    sleeper = subprocess.Popen(
        [sys.executable, "-c", SLEEPER, server, keys, dsn], stdin=subprocess.PIPE,
        stdout=subprocess.PIPE, text=True,
        env={**os.environ, "PYTHONPATH": f"{PYTHON}:{PYTHON / 'examples'}"})
    assert sleeper.stdout.readline() == "ready\n"
    os.kill(sleeper.pid, signal.SIGSTOP)
    assert int(run_example(server, keys, dsn, "withdraw", "7", "1")) == left - 1
    os.kill(sleeper.pid, signal.SIGCONT)
    out, _ = sleeper.communicate("write\n", timeout=60)
    assert out == "fenced\n", out
    assert int(run_example(server, keys, dsn, "withdraw", "7", "0")) == left - 1


def check_frozen_transaction(dsn):
    """Two holders run the statements of the manual. The first never commits, and the second must not wait for it."""
    import psycopg2  # pylint: disable=import-outside-toplevel
    text = re.sub("--.*", "", (PYTHON.parents[1] / "docs/fencing.sql").read_text())
    statements = [each.strip() for each in text.split(";") if each.strip()]
    first, second = (psycopg2.connect(dsn, options="-c search_path=manual -c lock_timeout=60s") for _ in range(2))
    with first, first.cursor() as cursor:
        cursor.execute("CREATE SCHEMA manual")
        for statement in statements:
            if statement.startswith(("CREATE", "INSERT")):
                cursor.execute(statement)
    for database, token in (first, "1099511627781"), (second, "1099511627782"):
        cursor = database.cursor()
        for statement in statements:
            if not statement.startswith(("CREATE", "INSERT")):
                cursor.execute(statement.replace("1099511627781", token))
                assert statement.startswith("SET") or cursor.rowcount == 1, statement
    second.commit()
    try:
        first.commit()
        raise AssertionError("the frozen holder has committed")
    except psycopg2.Error:
        pass


def main():
    if not _has_driver():
        skip("python3-psycopg2 is not installed")
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        server, keys = (bench.environment[name] for name in ("DRIFTLOCK_SERVER", "DRIFTLOCK_KEY_FILE"))
        with postgresql("") as sockets, bench.daemon() as node:
            dsn = f"host={sockets} user=postgres dbname=postgres"
            node.wait_for("ready:")
            run_example(server, keys, dsn, "create", "7", str(START))
            check_sleeper(server, keys, dsn, check_together(server, keys, dsn))
            check_frozen_transaction(dsn)
    print("ok")


def _has_driver():
    try:
        import psycopg2  # noqa: F401  pylint: disable=import-outside-toplevel,unused-import
    except ImportError:
        return False
    return True


if __name__ == "__main__":
    main()
