"""Gives api_test.cpp a node. usage: PROGRAM=TEST_API api_test.py DRIFTLOCKD DRIFTLOCK"""
import os
import re
import urllib.request

from harness import until
from service import Service, run_cases
from toolchains import call


def early_grants_used() -> int:
    with urllib.request.urlopen("http://127.0.0.1:9478/metrics", timeout=30) as answer:
        return int(re.search(r'driftlock_advances_total{.*"used".*} (\d+)', answer.read().decode())[1])


def case_api(service: Service) -> None:
    service.start(predict__mode="act", predict__contention=True, predict__advance_namespaces="0=0.5")
    os.environ.update(DRIFTLOCK_SERVER="127.0.0.1:4780", DRIFTLOCK_KEY_FILE=str(service.folder / "client"))
    print(call(os.environ["PROGRAM"], "--gtest_filter=-*EarlyGrants"))
    assert early_grants_used() == 0
    steady = service.spawn([os.environ["PROGRAM"], "--gtest_filter=*EarlyGrants"])
    until("an early grant is used", early_grants_used)
    with service.client().lock("enough", wait=None):
        steady.wait_for(r"PASSED +\] 1 test")


if __name__ == "__main__":
    run_cases(globals())
