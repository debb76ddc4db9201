"""Plays scenarios of work under a lock, each for every client at once, and prints the table of results."""
import concurrent.futures
import contextlib
import os
import selectors
import socket
import threading
import time

from harness import until
from workers import CLIENTS, Journal, Worker, program

LONG = 600_000  # milliseconds: longer than the test waits for anything
RESTART_TERM = 15_000
ERROR_BYTES = 48  # an error is a header alone


class Path(contextlib.ExitStack):
    """Another address of the node. It drops every datagram while `is_cut`."""

    def __init__(self):
        super().__init__()
        self.is_cut, self._is_open, self.asked_at = False, True, 0
        self.errors, self.first_requests = [], []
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
                    self._front.sendto(self.answer_for_client(data), key.data)
                    continue
                if sender not in self._backs:
                    self._backs[sender] = self._socket(sender)
                    self.first_requests.append(data)
                self.asked_at = time.monotonic()
                self._backs[sender].sendto(data, ("127.0.0.1", 4780))

    def answer_for_client(self, data):
        return data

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
        self._is_open = False

    def use_own_process(self, *before):
        self.worker = Worker(self.service, self.journal, self.worker.client, before)

    def open(self, term=0, timeout=60_000, resume_within=0, servers=None):
        self.worker.say("open", self.who, servers or self.path.address, term, timeout, resume_within)
        self.expect("opened")
        self._is_open = True

    def hold(self, step, closes=0, grace=0):
        self.worker.say("hold", self.who, self.lock, step, grace, 0, closes)
        self.expect("begin")

    def lead(self, step, grace=0, hold_max=0, closes=0):
        self.worker.say("lead", self.who, self.lock, step, grace, hold_max, closes)
        self.expect("begin")

    def close(self):
        if self._is_open:
            self.worker.say("close", self.who)

    def expect(self, word, count=1):
        self.journal.expect(self.who, word, count)

    def said(self, word):
        return self.journal.count(self.who, word)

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


def only(*languages):
    """For a scenario that cannot occur in the other languages."""
    def mark(scenario):
        scenario.occurs_in = lambda client: any(each in client.split("-") for each in languages)
        return scenario
    return mark


def play_rounds(service, rounds, fault=None, before=lambda scenarios, rival: None, nodes=1, **settings):
    """The cells of a round may wait for each other at their `meeting`, which then calls `fault`."""
    clients = os.environ.get("CLIENTS", ",".join(CLIENTS)).split(",")
    for client in clients:
        program(client)
    # A predictor that acts would ask for renewals, and so hide a leader that renews too late.
    settings.update(lease__term_max_ms=2 * LONG, predict__mode="shadow")
    if nodes == 3:
        service.start_etcd()
        service.three_nodes(**settings)
    else:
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
    print(" " * 36, *(f"{client:6}" for client in clients))
    for scenarios in rounds:
        before(scenarios, rival)
        cast = [(each, worker) for each in scenarios for worker in workers
                if getattr(each, "occurs_in", bool)(worker.client)]
        meeting = threading.Barrier(len(cast), fault)
        with concurrent.futures.ThreadPoolExecutor(len(cast)) as pool:
            played = {(each, worker.client): pool.submit(play, each, worker, meeting) for each, worker in cast}
        errors = {cell: result.exception() for cell, result in played.items()}
        for each in scenarios:
            words = {client: "FAILED" if error else "ok" for (row, client), error in errors.items() if row is each}
            print(f"{each.__name__:36}", *(words.get(client, "-").ljust(max(len(client), 6)) for client in clients))
        failures += [f"{each.__name__}, {client}: {error!r}" for (each, client), error in errors.items() if error]
    assert not failures, "\n".join(failures + [each.log.read_text()[-1000:] for each in workers])
