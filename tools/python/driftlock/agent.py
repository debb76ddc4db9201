"""AgentLink: leaves a client's will with its host's agent. docs/protocol.md, "Agents". One thread."""

import array
import contextlib
import os
import socket
import stat
import struct

from . import protocol, system
from .addresses import Endpoint, is_ipv6
from .core.context import MS
from .core.core import Core
from .core.will import will_of

_CHECK_NS = 500 * MS
_PATH = "/run/driftlock-agent/agent.sock"


def agent_path() -> str:
    """The agent's socket, or "none"."""
    if not system.IS_LINUX:
        return "none"
    return os.environ.get("DRIFTLOCK_AGENT") or _PATH


def _packed(node: Endpoint) -> bytes:
    address = node[0].partition("%")[0] if is_ipv6(node) else f"::ffff:{node[0]}"
    return protocol.WillNode(socket.inet_pton(socket.AF_INET6, address), node[1]).pack()


def _will_of(core: Core) -> bytes:
    """Empty if no session is open."""
    will = will_of(core.context, core.router)
    return will.head.pack() + b"".join(map(_packed, will.nodes)) if will else b""


def _socket_for_agent() -> socket.socket:
    try:
        both = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    except OSError:
        return socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    both.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
    return both


def _may_trust(agent: socket.socket, path: str) -> bool:
    """A will lets its reader end the client's sessions. In a folder that anybody can write, anybody may have made the
    socket."""
    _, user, _ = struct.unpack("iII", agent.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
    if user in (0, os.geteuid()):
        return True
    folder = os.stat(os.path.dirname(path) or ".")
    return not folder.st_mode & stat.S_IWOTH or folder.st_uid == user


class AgentLink:
    """Nothing blocks and nothing raises: without an agent, locks end by their leases."""

    def __init__(self) -> None:
        self._named = os.environ.get("DRIFTLOCK_AGENT")
        self._is_possible = self._named != "none" and hasattr(os, "pidfd_open")
        self._socket: socket.socket | None = None
        self._inode = self._check_ns = self._all_read_ns = 0
        self._version: list[object] = []
        self._will = b""
        self._is_delivered = False

    def follow(self, core: Core) -> None:
        """Call it in each turn, before a new session asks for a lock."""
        version: list[object] = [core.router.map, *(link.session for link in core.router.links.values())]
        if version != self._version:
            self._version, self._will, self._is_delivered = version, _will_of(core) or self._will, False
        elif core.context.now_ns < self._check_ns:
            return
        self._check_ns = core.context.now_ns + _CHECK_NS
        if self._will and self._is_possible:
            try:
                self._deliver(core.context.now_ns)
            except OSError:
                self.close()

    def withdraw(self) -> None:
        with contextlib.suppress(OSError):
            if own := self._own_socket():
                own.send(self._will[:protocol.WILL_HEAD_LAYOUT.size], socket.MSG_NOSIGNAL)

    def close(self) -> None:
        if own := self._own_socket():
            own.close()
        self._socket, self._is_delivered = None, False

    def _own_socket(self) -> socket.socket | None:
        """The program may have closed the descriptor, and may use its number for something else."""
        if self._socket:
            with contextlib.suppress(OSError):
                if os.fstat(self._socket.fileno()).st_ino == self._inode:
                    return self._socket
            self._socket.detach()
            self._socket = None
        return None

    def _reach_agent(self) -> socket.socket:
        if own := self._own_socket():
            try:
                own.recv(1)  # the agent sends nothing, so this returns only if it has gone
            except BlockingIOError:
                return own
        self.close()
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._inode = os.fstat(self._socket.fileno()).st_ino
        self._socket.setblocking(False)
        self._socket.connect(path := self._named or agent_path())
        if not _may_trust(self._socket, path):
            raise PermissionError(path)
        return self._socket

    def _is_stuck(self, agent: socket.socket, now_ns: int) -> bool:
        """Each unread will has descriptors in flight, which count against a limit of the whole user."""
        if not system.has_unread_bytes(agent):
            self._all_read_ns = now_ns
        return now_ns - self._all_read_ns > 1000 * MS

    def _deliver(self, now_ns: int) -> None:
        agent = self._reach_agent()
        if self._is_delivered or self._is_stuck(agent, now_ns):
            return
        with _socket_for_agent() as udp, contextlib.ExitStack() as later:
            process = os.pidfd_open(os.getpid())
            later.callback(os.close, process)
            rights = socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", [udp.fileno(), process])
            agent.sendmsg([self._will], [rights], socket.MSG_NOSIGNAL)
        self._is_delivered = True
