"""Holds that resume, beside nodes of a release that has kept locks and no suspensions.

usage: SOURCE=TOP RELEASE=COMMIT FOLDER=DIR resume_upgrade_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""

import os
import time

from service import driftlock, run_cases
from upgrade_test import build_release

OLD_NODE = build_release(*(os.environ[name] for name in ("SOURCE", "RELEASE", "FOLDER")))[0]


def case_client_needs_a_newer_node(service):
    service.site(1).driftlockd = OLD_NODE
    service.start()
    code, said = service.command(1, "run", "job", "--resume-within", "30s", "true")
    assert code == 125 and "newer node" in said, said
    try:
        service.client(resume_within=30).lock("job")
        raise AssertionError("an old node resumes nothing")
    except driftlock.DriftlockError as error:
        assert "newer node" in str(error), error


def case_old_owner_keeps_the_lock_taken(service):
    service.start_etcd()
    service.three_nodes(cluster__encrypt=False)  # the old release cannot read encrypted records
    with service.client(term=1, resume_within=600).lock("job", wait=30) as lock:
        time.sleep(1)  # its record is stored
        current = service.site(1).driftlockd
        for program in OLD_NODE, current:
            for node in 1, 2, 3:
                service.site(node).driftlockd = program
                service.restart(node)
            service.settled()
            assert service.command(1, "run", "job", "--wait", "8s", "true")[0] == 124
        assert lock.await_resume()


if __name__ == "__main__":
    run_cases(globals())
