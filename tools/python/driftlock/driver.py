"""Driver: gives a Core its thread, sockets and clock.

Only that thread touches the core. Other threads post work to it, so a signal handler's exception cannot interrupt a
change of the core's state."""

import errno
import functools
import logging
import os
import socket
import threading
import time
import weakref
from collections.abc import Callable
from typing import Any

from . import clocks, green, system
from .addresses import Endpoint, ServerNames, text_of
from .agent import AgentLink
from .answered import Answered
from .core.context import MS, NEVER, USUAL_GRACE_NS, Admission, Context, Settings
from .core.core import Core
from .core.hold import Hold
from .core.operation import Operation
from .core.service_check import ServiceCheck
from .keys import ClientKey
from .path import Path, Spare
from .protocol import GIVEN_UP, OVERLONG
from .wire import Op, Status
from .work import LAST_ANSWER_NS, NO_WORK, Work, work_of

_LOG = logging.getLogger("driftlock")
_POLL_NS = 50 * MS  # a Share that is freed cannot wake the thread
_IDLE_NS = 1000 * MS
_STALL_NS = 500 * MS
_NO_NODE = ("No node listens there: start it, correct the address (by default from DRIFTLOCK_SERVER), or run "
            "`driftlock dev` to try driftlock without a service")
_SILENT = ("UDP does not reach the node, or the node does not know this key. `driftlock status` at the node names the"
           " keys that it has refused")
_REFUSALS = {Status.BAD_REQUEST: "it says bad request; is its limits.slots_per_session below 2?",
             Status.DENIED: "it requires encryption, which needs the Python package `cryptography`, or libdriftlock",
             Status.BAD_VERSION: "the node is too old for this client: upgrade it to 0.2.0 or later"}


class Share(weakref.ref[Any]):
    """One lock of an acquire; implements grants.Held. It is a weak reference to the lock's Grant, and goes into the
    driver's mailbox when that is freed."""
    __slots__ = "driver", "acquire", "index", "is_over", "hold_max_ns", "limit_ns", "work", "was_told"
    __hash__, __eq__ = object.__hash__, object.__eq__
    driver: "Driver"
    acquire: Operation
    index: int
    is_over: bool
    hold_max_ns: int
    limit_ns: int  # local time at which the longest hold ends
    work: Work
    was_told: bool  # that the lock is lost, although its grace was still running

    @property
    def token(self) -> int:
        return self.acquire.holds[self.index].token

    def left_ns(self) -> int:
        if self.is_over or self.was_told:
            return 0
        hold, now_ns = self.acquire.holds[self.index], clocks.local_ns()
        left_ns = hold.deadline.until_ns - (self.work.grace_ns or hold.place.session.grace_ns) - now_ns
        if left_ns <= 0 and self.work is NO_WORK and self.is_granted() and not self.may_resume():
            # A program need not release a lock that it knows to be lost, although the lease may recover.
            self.was_told, self.limit_ns = True, min(self.limit_ns, now_ns + USUAL_GRACE_NS)
            self.driver.post(functools.partial(self.driver.watch_limit, self))
        return max(min(left_ns, self.limit_ns - self.work.grace_ns - now_ns), 0)

    def is_granted(self) -> bool:
        until_ns = min(self.acquire.holds[self.index].deadline.until_ns, self.limit_ns - self.work.grace_ns)
        return not self.is_over and clocks.local_ns() < until_ns

    def may_resume(self) -> bool:
        return (self.driver.core.context.settings.resume_within_ns > 0 and not self.is_over and
                not self.acquire.holds[self.index].has_ended and clocks.local_ns() < self.limit_ns - self.work.grace_ns)

    def begin_work(self, grace_ns: int) -> bool:
        hold = self.acquire.holds[self.index]
        if not self.driver.await_term(grace_ns, hold):
            return False
        self.work = work_of(grace_ns, self.driver.core.context.settings.plain_term_ns(hold.place.session.term_ns))
        if self.limit_ns != NEVER:  # the grace follows the longest hold
            self.hold_max_ns, self.limit_ns = self.hold_max_ns + grace_ns, self.limit_ns + grace_ns
        return self.driver.add_work(self) and self.left_ns() > 0

    def extend(self) -> None:
        """If the driver has just seen the old limit pass, it sets is_over before it releases."""
        now_ns = clocks.local_ns()
        if now_ns < self.limit_ns and not self.was_told:
            self.limit_ns = now_ns + self.hold_max_ns

    def limit(self, hold_max_ns: int) -> None:
        if self.limit_ns == NEVER:
            self.hold_max_ns, self.limit_ns = hold_max_ns, clocks.local_ns() + hold_max_ns
            self.driver.post(functools.partial(self.driver.watch_limit, self))

    def should_step_down(self) -> bool:
        return self.acquire.holds[self.index].should_step_down

    def give_up(self) -> None:
        self.is_over = True
        if not self.driver.has_share(self):
            return
        if self.limit_ns != NEVER and self.limit_ns - self.work.grace_ns <= clocks.local_ns():
            self.limit_ns = min(self.limit_ns, clocks.local_ns())
            self.acquire.holds[self.index].end_flag = GIVEN_UP if self.was_told else OVERLONG
        self.driver.post(self)


class Driver:
    def __init__(self, servers: str, key: ClientKey, settings: Settings) -> None:
        self._names = ServerNames(servers)
        self.core = Core(Context(settings, self._names.endpoints(), key.current, system.fresh_bytes,
                                 system.fresh_bytes(8), clocks.local_ns()))
        self.services = ServiceCheck(self.core.context)
        self.opened = Answered()  # or refused, because the servers are two services
        self._takes_locks = True
        self.has_ended = False
        self._paths: dict[Endpoint, Path] = {}
        self._spare = Spare(self.core.context.servers)
        self._mailbox = green.Mailbox()
        self._shares: set[Share] = set()  # a weak reference calls back only while it lives
        self._limited: set[Share] = set()  # those with a longest hold
        self._limit_ns = NEVER  # when to check them
        self._agent = AgentLink()
        self._working: set[Share] = set()  # any thread adds to it
        self._end_ns = NEVER  # after close(): until when the nodes' answers are waited for
        self._process = os.getpid()
        self._wake_read, self._wake_write = socket.socketpair()
        self._wake_write.setblocking(False)
        self._selector = green.Selector([])
        self.thread = threading.Thread(target=self._run, name="driftlock", daemon=True)
        self.thread.start()

    def share(self, grant: object, acquire: Operation, index: int, hold_max_ns: int) -> Share:
        share = Share(grant, self._mailbox.put)
        share.driver, share.acquire, share.index, share.is_over = self, acquire, index, False
        share.hold_max_ns, share.limit_ns, share.work, share.was_told = hold_max_ns or NEVER, NEVER, NO_WORK, False
        self._shares.add(share)
        return share

    def has_share(self, share: Share) -> bool:
        """False once its release has begun. Any thread."""
        return share in self._shares

    def release(self, share: Share, operation: Operation) -> None:
        """On the driver's thread."""
        self._shares.discard(share)
        self._limited.discard(share)
        self.core.release(share.acquire, operation)

    def start_limit(self, share: Share) -> None:
        """On the driver's thread, when the lock is granted."""
        share.hold_max_ns = min(share.hold_max_ns, share.acquire.holds[share.index].place.session.hold_max_ns or NEVER)
        if share.hold_max_ns != NEVER:
            share.limit_ns = self.core.context.now_ns + share.hold_max_ns
            self.watch_limit(share)

    def watch_limit(self, share: Share) -> None:
        if share in self._shares:
            self._limited.add(share)
            self._limit_ns = min(self._limit_ns, share.limit_ns)

    def _is_in_lock_delay(self, share: Share) -> bool:
        """After its longest hold, a lock stays taken for the delay, whatever the program does."""
        delay_ns = self.core.context.settings.lock_delay_ms * MS
        return share in self._limited and share.limit_ns <= clocks.local_ns() < share.limit_ns + delay_ns

    def _end_overlong_holds(self) -> None:
        now_ns, delay_ns = self.core.context.now_ns, self.core.context.settings.lock_delay_ms * MS
        for share in self._limited:
            if now_ns >= share.limit_ns + delay_ns:
                share.give_up()
        self._limit_ns = max(min((share.limit_ns for share in self._limited), default=NEVER) + delay_ns,
                             now_ns + _POLL_NS)

    def await_term(self, grace_ns: int, hold: Hold | None = None) -> bool:
        """Any other thread. Lengthens the term if the grace needs that, and waits briefly for the node's answer, or
        until the lease of `hold` has the grace left. False if the node refuses."""
        def ask(answered: Answered) -> None:
            verdicts.append(self.core.grace_term.fits(grace_ns))
            answered.set()

        verdicts: list[bool | None] = []
        end_ns = clocks.local_ns() + LAST_ANSWER_NS
        while (left_ns := end_ns - clocks.local_ns()) > 0 and self._takes_locks:
            self.post(functools.partial(ask, answered := Answered()))
            if not answered.wait(left_ns / 1e9) or verdicts[-1] is False:
                break
            if hold is None or not self.core.context.settings.added_term_ns:
                if verdicts[-1]:
                    break
            elif hold.has_ended or hold.deadline.until_ns - clocks.local_ns() > grace_ns:
                self.post(functools.partial(self.core.grace_term.keep_for, grace_ns))
                break
            time.sleep(0.002)
        return False not in verdicts

    def add_work(self, share: Share) -> bool:
        """Any thread. False if the client closes."""
        self._working.add(share)
        self.post(lambda: self._renew_by(share, 0))
        return self._takes_locks

    def _renew_by(self, share: Share, at_ns: int) -> None:
        share.acquire.holds[share.index].place.session.renew_by(at_ns)

    def _serve_work(self) -> None:
        now_ns = self.core.context.now_ns
        for share in list(self._working):
            if share.is_over or share not in self._shares:
                self._working.discard(share)
            else:
                self._renew_by(share, now_ns + share.work.renewal_gap_ns)

    def _follow_services(self) -> int:
        """Returns when to call again."""
        if not self._takes_locks:
            self.core.set_admission(Admission.SHUT)
            return NEVER
        wake_ns, admission = self.services.step(self.core.is_open()), self.services.admission()
        if admission is Admission.SHUT and self.core.context.admission is not admission and self.opened.is_set():
            _LOG.warning("%s", self.services.explain())
        self.core.set_admission(admission)
        return wake_ns

    def post(self, work: Share | Callable[[], object]) -> None:
        self._mailbox.put(work)
        try:
            self._wake_write.send(b"w")
        except OSError:  # it is full, or closed
            pass

    def end_waits(self) -> None:
        self._takes_locks = False
        self.post(self._follow_services)

    def close(self, timeout_s: float) -> None:
        """Does not block. In a forked child it only closes the child's descriptors."""
        if os.getpid() != self._process:
            return self._close_sockets()
        self._takes_locks, self._end_ns = False, clocks.local_ns() + int(timeout_s * 1e9)
        self.post(self.core.close)

    def why_shut(self) -> str:
        return self.services.explain() if self._takes_locks and self.services.conflict else "this client is closed"

    def trouble(self) -> str:
        """For people: which node does not answer, and why."""
        links = sorted(list(self.core.router.links.values()), key=lambda link: (
            not link.refusal, link.silent_from(), link.answers(), -link.needed_until_ns))
        if not links:
            return "no node was asked yet"
        node, refusal, path = text_of(links[0].address), links[0].refusal, self._paths.get(links[0].address)
        if self.opened.is_set() and not refusal:
            return f"{node} did not answer"
        if refusal:
            why = _REFUSALS.get(refusal, f"it says {refusal.name.lower().replace('_', ' ')}")
        else:
            node = ",".join(text_of(link.address) for link in links)
            why = (path and path.trouble) or _SILENT
            why += f". {_NO_NODE}" if why == os.strerror(errno.ECONNREFUSED) else ""
        return f"{node} opened no session: {why}"

    def _run(self) -> None:
        try:
            while not self.core.is_closed() and clocks.local_ns() < self._end_ns:
                self._turn()
        finally:
            self.has_ended = True
            self.core.close()
            self._take_work()
            self._agent.withdraw()
            self._close_sockets()

    def _turn(self) -> None:
        core, context = self.core, self.core.context
        core.set_time(began_ns := clocks.local_ns(), clocks.tai_ns())
        if context.now_ns >= self._limit_ns:
            self._end_overlong_holds()
        check_ns = self._follow_services()
        self._take_work()
        self._serve_work()
        self._agent.follow(core)
        wake_ns = min(core.step(), check_ns, self._end_ns, context.now_ns + (_POLL_NS if self._shares else _IDLE_NS))
        for address, datagram in context.datagrams:
            self._path_to(address).send(datagram)
        context.datagrams.clear()
        while context.warnings:
            _LOG.warning("%s", context.warnings.pop())
        if context.admission is Admission.SHUT or (context.admission is Admission.OPEN and core.is_open()):
            self.opened.set()
        if not core.is_closed():
            self._receive(max(wake_ns - clocks.local_ns(), 0))
            self._check_stall(clocks.local_ns() - max(wake_ns, began_ns))

    def _check_stall(self, late_ns: int) -> None:
        if late_ns > _STALL_NS and any(share.acquire.holds and not share.is_over and not share.is_granted()
                                       for share in list(self._shares)):
            _LOG.warning("a lease has run out, because the thread that renews it did not run in time; its last delay "
                         "was %.1f s. If a long call or many busy threads kept the interpreter's lock, use "
                         "libdriftlock in place of pure Python, or ask for a longer term", late_ns / 1e9)

    def _take_work(self) -> None:
        for work in self._mailbox.take_all():
            if not isinstance(work, Share):
                work()
            elif work in self._shares and not self._is_in_lock_delay(work):
                self.core.cancel(work.acquire)
                holds = work.acquire.holds
                self.release(work, Operation(Op.RELEASE, hold=holds[work.index] if holds else None))

    def _path_to(self, address: Endpoint) -> Path:
        if address not in self._paths:
            for former in self._paths.keys() - self.core.router.links.keys() - set(self.core.context.servers):
                self._paths.pop(former).close()
            self._paths[address] = Path(address, self._spare)
        path = self._paths[address]
        if path.is_silent():
            path.change_socket()
            self._names.resolve_again()
            if address in self.core.router.map.serving:
                self.services.begin()
        if not path.is_answered() and (servers := self._names.endpoints()) != self.core.context.servers:
            self.core.context.servers = servers
            self.services.begin()
        return path

    def _receive(self, timeout_ns: int) -> None:
        ways: list[Path | Spare] = [*self._paths.values(), self._spare]
        paths = {each: way for way in ways for each in way.sockets}
        if (sockets := [self._wake_read, *paths]) != self._selector.sockets:
            self._selector = green.Selector(sockets)
        for ready in self._selector.readable(timeout_ns / 1e9):
            if ready is self._wake_read:
                ready.recv(4096)
                continue
            for node, datagram in paths[ready].received(ready):
                self.core.set_time(clocks.local_ns(), self.core.context.tai_ns)
                if self.services.receive(node, datagram):
                    continue
                self.core.receive(datagram)
                if not self.core.expects_answers():  # the caller needs the interpreter now
                    break

    def _close_sockets(self) -> None:
        for path in list(self._paths.values()):
            path.close()
        self._spare.close()
        self._agent.close()
        self._wake_read.close()
        self._wake_write.close()
