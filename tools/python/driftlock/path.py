"""Path: the connected UDP socket for one node. Such a socket keeps its source address and port for good, so after a
send error or silence it is replaced: the machine may have another address by now, or the node."""

import contextlib
import errno
import socket
from collections.abc import Iterator

from . import clocks
from .addresses import Endpoint, is_ipv6

_UNANSWERED_MIN = 3  # fewer are ordinary losses
_DATAGRAMS_A_TURN = 64  # a flood must not keep the lease from being renewed
_ANSWER_NS = 50_000_000
_PATIENCE_MIN_NS = 300_000_000
_PATIENCE_MAX_NS = 1_200_000_000
# These errors mean that a socket's source address or interface is gone.
_STALE = errno.ENETUNREACH, errno.EINVAL, errno.EADDRNOTAVAIL, errno.ENODEV, errno.ENETDOWN


class Spare:
    """The way to any node for a process that has no descriptor left. A holder must follow its locks to a node that it
    has not talked to, so it reserves a socket of each family when it connects."""

    def __init__(self, servers: list[Endpoint]) -> None:
        self._reserved: dict[bool, socket.socket] = {}
        self.sockets: list[socket.socket] = []  # those in use
        for wants_ipv6 in set(map(is_ipv6, servers)):
            with contextlib.suppress(OSError):  # the machine lacks that family
                self._reserved[wants_ipv6] = socket.socket(socket.AF_INET6 if wants_ipv6 else socket.AF_INET,
                                                           socket.SOCK_DGRAM)
                self._reserved[wants_ipv6].setblocking(False)

    def send(self, datagram: bytes, node: Endpoint) -> None:
        with contextlib.suppress(KeyError, OSError):
            spare = self._reserved[is_ipv6(node)]
            spare.sendto(datagram, node)
            if spare not in self.sockets:
                self.sockets.append(spare)

    def received(self, ready: socket.socket) -> Iterator[tuple[Endpoint, bytes]]:
        with contextlib.suppress(OSError):
            for _ in range(_DATAGRAMS_A_TURN):
                datagram, sender = ready.recvfrom(2048)
                yield sender[:2], datagram

    def close(self) -> None:
        for each in self._reserved.values():
            each.close()


class Path:
    """One thread at a time. An error of the network costs a datagram, and is kept in `trouble`."""

    def __init__(self, node: Endpoint, spare: Spare) -> None:
        self.node, self._spare = node, spare
        self.trouble = ""
        self.sockets: list[socket.socket] = []  # the last one sends; the one before gets late answers
        self._unanswered = 0
        self._silent_at_ns = 0
        self._patience_ns = _PATIENCE_MIN_NS
        self._reconnect()

    def is_silent(self) -> bool:
        return clocks.local_ns() >= self._silent_at_ns and self._unanswered >= _UNANSWERED_MIN

    def is_answered(self) -> bool:
        return self._unanswered == 0

    def change_socket(self) -> None:
        self._unanswered = 0
        self._patience_ns = min(2 * self._patience_ns, _PATIENCE_MAX_NS)  # the path may only be slow
        self._reconnect()

    def send(self, datagram: bytes) -> None:
        if self._unanswered == 0:
            self._silent_at_ns = clocks.local_ns() + self._patience_ns
        self._unanswered += 1
        if self._unanswered == _UNANSWERED_MIN:  # this one may be answered yet
            self._silent_at_ns = max(self._silent_at_ns, clocks.local_ns() + _ANSWER_NS)
        if not self._send(datagram) and not (self._reconnect() and self._send(datagram)):
            self._spare.send(datagram, self.node)

    def received(self, ready: socket.socket) -> Iterator[tuple[Endpoint, bytes]]:
        try:
            for _ in range(_DATAGRAMS_A_TURN):
                datagram = ready.recv(2048)
                self._unanswered, self.trouble = 0, ""
                if ready is self.sockets[-1]:
                    self._patience_ns = _PATIENCE_MIN_NS
                yield self.node, datagram
        except BlockingIOError:
            pass
        except OSError as error:  # an ICMP error about an earlier datagram
            self.trouble = error.strerror or str(error)

    def close(self) -> None:
        for each in self.sockets:
            each.close()

    def _send(self, datagram: bytes) -> bool:
        """False if a new socket may help."""
        if not self.sockets:
            return False
        try:
            self.sockets[-1].send(datagram)
        except OSError as error:
            self.trouble = error.strerror or str(error)
            return error.errno not in _STALE
        return True

    def _reconnect(self) -> bool:
        try:
            family, kind, _, _, address = socket.getaddrinfo(*self.node, 0, socket.SOCK_DGRAM)[0]
            with socket.socket(family, kind) as fresh:
                fresh.connect(address)
                self.sockets.append(fresh.dup())
                self.sockets[-1].setblocking(False)
        except OSError as error:
            self.trouble = error.strerror or str(error)
            return False
        if len(self.sockets) > 2:
            self.sockets.pop(0).close()
        return True
