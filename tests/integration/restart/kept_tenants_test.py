"""One tenant's kept locks leave room for the others, and an operator can take them away."""

import itertools
import json
import math
import subprocess

from harness import until
from kept_test import SERVERS, keep, kept_names, try_lock
from service import driftlock, run_cases


def case_a_full_table_has_room_for_other_namespaces(service):
    service.start(limits__kept_max=32)
    for namespace, count in ((1, 32), (2, 4), (3, 2)):
        client = service.client(namespace=namespace)
        for number in range(count):
            keep(client, str(number))
        assert "limits.kept_max" in service.command(1, "-n", namespace, "lock", "more", "--detach", "--term", "5s")[1]
    service.restart()
    until("all are loaded", lambda: service.ask(1, "status")["locks"] == 38)


def case_a_move_leaves_the_reserve_to_other_namespaces(service):
    service.start_etcd()
    service.three_nodes(limits__kept_max=192)
    service.ask(3, "cluster", "drain")
    until("two nodes have all slots",
          lambda: [each["slots"] for each in service.ask(3, "cluster")["nodes"]].count(512) == 2)
    greedy = service.client(SERVERS)
    for number in range(96):  # a whole share of two nodes, in one slot
        keep(greedy, driftlock.name_beside(str(number), "first"))
    service.ask(3, "cluster", "undrain")
    service.settled()
    other = service.client(SERVERS, namespace=1)
    for number in range(12):
        with other.lock(str(number), wait=30) as lock:
            lock.set_value("stored")


def case_a_total_quota_counts_for_the_cluster(service):
    quota, lcores = 200, 6
    service.start_etcd()
    service.three_nodes(port__lcores=2, cluster__peer_port=4790,
                        namespaces__rules=f"1: total_locks_max={quota}; 2: total_kept_max={quota}")
    for namespace, take in ((1, lambda client, name: client.lock(name)), (2, keep)):
        client, taken = service.client(SERVERS, namespace=namespace), []
        for number in range(3 * quota):
            try:
                taken.append(take(client, str(number)))
            except driftlock.DriftlockError as error:
                assert "quota" in str(error) and number >= quota, (number, error)
        assert len(taken) <= quota + 3 * math.sqrt(quota * (lcores - 1)) + lcores
    keep(service.client(SERVERS), "of another namespace")


def case_values_leave_etcd_room_for_a_failover(service):
    service.start_etcd(f"--quota-backend-bytes={4 << 20}")
    for number in range(26):  # another user of this etcd
        service.etcdctl("put", f"other/{number}", "x" * 100_000)
    service.three_nodes(cluster__etcd_compact=False)
    client = service.client(SERVERS)
    locks = [client.lock(f"plain{number}", wait=60) for number in range(30)]
    try:
        for number in itertools.count():
            keep(client, f"{number:1000}", "v" * 1024)
    except driftlock.DriftlockError as error:
        assert "etcd" in str(error), error
    service.fail_over(3)
    for lock in locks:
        client.lock(driftlock.name_beside("new", lock.key), wait=30).release()
    assert all(lock.still_held() for lock in locks) and "NOSPACE" not in service.etcdctl("alarm", "list")


def case_many_locks_are_released_by_force(service):
    service.start_etcd()
    service.three_nodes()
    service.write("team", subprocess.check_output(service.command_line(1, "key", "add", "team", "--write", "*"),
                                                  text=True))
    own, team = service.client(SERVERS), service.client(SERVERS, key="team")
    doomed = {f"deploy/{number}" for number in range(20)} | {"deploy/" + "long" * 100}
    for name in doomed | {"other"}:
        keep(own, name)
    keep(service.client(SERVERS, key="team", namespace=7), "deploy/1")
    readers = [each.lock("shared", mode="shared", wait=30) for each in (own, team)]

    for words in (["--prefix", ""], ["--prefix", "d", "--client", ""], ["other", "--prefix", "d"], []):
        assert service.command(1, "force-release", "--yes", *words)[0] == 2, words
    code, said = service.command(1, "force-release", "--prefix", "deploy/", "--yes")
    assert code == 1 and "7:deploy/1" in said, said
    code, said = service.command(1, "--json", "-n", 0, "force-release", "--prefix", "deploy/")
    assert code == 1 and {hold["key"] for hold in json.loads(said)["holds"]} == doomed, said
    assert kept_names(own) == doomed | {"other"}

    assert service.ask(1, "-n", 0, "force-release", "--prefix", "deploy/", "--yes")["released"] == len(doomed)
    assert kept_names(own) == {"other"} and try_lock(service, "deploy/1") == 0
    taken = service.ask(2, "force-release", "--client", "team", "--yes")["holds"]
    assert {(hold["namespace"], hold["key"]) for hold in taken} == {(7, "deploy/1"), (0, "shared")}
    assert [each["token"] for each in service.ask(1, "holders", "shared")["locks"][0]["holders"]] == [readers[0].token]


if __name__ == "__main__":
    run_cases(globals())
