"""A job under `run --cut-off` is frozen inside a transaction of a real PostgreSQL. Its late commit does not arrive, and
its row lock does not block the successor.

usage: cut_off_database_test.py DRIFTLOCKD DRIFTLOCK
"""
import concurrent.futures
import os
import signal
import sys
import time

import psycopg2

from cut_off_test import frozen, need_cut_off
from harness import until
from netns import run
from service import run_cases

DSN = "host=127.0.0.1 user=postgres"
JOB = """
import os, signal, sys, psycopg2
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
database = psycopg2.connect(sys.argv[1])
database.cursor().execute("update account set story = story || ' late'")
print("keeper", os.getppid(), "job", os.getpid(), flush=True)
signal.sigwait([signal.SIGUSR1])
database.commit()
"""


def start_database(service):
    service.start_postgresql()
    database = psycopg2.connect(DSN, options="-c lock_timeout=30s")
    database.autocommit = True
    return database.cursor()


def has_queued_data():
    return any(line.split()[2] != "0" for line in run(["ss", "-Htn", "dport", "5432"]).splitlines())


def case_frozen_in_a_transaction(service):
    need_cut_off(service)
    database, client = start_database(service), service.client()
    database.execute("create table account as select '' as story")
    for commits in False, True:
        front = service.spawn(service.command_line(1, "run", "job", "--cut-off", "--", sys.executable, "-c", JOB, DSN))
        keeper, job = map(int, front.wait_for(r"keeper (\d+) job (\d+)").groups())
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            with frozen("database", front.pid, keeper):
                lock = client.lock("job", wait=60)
                update = pool.submit(database.execute, "update account set story = story || ' next' returning story")
                if commits:  # the job wakes before `run`
                    os.kill(job, signal.SIGUSR1)
                    until("its commit is held back", has_queued_data)
                assert not update.done()
                thawed = time.monotonic()
            update.result()
        print(f"late commit tried: {commits}; the successor's update ended {time.monotonic() - thawed:.3f} s "
              "after the thaw, which ends the old job")
        assert "late" not in database.fetchone()[0] and front.wait() == 123
        lock.release()


if __name__ == "__main__":
    run_cases(globals())
