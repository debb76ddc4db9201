"""Work under a lock follows one rule in every client: one table of scenarios by client. See workers.py.

usage: WORK=DIR [CLIENTS=a,b] scenarios_test.py DRIFTLOCKD DRIFTLOCK
"""
import concurrent.futures
import contextlib
import os
import selectors
import socket
import threading
import time

from harness import until
from service import run_cases
from workers import CLIENTS, OTHER_SYSTEMS, Journal, Worker, program

LONG = 600_000  # milliseconds: longer than the test waits for anything
RESTART_TERM = 15_000
ERROR_BYTES = 48  # an error is a header alone


class Path(contextlib.ExitStack):
    """Another address of the node. It drops every datagram while `is_cut`."""

    def __init__(self):
        super().__init__()
        self.is_cut, self._is_open, self.asked_at = False, True, 0
        self.errors = []
        self._selector = self.enter_context(selectors.DefaultSelector())
        self._front, self._backs = self._socket(None), {}
        self.address = f"127.0.0.1:{self._front.getsockname()[1]}"
        self._thread = threading.Thread(target=self._relay)
        self._thread.start()

    def _socket(self, client):
        made = self.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        made.bind(("127.0.0.1", 0))
        self._selector.register(made, selectors.EVENT_READ, client)
        return made

    def _relay(self):
        while self._is_open:
            for key, _ in self._selector.select():
                data, sender = key.fileobj.recvfrom(65536)
                if self.is_cut:
                    continue
                if key.data:
                    if len(data) == ERROR_BYTES:
                        self.errors.append((data, key.data))
                    self._front.sendto(data, key.data)
                    continue
                if sender not in self._backs:
                    self._backs[sender] = self._socket(sender)
                self.asked_at = time.monotonic()
                self._backs[sender].sendto(data, ("127.0.0.1", 4780))

    def repeat_errors(self):
        for error, client in 3 * self.errors:
            self._front.sendto(error, client)

    def __exit__(self, *error):
        self.is_cut, self._is_open = True, False
        self._front.sendto(b"", self._front.getsockname())
        self._thread.join()
        return super().__exit__(*error)


class Cell:
    """One scenario for one client, with a lock and a path of its own."""

    def __init__(self, service, journal, rival, worker, lock, path, meeting):
        self.service, self.journal, self.rival, self.worker, self.path = service, journal, rival, worker, path
        self.lock, self.who, self.meeting = lock, f"{lock}/worker", meeting

    def use_own_process(self, *before):
        self.worker = Worker(self.service, self.journal, self.worker.client, before)

    def open(self, term=0, timeout=60_000, resume_within=0):
        self.worker.say("open", self.who, self.path.address, term, timeout, resume_within)
        self.expect("opened")

    def lead(self, step, grace=0, hold_max=0, closes=0):
        self.worker.say("lead", self.who, self.lock, step, grace, hold_max, closes)
        self.expect("begin")

    def close(self):
        self.worker.say("close", self.who)

    def expect(self, word, count=1):
        self.journal.expect(self.who, word, count)

    def outlast_restart(self):
        """All cells of the round wait for one restart of the node. Its errors then arrive again for a whole term."""
        token = self.rival.query(self.lock).token
        self.meeting.wait(120)
        until("the node sends an error", lambda: self.path.errors)
        for _ in range(RESTART_TERM // 500):
            time.sleep(0.5)
            self.path.repeat_errors()
        assert self.rival.query(self.lock).token == token, "it has lost its lock"
        assert not self.journal.count(self.who, "told"), "it was told to stop"

    def succeed(self):
        """Another client works as soon as it can."""
        with self.rival.lock(self.lock, wait=60):
            self.journal.add(f"{self.lock}/rival", "begin")
            self.journal.add(f"{self.lock}/rival", "end")
        self.journal.check(self.lock)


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
    cell.open(term=LONG, timeout=0)
    cell.lead(step=LONG)
    cell.close()
    cell.expect("closed")
    cell.expect("told")
    cell.rival.lock(cell.lock, wait=60).release()


def grace_follows_the_longest_hold(cell):
    cell.open(term=LONG)
    cell.lead(step=1000, grace=LONG, hold_max=3000)
    cell.succeed()


def revoked_leader_competes_again(cell):
    cell.open()
    cell.lead(step=100, grace=LONG)
    cell.service.ask(1, "force-release", cell.lock)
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
    cell.use_own_process("env", f"DRIFTLOCK_AGENT={cell.service.folder}/agent/socket")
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
    # On a command line, an option overrides its variable in plain sight.
    assert cell.worker.client == "command" or "DRIFTLOCK_NAMESPACE=7" in cell.worker.log.read_text(), "no warning"


# The scenarios of one round run at once. Those that start processes do not run beside those that race with a lease.
ROUNDS = ((agent_replaces_a_killed_leader, namespace_in_code_wins),
          (revoked_leader_competes_again, wait_ends_by_its_limit, leader_closes_its_client,
           close_ends_a_wait_in_an_outage, grace_beyond_any_term),
          (wait_covers_a_full_table, wait_covers_a_silent_node, wait_covers_a_lost_lease),
          (cut_off_leader_stops_in_time, cut_off_leader_gets_its_grace, leader_outlasts_an_outage,
           short_term_keeps_the_grace, close_gives_the_whole_grace, close_has_a_limit, grace_follows_the_longest_hold))


def case_table(service):
    play_rounds(service, ROUNDS, limits__kept_max=1)


def case_resuming(service):
    play_rounds(service, [(suspended_leader_resumes, suspended_leader_is_replaced, close_ends_a_suspension,
                           slow_leader_is_taken_back)])


def case_restart(service):
    play_rounds(service, [(leader_ignores_late_errors, leader_has_no_free_descriptor)], restarts=True)


def case_busy(service):
    play_rounds(service, [(leader_has_a_busy_runtime,)])


def case_copies(service):
    play_rounds(service, [(copies_of_a_live_session, copies_of_an_ended_session)])


def play_rounds(service, rounds, restarts=False, **settings):
    """The cells of a round may wait for each other. With `restarts`, the node then restarts."""
    clients = os.environ.get("CLIENTS", ",".join(CLIENTS)).split(",")
    for client in clients:
        program(client)
    # A predictor that acts would ask for renewals, and so hide a leader that renews too late.
    settings.update(lease__term_max_ms=2 * LONG, predict__mode="shadow")
    service.start(**settings)
    service.start_agent()
    os.environ.update(DRIFTLOCK_AGENT="none", DRIFTLOCK_LIBRARY=f"{os.environ['WORK']}/../../hw/libdriftlock.so")
    journal, rival = Journal(service), service.client(term=60, patience=60)
    rival.lock("ready", wait=60).release()
    workers = [Worker(service, journal, client) for client in clients]

    def play(scenario, worker, meeting):
        with Path() as path:
            cell = Cell(service, journal, rival, worker, f"{scenario.__name__}.{worker.client}", path, meeting)
            try:
                scenario(cell)
            finally:
                cell.close() if cell.worker is worker else cell.worker.kill()

    failures = []
    print(" " * 32, *(f"{client:6}" for client in clients))
    for scenarios in rounds:
        if wait_covers_a_full_table in scenarios:
            rival.lock("filler", hold_min=7).release()
        meeting = threading.Barrier(len(scenarios) * len(workers),
                                    (lambda: service.restart(**settings)) if restarts else None)
        with concurrent.futures.ThreadPoolExecutor(meeting.parties) as pool:
            rows = {each.__name__: [pool.submit(play, each, worker, meeting) for worker in workers]
                    for each in scenarios}
        for name, row in rows.items():
            errors = {client: cell.exception() for client, cell in zip(clients, row, strict=True)}
            print(f"{name:32}", *(("FAILED" if errors[each] else "ok").ljust(max(len(each), 6)) for each in clients))
            failures += [f"{name}, {client}: {error!r}" for client, error in errors.items() if error]
    assert not failures, "\n".join(failures + [each.log.read_text()[-1000:] for each in workers])


if __name__ == "__main__":
    run_cases(globals())
