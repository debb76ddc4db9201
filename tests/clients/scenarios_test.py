"""Work under a lock follows one rule in every client: one table of scenarios by client. See stage.py.

usage: WORK=DIR [CLIENTS=a,b] scenarios_test.py DRIFTLOCKD DRIFTLOCK
"""
import os
import time

from harness import until
from service import run_cases
from stage import LONG, RESTART_TERM, play_rounds
from workers import OTHER_SYSTEMS


def cut_off_leader_stops_in_time(cell):
    cell.open()
    cell.lead(step=100)
    cell.path.is_cut = True
    cell.succeed()
    cell.path.is_cut = False
    cell.expect("begin", 2)


def cut_off_leader_gets_its_grace(cell):
    cell.open(term=12_000)
    cell.lead(step=1500, grace=4000)
    cell.path.is_cut = True
    cell.succeed()


def short_term_keeps_the_grace(cell):
    cell.open(term=1500)
    cell.lead(step=2000, grace=5000)
    cell.path.is_cut = True
    cell.succeed()


def grace_beyond_any_term(cell):
    """The command kills its job in time anyway, so it only warns."""
    cell.open()
    cell.worker.say("lead", cell.who, cell.lock, 0, 3 * LONG, 0, 0)
    is_command = cell.worker.client == "command"
    cell.expect("begin" if is_command else "over")
    assert is_command or not cell.journal.count(cell.who, "begin")


def leader_outlasts_an_outage(cell):
    """A plain lock outlasts 12 s. With the usual renewal after 6 s, this leader would be told 7 s into the cut."""
    cell.open(term=18_000)
    cell.lead(step=0, grace=6000)
    latest = time.monotonic() + 9
    until("a usual renewal is near", lambda: time.monotonic() > min(cell.path.asked_at + 5, latest))
    cell.path.is_cut = True
    time.sleep(8)
    cell.path.is_cut = False
    assert not cell.journal.count(cell.who, "told"), "it was told to stop"


def leader_ignores_late_errors(cell):
    cell.open(term=RESTART_TERM)
    cell.lead(step=0)
    cell.outlast_restart()


def leader_has_no_free_descriptor(cell):
    cell.use_own_process()
    cell.open(term=RESTART_TERM)
    cell.lead(step=0)
    if cell.worker.client != "go-wine":  # Wine needs descriptors for each new thread
        cell.worker.fill_descriptors()
    cell.outlast_restart()


def leader_has_a_busy_runtime(cell):
    """The programs share one processor. The Go program fills another one by itself."""
    processor = (min if cell.worker.client == "go" else max)(os.sched_getaffinity(0))
    cell.use_own_process("taskset", "--cpu-list", str(processor))
    cell.open(term=4000)
    cell.lead(step=0)
    token = cell.rival.query(cell.lock).token
    cell.meeting.wait(120)
    cell.worker.say("busy", cell.who, "-", 9000)
    cell.expect("idle")
    assert cell.rival.query(cell.lock).token == token, "it has lost its lock"
    assert not cell.journal.count(cell.who, "told"), "it was told to stop"


def run_two_copies(cell, term, stored_s):
    """The first copy leads, and vanishes without a word. The second does the same. Returns the first one's token."""
    preloaded = f"{os.environ['WORK']}/libwithout_io_uring.so" if cell.worker.client == "node" else ""
    cell.use_own_process("setsid", "env", f"LD_PRELOAD={preloaded}")
    cell.open(term=term)
    cell.worker.say("wait", cell.who, f"{cell.lock}.before", LONG, 0)
    cell.expect("granted")
    until("it has released", lambda: not cell.rival.query(f"{cell.lock}.before").holders)
    cell.worker.take_snapshot()
    time.sleep(stored_s)
    cell.worker.start_copy()
    cell.lead(step=0)
    token = cell.rival.query(cell.lock).token
    cell.worker.kill()
    cell.worker.start_copy()
    cell.worker.say("lead", cell.who, cell.lock, 0, 0, 0, 0)
    return token


def copies_of_a_live_session(cell):
    token = run_two_copies(cell, term=LONG, stored_s=0)
    until("the second copy waits", lambda: cell.rival.query(cell.lock).waiters)
    assert cell.rival.query(cell.lock).token == token, "the first copy has lost its lock"
    assert cell.journal.count(cell.who, "begin") == 1, "both copies lead"


def copies_of_an_ended_session(cell):
    token = run_two_copies(cell, term=4000, stored_s=6)
    cell.expect("begin", 2)
    assert cell.rival.query(cell.lock).token > token, "both copies have one hold"


def suspend_leader(cell):
    """Returns its token. The command freezes its job; in a library the leader is told to stop."""
    cell.open(term=3000, resume_within=LONG)
    cell.lead(step=0)
    token = cell.rival.query(cell.lock).token
    cell.path.is_cut = True
    until("it is suspended", lambda: not cell.rival.query(cell.lock).lease_end_ns)
    if cell.worker.client == "command":
        cell.journal.add(cell.who, "end")
    cell.expect("end")
    return token


def suspended_leader_resumes(cell):
    token = suspend_leader(cell)
    cell.path.is_cut = False
    until("it is resumed", lambda: cell.rival.query(cell.lock).lease_end_ns)
    if cell.worker.client != "command":
        cell.expect("begin", 2)
    assert cell.rival.query(cell.lock).token == token


def suspended_leader_is_replaced(cell):
    token = suspend_leader(cell)
    cell.succeed()
    cell.path.is_cut = False
    cell.expect("begin", 2)
    assert cell.rival.query(cell.lock).token > token


def close_ends_a_suspension(cell):
    suspend_leader(cell)
    cell.close()
    cell.expect("over")
    cell.expect("closed")
    cell.succeed()


def close_gives_the_whole_grace(cell):
    """The step is longer than the usual term and than the client's timeout."""
    cell.open(timeout=0)
    cell.lead(step=6000, grace=LONG)
    cell.close()
    cell.succeed()
    cell.expect("closed")
    cell.expect("over")


def leader_closes_its_client(cell):
    cell.open(term=LONG)
    cell.lead(step=1000, grace=LONG, closes=1)
    cell.succeed()
    cell.expect("over")


def close_has_a_limit(cell):
    """The call returns, but the leader keeps its lock while it works. The command kills its job."""
    cell.open(term=LONG, timeout=0)
    cell.lead(step=LONG)
    cell.close()
    cell.expect("closed")
    cell.expect("told")
    if cell.worker.client == "command":
        cell.rival.lock(cell.lock, wait=60).release()
    else:
        time.sleep(1)
        assert cell.rival.query(cell.lock).holders == 1, "the lock is free while the leader works"


def grace_follows_the_longest_hold(cell):
    cell.open(term=LONG)
    cell.lead(step=1000, grace=LONG, hold_max=3000)
    cell.succeed()


def revoked_leader_competes_again(cell):
    cell.open()
    cell.lead(step=100, grace=LONG)
    cell.service.ask(1, "force-release", "--now", cell.lock)
    cell.expect("begin", 2)
    if cell.worker.client != "command":  # which kills a job that has no lock
        cell.journal.check(cell.lock)


def slow_leader_is_taken_back(cell):
    """Its step outlasts the time that it is given, but ends within a term after its loss."""
    cell.open(term=4000)
    cell.lead(step=6500)
    cell.service.ask(1, "take-back", cell.lock)
    is_killed = cell.worker.client == "command"
    assert is_killed or cell.journal.count(cell.who, "end"), "the lock is free while the leader works"


def agent_replaces_a_killed_leader(cell):
    # In the test's session, the agent would take another cell's orphan for this program's.
    cell.use_own_process("setsid", "env", f"DRIFTLOCK_AGENT={cell.service.folder}/agent/socket")
    cell.open(term=0 if cell.worker.client in OTHER_SYSTEMS else LONG)
    cell.lead(step=0, grace=0 if cell.worker.client in OTHER_SYSTEMS else LONG)
    cell.journal.add(cell.who, "killed")
    cell.worker.kill()
    cell.succeed()


def wait_ends_by_its_limit(cell):
    cell.open(term=LONG, timeout=LONG)
    cell.path.is_cut = True
    cell.worker.say("wait", cell.who, cell.lock, 100, 0)
    cell.expect("over")


def close_ends_a_wait_in_an_outage(cell):
    cell.open(term=2000, timeout=LONG)
    with cell.rival.lock(cell.lock, wait=60):
        cell.worker.say("wait", cell.who, cell.lock, LONG, 0)
        until("it waits", lambda: cell.rival.query(cell.lock).waiters)
        cell.path.is_cut = True
        until("its session ends", lambda: not cell.rival.query(cell.lock).waiters)
        cell.close()
        cell.expect("over")
        cell.expect("closed")


def wait_covers_a_full_table(cell):
    """The rival has filled the table of kept locks for longer than the client's timeout."""
    cell.open(term=LONG, timeout=0)
    cell.worker.say("wait", cell.who, cell.lock, LONG, 100)
    cell.expect("granted")


def wait_covers_a_silent_node(cell, term=LONG):
    """The node falls silent for longer than the client's timeout, while the full table delays the least hold."""
    cell.open(term=term, timeout=2000)
    cell.worker.say("wait", cell.who, cell.lock, LONG, 100)
    until("it has the lock", lambda: cell.rival.query(cell.lock).holders or cell.journal.count(cell.who, "granted"))
    cell.path.is_cut = True
    time.sleep(3)
    cell.path.is_cut = False
    cell.expect("granted")


def wait_covers_a_lost_lease(cell):
    wait_covers_a_silent_node(cell, term=2000)


def namespace_in_code_wins(cell):
    cell.use_own_process("env", "DRIFTLOCK_NAMESPACE=7")
    cell.open(term=LONG)
    cell.lead(step=0)
    assert cell.rival.query(cell.lock).holders == 1, "it locks in another namespace"


# The scenarios of one round run at once. Those that start processes do not run beside those that race with a lease.
ROUNDS = ((agent_replaces_a_killed_leader, namespace_in_code_wins),
          (revoked_leader_competes_again, wait_ends_by_its_limit, leader_closes_its_client,
           close_ends_a_wait_in_an_outage, grace_beyond_any_term),
          (wait_covers_a_full_table, wait_covers_a_silent_node, wait_covers_a_lost_lease),
          (cut_off_leader_stops_in_time, cut_off_leader_gets_its_grace, leader_outlasts_an_outage,
           short_term_keeps_the_grace, close_gives_the_whole_grace, close_has_a_limit, grace_follows_the_longest_hold))


def case_table(service):
    def fill_table(scenarios, rival):
        if wait_covers_a_full_table in scenarios:
            rival.lock("filler", hold_min=7).release()
    play_rounds(service, ROUNDS, before=fill_table, limits__kept_max=1)


def case_resuming(service):
    play_rounds(service, [(suspended_leader_resumes, suspended_leader_is_replaced, close_ends_a_suspension,
                           slow_leader_is_taken_back)])


def case_restart(service):
    play_rounds(service, [(leader_ignores_late_errors, leader_has_no_free_descriptor)], fault=service.restart)


def case_busy(service):
    play_rounds(service, [(leader_has_a_busy_runtime,)])


def case_copies(service):
    play_rounds(service, [(copies_of_a_live_session, copies_of_an_ended_session)])


if __name__ == "__main__":
    run_cases(globals())
