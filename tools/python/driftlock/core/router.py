"""Router: the links of a client, and the slot map that says which link serves a lock."""

from typing import Protocol

from .. import protocol, wire
from ..addresses import Endpoint, OwnerAddresses
from ..wire import Op, Reply, Status
from .call import PAGE_RECORDS, Call
from .context import MS, NEVER, Context
from .link import SILENCE_NS, Link, Listener
from .slot_map import SlotMap, map_of_one, parse_map

_MAP_PAUSE_NS = 100 * MS  # between two requests for the map, unless a newer one is known to exist
_SEARCH_NS = 100 * MS
_WANTED_NS = 2000 * MS
_IDLE_NS = 60_000 * MS  # a node that is not used for this long loses its session


class MapListener(Listener, Protocol):
    def map_changed(self, former: SlotMap) -> None:
        """Router.map is a new one."""

    def holds_locks_at(self, link: Link) -> bool:
        """Or may, while locks are being reclaimed."""


class Router:
    def __init__(self, context: Context, listener: MapListener) -> None:
        self._context, self._listener = context, listener
        self.links: dict[Endpoint, Link] = {}
        self.map = map_of_one(None)
        self.wants_map = True
        self._addresses = OwnerAddresses()
        self._fetch: tuple[Link, Call] | None = None
        self._fetched_ns = self._searched_ns = -NEVER
        self._turn = -1
        self._idle_check_ns = 0

    def link_to(self, address: Endpoint) -> Link:
        if address not in self.links:
            self.links[address] = Link(self._context, address, self._listener)
        return self.links[address]

    def owner_of(self, slot: int) -> Link | None:
        owner = self.map.owners[slot]
        self.wants_map |= owner is None
        if owner is None:
            return None
        link = self.link_to(owner)
        link.needed_until_ns = self._context.now_ns + _IDLE_NS
        return link

    def silent_owner(self) -> Link | None:
        return next((link for link in self.links.values()
                     if link.silent_from() <= self._context.now_ns and link.address in self.map.serving), None)

    def step(self) -> int:
        """Returns when to call again. A link that falls silent wakes the core by its repeats."""
        if self._context.now_ns >= self._idle_check_ns and self.map.version:
            self._close_idle()
        if self._is_settled():
            return NEVER
        silent, answering = self.silent_owner(), [link for link in self.links.values() if link.answers()]
        newest = max(map(_version_at, self.links.values()), default=0)
        if silent and newest == self.map.version == 0:
            return self._try_next_address(silent)
        if self._fetch and self._fetch[0] not in answering and answering:
            self._fetch[0].withdraw(self._fetch[1])
            self._fetch = None
        if not (self.wants_map or silent or newest > self.map.version or not self.map.serving):
            return self._search(self._spares(answering), _WANTED_NS)
        if not answering:
            return self._search(self.map.serving + self._context.servers, _SEARCH_NS)
        source = max(answering, key=_version_at)
        if self._fetch:
            return NEVER
        if _version_at(source) <= self.map.version and self._context.now_ns < self._fetched_ns + _MAP_PAUSE_NS:
            return self._fetched_ns + _MAP_PAUSE_NS
        self._ask_map(source, 0, b"")
        return NEVER

    def _close_idle(self) -> None:
        """Keeps the sessions in use, and at least two. Each client has its own order of spares."""
        now_ns = self._context.now_ns
        self._idle_check_ns = now_ns + _WANTED_NS // 2
        kept = [node for node, link in self.links.items()
                if now_ns < link.needed_until_ns or link.is_busy() or self._listener.holds_locks_at(link)]
        if len(kept) == len(self.links) or not self.map.serving:
            return
        first = int.from_bytes(self._context.identity, "little") % len(self.map.serving)
        owners = self.map.serving[first:] + self.map.serving[:first]
        kept = kept or owners[:1]
        if len({node[0] for node in kept}) == 1:
            kept += ([node for node in owners if node[0] != kept[0][0]]
                     or [node for node in owners if [node] != kept and len(kept) == 1])[:1]
        for node in kept:
            self.link_to(node).wanted_until_ns = now_ns + _WANTED_NS
        if all(self.links[node].answers() for node in kept):
            for node in [node for node in self.links if node not in kept]:
                self.links.pop(node).leave()

    def _is_settled(self) -> bool:
        """Whether every owner has a link that answers and has the map that is here. This is the usual case."""
        for link in self.links.values():
            if not link.answers() or _version_at(link) > self.map.version:
                return False
        return not (self.wants_map or self._fetch) and bool(self.map.serving) and all(
            map(self.links.__contains__, self.map.serving))

    def _spares(self, answering: list[Link]) -> list[Endpoint]:
        """With a session at a second node the client hears at once that the first has failed. Two ports of one host
        may be two lcores of one node."""
        hosts = {link.address[0] for link in answering}
        if len(hosts) != 1:
            return []
        others = [owner for owner in self.map.serving if owner != answering[0].address and len(answering) == 1]
        return [owner for owner in self.map.serving if owner[0] not in hosts] or others

    def _search(self, candidates: list[Endpoint], pause_ns: int) -> int:
        """Has a session opened at the next candidate."""
        now_ns = self._context.now_ns
        if not candidates:
            return NEVER
        if now_ns >= self._searched_ns + pause_ns:
            self._searched_ns, self._turn = now_ns, self._turn + 1
            self.link_to(candidates[self._turn % len(candidates)]).wanted_until_ns = now_ns + _WANTED_NS
        return self._searched_ns + pause_ns

    def _try_next_address(self, link: Link) -> int:
        """A node that is alone may have several addresses, or a new one. Its session goes on there."""
        now_ns, servers = self._context.now_ns, self._context.servers
        if now_ns >= self._searched_ns + SILENCE_NS:
            self._searched_ns = now_ns
            link.address = servers[(servers.index(link.address) + 1) % len(servers) if link.address in servers else 0]
            self.links, self.map = {link.address: link}, map_of_one(link.address)
        return self._searched_ns + SILENCE_NS

    def _ask_map(self, link: Link, version: int, text: bytes) -> None:
        """The request names a silent owner: that is how a cluster learns that clients cannot reach a node."""
        def answered(call: Call, reply: Reply) -> None:
            self._fetch, self._fetched_ns = None, self._context.now_ns
            if text and reply.map_version != version:
                return
            page = protocol.SlotMapReply.unpack(reply.pack())
            self._take_page(link, page, (text + wire.bodies(call.more))[:page.map_bytes])

        silent = self.silent_owner()
        fields = {"flags": protocol.WITH_IPV6 | protocol.IN_RUNS, "more_count": PAGE_RECORDS, "offset": len(text),
                  "unreachable": self._addresses.word(silent.address) if silent else 0}
        self._fetch = link, Call(Op.SLOT_MAP, lambda: fields, answered)
        link.ask(self._fetch[1])

    def _take_page(self, link: Link, reply: protocol.SlotMapReply, text: bytes) -> None:
        version = reply.map_version
        if reply.status == Status.SESSION_ENDED:
            return
        self.wants_map = False
        if version == 0:
            # A lone node says so, except in the first release.
            if not self.map.serving or (reply.is_alone and self.map.version != 0):
                self._take_map(map_of_one(link.address))
                self.links = {link.address: link}
        elif reply.status == Status.OK and self._accepts(version):
            if len(text) < reply.map_bytes:
                return self._ask_map(link, version, text)
            if self.map.version == 0:
                self._addresses.prefer_family_of(link.address)
            self._take_map(parse_map(version, text, self._addresses))

    def _accepts(self, version: int) -> bool:
        """A node may lag behind the map that is here. But versions start again if a service is set up anew, so an
        older map is taken if no lock and no session rests on a newer one."""
        if version >= self.map.version:
            return version > self.map.version or None in self.map.owners
        return not self._listener.holds_locks() and all(_version_at(link) <= version for link in self.links.values())

    def _take_map(self, slot_map: SlotMap) -> None:
        former, self.map, self._searched_ns = self.map, slot_map, -NEVER
        self._listener.map_changed(former)


def _version_at(link: Link) -> int:
    return link.session.map_version if link.session else 0
