"""EarlyGrants: a node may answer a release with the next grant of the same lock. docs/protocol.md, "Early grants".

Invariant: no acquire of a lock is sent while its early grant is listed here. The node would answer with that grant."""

from collections import Counter, deque
from collections.abc import Callable

from ..protocol import ReleaseReply
from ..wire import Mode, Op, Reply, Status
from .call import Name
from .context import MS, NEVER, Context
from .hold import Claim, Hold
from .holds import Holds
from .link import Link
from .operation import Operation

_GRANTS_MAX = 4096
_UNTOLD_NS = 25 * MS  # a query does not show the hold before the node is told


class EarlyGrants:
    def __init__(self, context: Context, holds: Holds, submit: Callable[[Operation], None]) -> None:
        self._context, self._holds, self._submit = context, holds, submit
        self._grants: dict[Name, Hold] = {}  # those that the node takes for unused
        self._expected: dict[Name, int] = {}  # the token whose release may bring one
        self._acquires = Counter[Name]()  # under way
        self._untold: deque[tuple[int, Hold]] = deque()
        self._telling: set[Hold] = set()

    def count_acquire(self, operation: Operation, change: int) -> None:
        for claim in operation.claims:
            self._expected.pop(claim.name, None)
            self._acquires[claim.name] += change
            if not self._acquires[claim.name]:
                del self._acquires[claim.name]

    def expect(self, hold: Hold) -> bool:
        """Whether the release of `hold` may ask for an early grant."""
        if (not self._context.settings.early_grants or hold.claim.mode != Mode.EXCLUSIVE or
                hold.claim.name in self._acquires or len(self._grants) >= _GRANTS_MAX):
            return False
        self._expected[hold.claim.name] = hold.token
        return True

    def released(self, hold: Hold, link: Link, reply: Reply) -> None:
        """An ignored grant does no harm: the node recalls it, or answers an acquire with it."""
        self.forget(hold)
        if self._expected.pop(hold.claim.name, None) == hold.token and reply.status == Status.OK:
            offer = ReleaseReply.unpack(reply.pack())
            if offer.next_token and (
                    grant := self._holds.granted(hold.claim, (offer.next_token, offer.next_ticket), link, reply)):
                self._grants[hold.claim.name] = grant
                self._holds.add(grant)
                if grant in self._holds.loose:
                    self._give_back(grant)

    def forget(self, hold: Hold) -> None:
        """The node knows that the grant is used or over."""
        self._telling.discard(hold)
        if self._grants.get(hold.claim.name) is hold:
            del self._grants[hold.claim.name]

    def untold(self) -> list[Hold]:
        return list(self._grants.values())

    def take(self, claim: Claim) -> Hold | None:
        grant = self._grants.get(claim.name)
        if grant is None or grant.user or claim.mode != Mode.EXCLUSIVE or not self._holds.is_attached(grant):
            return None
        self._untold.append((self._context.now_ns + _UNTOLD_NS, grant))
        return grant

    def make_way(self, claims: tuple[Claim, ...]) -> bool:
        """Whether these locks may be asked for now."""
        for claim in claims:
            if claim.name in self._grants:
                self._settle(self._grants[claim.name])
        return not any(claim.name in self._grants for claim in claims)

    def recalled(self, link: Link, token: int, name: Name) -> None:
        if self._expected.get(name, token) < token:  # the recall has overtaken the grant
            del self._expected[name]
        if name in self._grants and self._grants[name].token == token:
            self._settle(self._grants[name])
        elif token not in self._holds.by_token:
            self._give_back(self._holds.missed(name, token, link))

    def drop_loose(self) -> None:
        """A new owner cannot recall a grant that has moved to it."""
        for grant in list(self._grants.values()):
            if grant in self._holds.loose and not grant.user:
                self._give_back(grant)

    def step(self) -> int:
        """Tells the nodes of holds that last. Returns when to call again."""
        while self._untold and (self._untold[0][0] <= self._context.now_ns or self._untold[0][1].has_ended):
            grant = self._untold.popleft()[1]
            if self._grants.get(grant.claim.name) is grant:
                self._settle(grant)
        return self._untold[0][0] if self._untold else NEVER

    def _settle(self, grant: Hold) -> None:
        if grant.has_ended or grant in self._telling:
            return
        if not grant.user:
            return self._give_back(grant)
        self._telling.add(grant)
        self._submit(Operation(Op.ADVANCE, (grant.claim,), grant))

    def _give_back(self, grant: Hold) -> None:
        self._holds.end(grant)
        self.forget(grant)  # an acquire may overtake a recall, which frees only what is unused
        self._submit(Operation(Op.RECALL, (grant.claim,), grant))
