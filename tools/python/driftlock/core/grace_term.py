"""GraceTerm: the lease term that a client needs so that its work gets its whole grace.

A third of the plain term, which the client had at first, is available for a grace. If a grace is longer, the client
adds the difference to its term."""

from .context import MS, Context
from .router import Router

_STANDBYS_NS = 10_000 * MS  # in a cluster a node answers with the former term until its standbys know the new one


class GraceTerm:
    def __init__(self, context: Context, router: Router) -> None:
        self._context, self._router = context, router
        self._plain_ns = self._asked_at_ns = 0
        self._before_ns = self._granted_ns = 0  # added to the plain term
        self.longest_grace_ns = 0  # after a refusal

    def fits(self, grace_ns: int) -> bool | None:
        """None while the answer of a node is awaited. True if there is no node to ask."""
        session = next((link.session for link in self._router.links.values() if link.session and link.answers()), None)
        if session is None:
            return True
        asked_ns = self._context.settings.added_term_ns
        if not self._context.has_changed_term:
            self._plain_ns = session.term_ns
        needed_ns, added_ns = self._needed_for(grace_ns), session.term_ns - self._plain_ns
        if needed_ns > asked_ns:
            self._before_ns, self._asked_at_ns = asked_ns, self._context.now_ns
            self._ask(needed_ns)
        if needed_ns <= max(self._granted_ns, added_ns):
            self.keep_for(grace_ns)
            return True
        may_lag = session.map_version != 0 and added_ns <= self._before_ns
        if session.renewed_ns <= self._asked_at_ns + (_STANDBYS_NS if may_lag else 0):
            return None
        self.longest_grace_ns = (added_ns + self._plain_ns // 3) // MS * MS
        self._ask(self._granted_ns)
        return False

    def keep_for(self, grace_ns: int) -> None:
        """The term for this grace stays, whatever else is refused."""
        self._granted_ns = max(self._granted_ns, min(self._context.settings.added_term_ns, self._needed_for(grace_ns)))

    def _needed_for(self, grace_ns: int) -> int:
        """In whole milliseconds, because a node rounds the term."""
        return max(grace_ns - self._plain_ns // 3 + MS - 1, 0) // MS * MS

    def _ask(self, added_ns: int) -> None:
        context = self._context
        context.settings = context.settings._replace(term_ns=self._plain_ns + added_ns, added_term_ns=added_ns)
        context.has_changed_term = True
        for link in self._router.links.values():
            if link.session:
                link.session.renew_by(0)
