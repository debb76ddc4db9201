"""Nodes: the sessions of one client, and the map of who serves which lock."""

import contextlib
import random
import threading

from . import clocks, wire
from .addresses import OwnerAddresses, ServerNames
from .errors import DriftlockError, NodeSilent, Refused
from .session import Session
from .slots import SlotMap, slot_of
from .wire import Op, Status

_AVOID_NS = 2_000_000_000  # a node that did not open a session
_ASK_S = 0.5
_SPARE_TRIES = 3
_FIRST_TRY_S = 0.3  # for each of several addresses, before any gets its share of the patience


class Nodes:
    """Any thread. A slot is a number, or None for whoever answers."""

    def __init__(self, servers, **session):
        self._session = session  # what all are opened with
        self._names = ServerNames(servers)
        self._addresses = OwnerAddresses()
        self._map = None     # of a node that is alone: none
        self._sessions = {}  # by endpoint
        self._told = {}      # endpoint by slot: newer than the map
        self._avoided = {}   # endpoint: until, local ns
        self._lacks_owner = False  # one was named whose address only the map tells
        self._closed = False
        self.holds_locks = lambda: False  # set by the keeper
        self._guard = threading.Lock()

    def ready_session(self, slot):
        """As session_for, where one is open already; else None. Never blocks for long."""
        with self._guard:
            endpoint = self._owner_of(slot)
            if endpoint is None or self._is_avoided(endpoint):
                endpoint = self._anyone()
            found = self._sessions.get(endpoint)
        return found if found is not None and found.is_usable() else None

    def open_sessions(self):
        with self._guard:
            return list(self._sessions.values())

    def session_for(self, slot):
        """With the owner of a slot; with anyone where that is not known, or does not answer. Raises
        NodeSilent if nobody does."""
        tries = len(self._everybody())
        share_s = self._session["patience_s"] / tries
        if tries > 1 and not self._sessions and (first := self._first_session(min(_FIRST_TRY_S, share_s))):
            return first
        while True:
            with self._guard:
                endpoint = self._owner_of(slot)
                if endpoint is None or self._is_avoided(endpoint):
                    endpoint = self._anyone()
            tries -= 1
            try:
                return self._session_with(endpoint, share_s)
            except NodeSilent:
                if tries <= 0:
                    raise

    def _first_session(self, within_s):
        for endpoint in self._names.endpoints():
            try:
                return self._session_with(endpoint, within_s)
            except NodeSilent:
                pass
        with self._guard:
            self._avoided.clear()  # they may only be slow
        return None

    def _next_address(self, session):
        """With one node a silent session goes on at the next address; in a cluster the map says where owners are."""
        self._names.resolve_again()
        with self._guard:
            address = self._names.after(session.address)
            other = self._sessions.get(address)
            if (self._map is None and session.map_version == 0 and self._sessions.get(session.address) is session
                    and not (other and other.held())):
                self._sessions[address] = self._sessions.pop(session.address)
                session.address = address
        return session.address

    def owner_sessions(self):
        """One with everybody who serves something."""
        first = self.session_for(None)
        self.refresh_map()
        return [self._session_with(each, self._session["patience_s"])
                for each in self._map.serving()] if self._map else [first]

    def slot_map(self) -> SlotMap | None:
        return self._map

    def asked(self) -> dict[tuple[str, int], bool]:
        """The nodes with which there is a session, or was, and whether they answer."""
        with self._guard:
            sessions = dict(self._sessions)
        return {node: session.is_usable() and not session.is_silent() for node, session in sessions.items()}

    def session_at(self, endpoint: tuple[str, int]) -> Session:
        return self._session_with(endpoint, _ASK_S)

    def keep_a_spare(self) -> None:
        """A session with a second node: by that a client hears at once that the first has failed."""
        slot_map, reached = self._map, {session.address for session in self._usable()}
        if slot_map is None or not reached:
            return
        # Two ports of one host may be two lcores of one node.
        hosts = {host for host, _ in reached}
        owners = {owner for owner in slot_map.serving() if owner is not None}
        apart = {owner for owner in owners if owner[0] not in hosts}
        if len(hosts) > 1 or (not apart and len(reached) > 1):
            return
        with self._guard:
            spares = [owner for owner in apart or owners - reached if not self._is_avoided(owner)]
        random.shuffle(spares)
        for spare in (spares * _SPARE_TRIES)[:_SPARE_TRIES]:  # and again with the next map
            with contextlib.suppress(DriftlockError):
                self._session_with(spare, _ASK_S)
                return

    def check_one_owner(self, members):
        self.refresh_map()
        slot_map = self._map
        if slot_map and len({slot_map.owner_of(slot_of(each["namespace_id"], each["key"])) for each in members}) > 1:
            raise Refused(repr([each["key"] for each in members]), Status.WRONG_OWNER,
                          "they are on several nodes; driftlock.name_beside() gives names that stay together")

    def owner_answers(self, slot):
        with self._guard:
            endpoint = self._owner_of(slot)
            return endpoint is None or not self._is_avoided(endpoint)

    def serves(self, endpoint, slot, version):
        """Whether the slot is that node's in that version of the map, as far as it is here."""
        slot_map = self._map
        return slot_map is not None and slot_map.version == version and slot_map.owner_of(slot) == endpoint

    def has_moved(self, slot, place):
        """Whether the map is newer than what the place's session knows, and its slot is not there by it."""
        slot_map = self._map
        return (slot_map is not None and slot_map.version > place.session.map_version and
                (slot_map.owner_of(slot), slot_map.epoch_of(slot)) != (place.session.address, place.epoch))

    def epoch_of(self, slot, version):
        """The slot's in that version of the map; None where the map here is another."""
        slot_map = self._map
        if version == 0:
            return 0
        return slot_map.epoch_of(slot) if slot_map and slot_map.version == version else None

    def learn_owner(self, slot, word):
        """False where the map must be read first."""
        endpoint = self._addresses.endpoint(word)
        with self._guard:
            self._told[slot] = endpoint
        self._lacks_owner |= endpoint is None
        return endpoint is not None

    def refresh_map(self):
        """Fetches the map where a session has heard of another version, or its node may be gone. Who is asked
        is told who does not answer: that is how a cluster learns that clients cannot reach a node."""
        silent = next((session for session in self._usable() if session.is_silent()), None)
        may_be_alone = self._map is not None and any(session.map_version == 0 for session in self._usable())
        if silent is None and self.is_up_to_date() and not self._lacks_owner and not may_be_alone:
            return
        try:
            fetched = self._fetch_map(self._best_informed() or self.session_for(None), silent)
        except DriftlockError:
            return
        if fetched is not None and not self._is_outdated(fetched):
            with self._guard:
                # Who has got slots again is back: the locks in them cannot wait until it is no longer avoided.
                for endpoint in fetched.serving() - (self._map or fetched).serving():
                    self._avoided.pop(endpoint, None)
                self._map, self._lacks_owner = fetched, False
                self._told.clear()
        # The map may have been here before the silence was noticed.
        self._leave_the_dead()

    def _is_outdated(self, fetched: SlotMap) -> bool:
        """A node may lag behind the map that is here. Versions also begin again if a service is set up anew, so an
        older map is taken once no lock and no session rests on a newer one."""
        return fetched.version < self._version() and (
            self.holds_locks() or any(each.held() and each.map_version > fetched.version
                                      for each in self.open_sessions()))

    # Another may be with a node that has died, and not know it yet.
    def _best_informed(self) -> Session | None:
        newer = [each for each in self._usable() if each.map_version > self._version() and not each.is_silent()]
        return max(newer, key=lambda each: each.map_version, default=None)

    # What was asked of a node that is silent and serves nothing any more is asked again elsewhere.
    def _leave_the_dead(self):
        with self._guard:
            slot_map, sessions = self._map, [each for each in self._sessions.values() if each.held()]
        for session in sessions:
            gone = session.is_silent() or not session.is_usable()  # another machine may answer at its address
            if gone and slot_map and session.address not in slot_map.serving():
                with self._guard:
                    self._avoided[session.address] = clocks.local_ns() + _AVOID_NS
                session.forget()

    def replace_doubted(self):
        """A session that its node says it does not know is over as soon as a new one is open there: what was
        asked in it is asked again. Whether none is left."""
        self._leave_the_dead()
        with self._guard:
            doubted = [endpoint for endpoint, session in self._sessions.items()
                       if session.held() and not session.is_usable()]
        for endpoint in doubted:
            try:
                self._session_with(endpoint, _ASK_S)
            except NodeSilent:
                return False
        return True

    def is_up_to_date(self):
        """Whether no session has heard of a newer map than the one here."""
        return max((session.map_version for session in self._usable()), default=0) <= self._version()

    def _usable(self):
        with self._guard:
            sessions = list(self._sessions.values())
        return [session for session in sessions if session.is_usable()]

    def _version(self):
        return self._map.version if self._map else 0

    def close(self, timeout_s=2.0):
        with self._guard:
            sessions, self._sessions, self._closed = list(self._sessions.values()), {}, True
        for session in sessions:
            session.close(timeout_s)

    def leave_to_parent(self):
        """In a process that was forked."""
        sessions, self._sessions = list(self._sessions.values()), {}
        for session in sessions:
            session.leave_to_parent()

    def _fetch_map(self, session, silent):
        """None where it is the one that is here, or changes while it is read."""
        text, version = b"", None
        while True:
            asked = {"start": len(text), "silent_owner": self._addresses.word(silent.address) if silent else 0}
            call, = session.call_all(Op.SLOT_MAP, [asked], _ASK_S)
            if call is None:
                raise NodeSilent("the map was not told")
            reply = call.reply
            if reply.status == Status.OK and reply.map_version == 0 and reply.holders == 1:  # it has left its cluster
                with self._guard:
                    self._map = None
                    self._told.clear()
            version = version or reply.map_version
            if (reply.status != Status.OK or version == 0 or reply.map_version != version or
                    (version == self._version() and not self._lacks_owner)):
                return None
            text = (text + wire.bodies(call.more))[:reply.token]
            if len(text) == reply.token:
                return SlotMap(version, text, self._addresses)

    def _session_with(self, endpoint, open_within_s):
        with self._guard:
            found = self._sessions.get(endpoint)
        if found is not None and found.is_usable():
            return found
        if self._closed:  # under a call that waits
            raise DriftlockError("this client is closed")
        try:
            fresh = Session(endpoint, open_within_s=open_within_s, next_address=self._next_address, **self._session)
        except NodeSilent:
            self._names.resolve_again()
            with self._guard:
                self._avoided[endpoint] = clocks.local_ns() + _AVOID_NS
            raise
        with self._guard:
            if self._map is None:
                self._addresses.prefer_family_of(endpoint)
            other = None if self._closed else self._sessions.setdefault(endpoint, fresh)
            if other is found and other is not None:
                other = self._sessions[endpoint] = fresh
        if other is not fresh:  # somebody else was quicker
            fresh.close()
        elif found is not None:
            found.forget()
        if other is None:
            raise DriftlockError("this client is closed")
        return other

    def _owner_of(self, slot):
        if slot is None:
            return None
        return self._told.get(slot) or (self._map and self._map.owner_of(slot))

    def _is_avoided(self, endpoint):
        session = self._sessions.get(endpoint)
        if session is not None and session.is_usable():
            return session.is_silent()
        return clocks.local_ns() < self._avoided.get(endpoint, 0)

    def _everybody(self):
        mapped = self._map.endpoints if self._map else []
        return list(dict.fromkeys(self._names.endpoints() + [each for each in mapped if each]))

    # An open session before a new one. Where all are silent the first is as good as any.
    def _anyone(self):
        for endpoint, session in self._sessions.items():
            alone = self._map is None and session.map_version == 0  # it tries other addresses by itself
            if session.held() and (alone or not self._is_avoided(endpoint)):
                return endpoint
        everybody = self._everybody()
        return next((each for each in everybody if not self._is_avoided(each)), everybody[0])
