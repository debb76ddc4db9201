"""A seed draws an operator's procedures, and real daemons undergo them while clients hold, keep and wait.

After each procedure: no lock had two holders, all tokens rose, kept locks are kept, and revoked keys are refused.

A seed has an external etcd or a single node; `installed_SEED` has machines with the package and their own etcd.

usage: [FIRST=1] [INSTALLED=0] [SEEDS=3] [STEPS=6] procedures_test.py DRIFTLOCKD DRIFTLOCK [CASE|SEED...]
"""

import functools
import itertools
import os
import random
import time

from installed_steps import InstalledOperator
from lockers import Lockers
from operator_steps import Operator
from service import run_cases

FIRST, SEEDS, INSTALLED, STEPS = (int(os.environ.get(name, usual)) for name, usual in (
    ("FIRST", 1), ("SEEDS", 3), ("INSTALLED", 0), ("STEPS", 6)))


def play(service, operator, procedures, **where):
    with Lockers(service, **where) as lockers:
        lockers.check()
        for procedure in procedures:
            print(procedure.__name__, end="", flush=True)
            began = time.monotonic()
            lockers.losses.clear()
            procedure()
            lockers.check()
            operator.check()
            assert not (hasattr(procedure, "keeps_held_locks") and lockers.losses), f"holders lost {lockers.losses}"
            print(f" ({time.monotonic() - began:.0f} s)", end=" ", flush=True)
        print(f"{sum(lockers.grants.values())} grants")


def case_cluster_rolls_back_twice(service):
    """Neither etcd nor any disk knows of the leases that were granted after the first rollback."""
    operator = Operator(service, random.Random(1), is_cluster=True)
    play(service, operator, [operator.take_snapshot, operator.roll_back, operator.roll_back])


def case_kept_locks_follow_every_change_of_store(service):
    operator = Operator(service, random.Random(1), is_cluster=False)
    moves = operator.go_to_three, operator.move_to_other_etcd, operator.restart_all, operator.go_back_to_one
    play(service, operator, [step for move in moves for step in (operator.keep_lock, operator.keep_lock, move)])


def case_the_node_with_the_kept_locks_comes_last(service):
    operator = Operator(service, random.Random(1), is_cluster=True)
    play(service, operator, [operator.keep_lock, operator.replace_etcd_while_all_are_stopped])


def case_the_last_node_stops_before_it_has_loaded_the_kept_locks(service):
    operator = Operator(service, random.Random(1), is_cluster=True)
    play(service, operator, [operator.keep_locks_at_all_nodes, operator.move_to_other_etcd_in_haste])


def case_nodes_stop_before_they_have_written_the_kept_locks_back(service):
    operator = Operator(service, random.Random(1), is_cluster=True)
    play(service, operator, [operator.keep_locks_at_all_nodes, operator.replace_etcd_and_restart_all])


def case_a_peer_that_serves_elsewhere_is_not_removed(service):
    operator = Operator(service, random.Random(1), is_cluster=True)
    play(service, operator, [operator.keep_lock, operator.remove_peers_at_another_etcd])


def case_clients_follow_a_cluster_that_was_rebuilt_as_one_node(service):
    operator = Operator(service, random.Random(1), is_cluster=True)
    play(service, operator, [operator.rebuild, operator.go_back_to_one, operator.rebuild, operator.go_to_three])


def case_a_node_is_pointed_at_a_copy(service):
    operator = Operator(service, random.Random(1), is_cluster=True)
    play(service, operator, [operator.keep_lock, operator.point_node_at_copy])


def case_holders_stay_through_changes_of_etcd(service):
    operator = InstalledOperator(service, random.Random(1))
    play(service, operator, [operator.keep_lock, operator.use_external_etcd_and_return],
         servers=operator.SERVERS, key="made/client/client.key")


def play_installed(seed, service):
    operator = InstalledOperator(service, random.Random(seed))
    first = [operator.keep_lock, operator.revoke_key, operator.back_up]
    play(service, operator, itertools.chain(first, (operator.choose() for _ in range(STEPS))),
         servers=operator.SERVERS, key="made/client/client.key")


def play_seed(seed, service):
    choices = random.Random(seed)
    operator = Operator(service, choices, is_cluster=choices.random() < 0.7)
    first = [operator.keep_lock, operator.revoke_key, choices.choice((operator.back_up, operator.take_snapshot))]
    play(service, operator, itertools.chain(first, (operator.choose() for _ in range(STEPS))))


if __name__ == "__main__":
    run_cases(globals() | {f"case_{seed}": functools.partial(play_seed, seed) for seed in range(FIRST, FIRST + SEEDS)}
              | {f"case_installed_{seed}": functools.partial(play_installed, seed)
                 for seed in range(FIRST, FIRST + INSTALLED)})
