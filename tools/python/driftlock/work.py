"""Work under a lock, for the pure backend: docs/clients.md, "Work under a lock". The library has the same rule."""

from typing import NamedTuple

from .core.context import MS, NEVER, least_gap_ns

LAST_ANSWER_NS = 750 * MS  # a node may hold a grant back for 500 ms, until the lease is on disk


class Work(NamedTuple):
    grace_ns: int = 0
    renewal_gap_ns: int = NEVER


NO_WORK = Work()


def work_of(grace_ns: int, term_ns: int) -> Work:
    """Renewals come earlier by the grace, so that the work outlasts the same outage as a plain lock. `term_ns` is the
    plain term."""
    return Work(grace_ns, max(term_ns // 3 - grace_ns, term_ns // 20, least_gap_ns(term_ns)))


def patience_after(wait_ns: int, patience_ns: int) -> int:
    """How long an acquire waits for its answer after the end of its wait."""
    return min(patience_ns, LAST_ANSWER_NS) if wait_ns > 0 else patience_ns
