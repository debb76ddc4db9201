"""A lease in local time. docs/protocol.md, "Leases"."""

from dataclasses import dataclass

from ..wire import UNKNOWN_ERROR, Header


@dataclass(slots=True)
class Deadline:
    """A local time that several holds can share. Any thread may read it."""
    until_ns: int


class Lease:
    """Bounds the node's clock by the narrowest exchange. If the node counts another step, or an exchange contradicts
    the bounds, the bounds start again. A step never lengthens the lease."""

    def __init__(self, drift: float, header: Header, sent_ns: int, now_ns: int, steps: int = 0) -> None:
        self._drift = drift
        self._steps = steps
        self._upper, self._lower = self._bounds(header, sent_ns, now_ns)
        self._end_ns = 0  # by the node's clock
        self.until_ns = 0
        self.stepped_ns: int | None = None  # local: when the last step was seen
        self._is_late = False  # the last exchange began before that

    def learn_clock(self, header: Header, sent_ns: int, now_ns: int, steps: int = 0) -> None:
        self._is_late = self.stepped_ns is not None and sent_ns <= self.stepped_ns
        if header.error_ns == UNKNOWN_ERROR:
            return
        upper, lower = self._bounds(header, sent_ns, now_ns)
        latest, known_latest = self._latest(upper, now_ns), self._latest(self._upper, now_ns)
        known_earliest = self._earliest(now_ns)
        is_counted, self._steps = steps != self._steps, steps
        stepped = is_counted or lower[0] > known_latest or latest < known_earliest
        if stepped or latest < known_latest:
            self._upper = upper
        if stepped or lower[0] > known_earliest:
            self._lower = lower
        if stepped:
            self.stepped_ns, self._is_late = now_ns, False
            if not is_counted:  # a node that counts a step has moved the lease's end by it
                self.until_ns = min(self.until_ns, self.local_time_of(self._end_ns))
            # By the upper bound, the next and narrower exchange would lengthen the lease.
            self._end_ns = min(self._end_ns, self._earliest(self.until_ns))
        else:
            self.extend(self._end_ns)

    def believed(self, end_ns: int, is_pushed: bool) -> int:
        """Limits a lease end that may be by the node's clock before a step. The end came with the last exchange, or
        with a push, whose age is not known."""
        return min(end_ns, self._end_ns) if self.stepped_ns is not None and (is_pushed or self._is_late) else end_ns

    def extend(self, end_ns: int) -> None:
        self._end_ns = max(self._end_ns, end_ns)
        self.until_ns = max(self.until_ns, self.local_time_of(self._end_ns))

    def local_time_of(self, node_ns: int) -> int:
        """The first local time at which the node's clock may show `node_ns`."""
        return self._upper[1] + int((node_ns - self._upper[0]) / (1 + self._drift)) - 1

    def was_set(self, header: Header, now_ns: int, steps: int) -> bool:
        return header.error_ns != UNKNOWN_ERROR and (
            steps != self._steps or header.time_ns - header.error_ns > self._latest(self._upper, now_ns))

    def _bounds(self, header: Header, sent_ns: int, now_ns: int) -> tuple[tuple[int, int], tuple[int, int]]:
        """The upper and the lower bound, each as the node's time and the local time."""
        return ((header.time_ns + header.error_ns, sent_ns),
                (header.time_ns - header.error_ns + int(header.residence_ns * (1 - self._drift)), now_ns))

    def _earliest(self, local_ns: int) -> int:
        return self._lower[0] + int((local_ns - self._lower[1]) * (1 - self._drift))

    def _latest(self, upper: tuple[int, int], local_ns: int) -> int:
        return upper[0] + int((local_ns - upper[1]) * (1 + self._drift)) + 1
