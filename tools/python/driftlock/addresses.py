"""Where nodes are: the names that a client was given, and the owners that a map of slots names."""

import ipaddress
import socket
import threading
from typing import Any

from . import wire
from .errors import NodeSilent, WrongArgument

Endpoint = tuple[str, int]  # an IPv4 or IPv6 address, and a port

_DEFAULT_PORT = 4780
_STAND_IN = 0xF000  # the upper bits of the word of an owner without IPv4


def is_ipv6(endpoint: Endpoint) -> bool:
    return ":" in endpoint[0]


def text_of(endpoint: Endpoint) -> str:
    return f"[{endpoint[0]}]:{endpoint[1]}" if is_ipv6(endpoint) else f"{endpoint[0]}:{endpoint[1]}"


def ipv6_endpoint(address: bytes, port: int) -> Endpoint:
    return socket.inet_ntop(socket.AF_INET6, address), port


class ServerNames:
    """Any thread. A name server may take longer than a lease, so only the first resolving is waited for."""

    def __init__(self, servers: str) -> None:
        self._addresses: dict[Endpoint, list[Endpoint]] = {each: [] for each in parse_servers(servers)}
        self._resolving = threading.Lock()
        trouble = self._resolve()
        if not self.endpoints():
            raise NodeSilent(trouble)

    def endpoints(self) -> list[Endpoint]:
        """In the order of the names; of one name IPv4 first."""
        return list(dict.fromkeys(each for found in self._addresses.values() for each in found))

    def resolve_again(self) -> None:
        """In the background. A name that cannot be resolved keeps its addresses."""
        if self._resolving.locked() or all(_is_literal(host) for host, _ in self._addresses):
            return
        try:
            threading.Thread(target=self._resolve, name="driftlock resolver", daemon=True).start()
        except RuntimeError:  # no thread to be had: at the next silence
            pass

    def _resolve(self) -> str:
        trouble = ""
        with self._resolving:
            for host, port in self._addresses:
                try:
                    found: list[Any] = socket.getaddrinfo(host, port, 0, socket.SOCK_DGRAM)
                except (OSError, UnicodeError) as error:
                    trouble = (f"{host!r} has no address: {error}. "
                               "Correct the name in DRIFTLOCK_SERVER or in client.toml")
                    continue
                fresh = [(socket.getnameinfo(each[4], socket.NI_NUMERICHOST | socket.NI_NUMERICSERV)[0], port)
                         for each in found]
                if set(fresh) != set(self._addresses[host, port]):  # else each keeps its turn
                    self._addresses[host, port] = sorted(fresh, key=is_ipv6)
        return trouble


class OwnerAddresses:
    """Translates the words by which nodes name owners. A client keeps to the family by which a node first
    answered it, if the owner has that family."""

    def __init__(self) -> None:
        self._first: Endpoint = "", 0
        self._mapped: dict[int, Endpoint] = {}

    def prefer_family_of(self, node: Endpoint) -> None:
        self._first = node

    def learn(self, word: int, ipv6: bytes) -> Endpoint | None:
        """Records an owner from a map."""
        if word == 0:
            return None
        if any(ipv6) and self._wants_ipv6(word):
            host, port = ipv6_endpoint(ipv6, word & 0xFFFF)
            interface = "".join(self._first[0].partition("%")[1:]) if host.startswith("fe80:") else ""
            self._mapped[word] = host + interface, port
        else:
            self._mapped[word] = wire.endpoint_of(word)
        return self._mapped[word]

    def word(self, owner: Endpoint) -> int:
        """0 if no map has named the owner."""
        if not is_ipv6(owner):
            return int(wire.word_of(owner))
        return next((word for word, endpoint in list(self._mapped.items()) if endpoint == owner), 0)

    def _wants_ipv6(self, word: int) -> bool:
        return is_ipv6(self._first) or word >> 32 == _STAND_IN


def _is_literal(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def parse_servers(servers: str) -> list[Endpoint]:
    return [_parse(each.strip()) for each in servers.split(",")]


def _parse(server: str) -> Endpoint:
    """Host and port of HOST or HOST:PORT."""
    if "://" in server:
        raise WrongArgument(f"{server!r} is not HOST:PORT: "
                            "leave out the scheme; clients use UDP, by default at port 4780")
    if _is_literal(server) or ":" not in server or server.endswith("]"):
        host, port = server, str(_DEFAULT_PORT)
    else:
        host, _, port = server.rpartition(":")
    if host.startswith("[") and host.endswith("]") and _is_literal(host[1:-1]):
        host = host[1:-1]
    elif set(host) & set(":[]") and not _is_literal(server):
        raise WrongArgument(f"{server!r} is not HOST:PORT: an IPv6 address is written as in [2001:db8::7]:4780")
    if not host or not (port.isascii() and port.isdigit()):
        raise WrongArgument(f"{server!r} is not HOST:PORT")
    if not 1 <= int(port) <= 65535:
        raise WrongArgument(f"{server!r}: a port is 1 to 65535")
    return host, int(port)
