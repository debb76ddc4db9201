"""A semaphore gets another size at real nodes, and keeps it through a restart, a move and a failover."""

import time

from harness import until
from kept_test import SERVERS, raises, stored_keys
from service import driftlock, run_cases


def case_a_semaphore_is_resized(service):
    service.start()
    client = service.client()

    def take(size, **options):
        return client.lock("pool", mode="semaphore", permits=1, permits_max=size, **options)
    with take(4, resize=True, wait=30), take(2):  # a changed program is the first after an idle time
        pass
    held = [take(2, wait=30), take(2)]
    raises(driftlock.Refused, "2", take, 3)
    held.append(take(3, resize=True))
    assert "size 3" in service.command(1, "holders", "pool")[1]
    raises(driftlock.Busy, "pool", take, 3)
    raises(driftlock.Busy, "pool", take, 1, resize=True)
    time.sleep(0.5)  # the request does not wait for the store
    service.kill()
    service.start()
    until("all are reclaimed", lambda: client.query("pool").holders == 3)
    assert all(lock.still_held() for lock in held)
    raises(driftlock.Busy, "pool", take, 4)


def case_a_cut_outlasts_a_move_and_a_failover(service):
    service.start_etcd()
    service.three_nodes()
    client = service.client(SERVERS, patience=30)

    def take(size, **options):
        return client.lock("pool", mode="semaphore", permits=1, permits_max=size, **options)

    def owner():
        return service.ask(min(service.nodes), "cluster", "where", "pool")["node"]
    held = [take(5, wait=30) for _ in range(4)]
    raises(driftlock.Busy, "pool", take, 2, resize=True)
    until("the size is stored", lambda: stored_keys(service))
    service.ask(first := owner(), "cluster", "drain")
    until("it has moved", lambda: owner() != first)
    held.pop().release()
    raises(driftlock.Busy, "pool", take, 5)
    service.fail_over(owner())
    until("all are reclaimed", lambda: client.query("pool").holders == 3)
    held.pop().release()
    raises(driftlock.Busy, "pool", take, 5)
    held.pop().release()
    take(5, wait=30).release()
    held.pop().release()
    until("etcd has no record", lambda: not stored_keys(service))
    with take(5, wait=30), take(5), take(5):
        pass


def case_a_cut_follows_the_last_node_of_a_cluster(service):
    service.start_etcd()
    service.start()
    client = service.client(term=30, patience=30)
    held = [client.lock("pool", mode="semaphore", permits=1, permits_max=5, wait=30) for _ in range(3)]
    raises(driftlock.Busy, "pool", client.lock, "pool", mode="semaphore", permits=1, permits_max=2, resize=True)
    service.restart(cluster__coordinator="standalone")
    until("all are reclaimed", lambda: client.query("pool").holders == len(held))
    raises(driftlock.WaitTimeout, "pool", client.lock, "pool", mode="semaphore", permits=1, permits_max=5, wait=3)


if __name__ == "__main__":
    run_cases(globals())
