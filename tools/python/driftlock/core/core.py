"""Core: the interface of the state machine. One thread at a time; each turn starts with set_time() and ends with
step(), after which the caller sends `context.datagrams`."""

from .. import protocol, wire
from ..addresses import Endpoint
from ..wire import Op, Status
from .audit import Audit
from .call import local_reply
from .context import MS, NEVER, Admission, Context
from .grace_term import GraceTerm
from .link import Link
from .locking import Locking
from .operation import Operation
from .router import Router
from .session import Session
from .slot_map import SlotMap
from .will import Farewell, will_of

_TELLING_NS = 1500 * MS  # if a successor does not hear the client by then, it waits for the lease


class Core:
    def __init__(self, context: Context) -> None:
        self.context = context
        self.router = Router(context, self)
        self.grace_term = GraceTerm(context, self.router)
        self._locking = Locking(context, self.router)
        self._holds, self._operations = self._locking.holds, self._locking.operations
        self._successors: dict[Endpoint, None] = {}  # of a failed owner: they wait for this client's reclaims
        self._audits: dict[Session, Audit] = {}
        self._farewell = Farewell(context, None)
        self._is_closing = self._has_used_identity = False
        self._opens_trusted = 1

    def set_time(self, now_ns: int, tai_ns: int) -> None:
        self.context.now_ns, self.context.tai_ns = now_ns, tai_ns
        for link in list(self.router.links.values()):
            link.check_lease()
        self._holds.follow_leases()

    def submit(self, operation: Operation) -> None:
        """If a conversion ends without an answer, the mode of its hold is unknown: the caller must release it."""
        if self._is_closing:
            return operation.tell(local_reply(Status.SESSION_ENDED))
        self._locking.submit(operation)

    def cancel(self, operation: Operation) -> None:
        """Ends an operation without an answer. A later grant is released."""
        self._operations.finish(operation, None)

    def release(self, acquire: Operation, operation: Operation) -> None:
        """Releases `operation.hold`, which `acquire` was granted."""
        hold = operation.hold
        if hold is None or hold.has_ended or acquire is not hold.user:
            return operation.tell(local_reply(Status.NOT_HELD))
        operation.claims = (hold.claim,)
        self._locking.release(operation)

    def set_admission(self, admission: Admission) -> None:
        if admission is not self.context.admission:
            self._operations.set_admission(admission)

    def close(self) -> None:
        if not self._is_closing and self.router.map.version and self._may_tell():
            self._farewell = Farewell(self.context, will_of(self.context, self.router))
        self._is_closing = True
        for hold in list(self._holds.by_token.values()):
            self._holds.end(hold)
        for operation in list(self._operations.active):
            self._operations.finish(operation, local_reply(Status.SESSION_ENDED))
        for link in self.router.links.values():
            link.close()

    def receive(self, data: bytes) -> None:
        if len(data) >= wire.HEADER.size:
            header = protocol.Header.unpack(data)
            for link in list(self.router.links.values()):
                link.receive(header.session_id, header.nonce, data)
            self._holds.follow_leases()

    def step(self) -> int:
        """Does what is due. Returns the local time of the next step."""
        if self._is_closing:
            wake_ns = min((link.send() for link in self.router.links.values() if link.session), default=NEVER)
            return wake_ns if self.is_closed() else min(wake_ns, self._farewell.send())
        self._holds.step()
        self._operations.step()
        self._tell_successors()
        self._change_identity_if_free()
        wake_ns = min(self._locking.early.step(), self.router.step())
        for link in list(self.router.links.values()):
            if link.session and self._holds.by_token and self._holds.attachment_of(link.session).holds:
                link.session.keep_grace()
            wake_ns = min(wake_ns, link.send())
        return min(wake_ns, self._holds.due_ns, self._operations.due_ns())

    def is_open(self) -> bool:
        return bool(self.router.map.serving) and not self._is_closing

    def is_closed(self) -> bool:
        return self._is_closing and not any(link.session for link in self.router.links.values())

    def expects_answers(self) -> bool:
        """To operations or reclaims. The caller should read them all before step(), which repeats requests."""
        return bool(self._operations.active or self._holds.loose)

    def is_idle(self) -> bool:
        return not (self.expects_answers() or any(link.is_busy() for link in self.router.links.values()))

    def _change_identity_if_free(self) -> None:
        """Copies of a process must not stay one incarnation: the death of one would free the other's locks. A copy
        cannot tell that it is one, but it has lost its sessions. An unused identity may predate the copy too, unless it
        is drawn for a handshake that gets a quick answer. The limit doubles, so that a slow path gets a session."""
        if self.holds_locks() or any(link.session and not link.session.is_doubted
                                     for link in self.router.links.values()):
            self._has_used_identity, self._opens_trusted = True, 1
            return
        counts = [count for link in self.router.links.values() if (count := link.opens_for_cookie()) is not None]
        was_slow = any(count > self._opens_trusted for count in counts)
        if was_slow:
            self._opens_trusted *= 2
        if self._has_used_identity or not counts or was_slow:
            self._has_used_identity, self.context.identity = False, self.context.random(8)

    def _tell_successors(self) -> None:
        """docs/protocol.md, "Reclaim complete"."""
        if self._holds.loose:
            return
        words = [Operation(Op.RECLAIM_COMPLETE, node=node, argument=self.router.map.version, patience_ns=_TELLING_NS)
                 for node in self._successors]
        self._successors.clear()
        for link in self.router.links.values():
            if link.awaited_life:
                words.append(Operation(Op.RECLAIM_COMPLETE, node=link.address, token=link.awaited_life,
                                       patience_ns=_TELLING_NS))
                link.awaited_life = 0
        for word in words if self._may_tell() else ():
            self._locking.submit(word)

    def _may_tell(self) -> bool:
        """Whether successors may stop waiting for this client. A lost lock must stay taken for its delay."""
        return not (self.context.settings.lock_delay_ms and self._locking.has_lost_locks)

    # -- router.MapListener

    def holds_locks(self) -> bool:
        return bool(self._holds.by_token)

    def holds_locks_at(self, link: Link) -> bool:
        return bool(self._holds.loose or (link.session and self._holds.attachment_of(link.session).holds))

    def map_changed(self, former: SlotMap) -> None:
        slot_map = self.router.map
        self._holds.map_changed()
        self._locking.follow_holds()
        self._operations.map_changed()
        if slot_map.version and any(node in self.router.links for node in former.serving
                                    if node not in slot_map.serving):
            slots = zip(slot_map.owners, slot_map.epochs, former.epochs, strict=True)
            self._successors.update((owner, None) for owner, epoch, before in slots if owner and epoch != before)

    def session_ended(self, session: Session) -> None:
        self._audits.pop(session, None)
        self._holds.session_ended(session)
        self._locking.follow_holds()

    def renewed(self, link: Link, reply: protocol.RenewReply) -> None:
        if reply.lost_token:
            self.lock_revoked(reply.lost_token)
        if (session := link.session) and not self._is_closing:
            audit = self._audits.setdefault(session, Audit(session, self._locking))
            should_agree = not reply.lost_token and reply.map_version == self.router.map.version
            audit.compare(reply, should_agree, self.context.now_ns)

    def lock_revoked(self, token: int) -> None:
        self._holds.revoke(token)

    def asked_to_step_down(self, token: int) -> None:
        if hold := self._holds.by_token.get(token):
            hold.should_step_down = True

    def grant_recalled(self, link: Link, token: int, body: bytes) -> None:
        if len(body) >= protocol.GROUP_NAME_LAYOUT.size:
            name, key = protocol.GroupName.unpack(body), body[protocol.GROUP_NAME_LAYOUT.size:]
            self._locking.early.recalled(link, token, (name.namespace_id, key[:name.key_length]))
