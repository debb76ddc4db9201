"""One program holds 60,000 locks under the default lease, and keeps them all. HOLD_MANY names hold_many."""

import os

from netns import Talker
from harness import until
from service import Service, run_cases

LOCKS = 60_000


def start_holder(service: Service) -> Talker:
    holder = service.enter_context(
        Talker([os.environ["HOLD_MANY"], "127.0.0.1", service.folder / "client", LOCKS, "default-term"]))
    holder.wait_for("holding", timeout_s=120)
    return holder


def has_all_again(service: Service, holder: Talker) -> None:
    until("all locks are reclaimed",
          lambda: sum(service.ask(number, "status")["locks"] for number in service.nodes) == LOCKS)
    holder.forget()
    holder.say("")
    assert int(holder.wait_for(r"(\d+)\n")[1]) == LOCKS


def case_restart(service: Service) -> None:
    service.start(limits__locks_max=2 * LOCKS)
    holder = start_holder(service)
    service.kill()
    service.start()
    has_all_again(service, holder)


def case_failover(service: Service) -> None:
    service.start_etcd()
    service.three_nodes(limits__locks_max=2 * LOCKS)
    holder = start_holder(service)
    service.kill(2)
    has_all_again(service, holder)


if __name__ == "__main__":
    run_cases(globals())
