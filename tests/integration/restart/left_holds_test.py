"""A lock with a long lease is known, stays held, and can be released after a planned restart, a drain or a reboot."""

import itertools
import shutil

from harness import until
from service import driftlock, run_cases


def detach(service, name="deploy"):
    return service.ask(1, "lock", name, "--detach", "--as-lease", "--term", "60s")["token"]


def try_lock(service, name):
    return service.command(1, "run", name, "--try", "--", "true")[0]


def holders(service):
    return {(lock["key"], each["token"]) for lock in service.ask(1, "holders")["locks"] for each in lock["holders"]}


def case_planned_restarts(service):
    service.start()
    token = detach(service)
    for lcores in 1, 2, 3, 1:
        service.restart(port__lcores=lcores)
        until("the holder is known", lambda: holders(service) == {("deploy", token)})
        assert try_lock(service, "deploy") == 124
        assert try_lock(service, driftlock.name_beside("other", "deploy")) == 0
    service.ask(1, "unlock", "deploy")
    assert try_lock(service, "deploy") == 0
    service.restart()
    until("it stays free", lambda: try_lock(service, "deploy") == 0, 20)


def case_a_running_holder_keeps_its_lock(service):
    service.start()
    with service.client(term=60).lock("job", wait=30) as lock:
        service.restart()
        until("its slot is open", lambda: try_lock(service, driftlock.name_beside("other", "job")) == 0, 30)
        assert try_lock(service, "job") == 124 and lock.still_held()
    until("it is free", lambda: try_lock(service, "job") == 0, 20)


def case_the_lease_still_ends(service):
    service.start(lease__term_default_ms=1000)
    end_ns = service.ask(1, "lock", "deploy", "--detach", "--as-lease", "--term", "8s")["lease_end_ns"]
    service.restart()
    service.ask(1, "run", "deploy", "--wait", "40s", "--", "true")
    assert service.ask(1, "clock")["latest_ns"] > end_ns


def case_without_a_whole_file_the_slot_stays_closed(service):
    service.start()
    file = service.folder / "n1/holds"
    for number, damage in enumerate((lambda data: b"", lambda data: data[:-9] + b"?" + data[-8:])):
        detach(service, name := f"deploy{number}")
        service.stop()
        file.write_bytes(damage(file.read_bytes()))
        service.start()
        assert not holders(service) and try_lock(service, name) == 124


def case_a_file_of_an_earlier_end_is_not_used(service):
    service.start()
    detach(service)
    service.stop()
    earlier = (service.folder / "n1/holds").read_bytes()
    service.start()
    until("it is released", lambda: service.command(1, "unlock", "deploy")[0] == 0)
    detach(service, later := driftlock.name_beside("later", "deploy"))
    service.stop()
    (service.folder / "n1/holds").write_bytes(earlier)
    service.start()
    assert try_lock(service, later) == 124


def case_reboot_of_the_client(service):
    service.start()
    detach(service)
    shutil.rmtree(service.folder / "driftlock")
    service.ask(1, "unlock", "deploy")
    assert try_lock(service, "deploy") == 0 and service.command(1, "unlock", "deploy")[0] == 2


def case_drain(service):
    service.start_etcd()
    service.three_nodes()
    name = next(each for i in itertools.count() if service.ask(1, "cluster", "where", each := f"k{i}")["node"] == 2)
    detach(service, name)
    service.ask(2, "cluster", "drain")
    until("it has moved", lambda: service.ask(1, "cluster", "where", name)["node"] != 2)
    service.ask(1, "unlock", name)
    assert try_lock(service, name) == 0


if __name__ == "__main__":
    run_cases(globals())
