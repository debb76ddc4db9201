"""What the pure client gives back if the program does not get it, or forgets it."""

import weakref
from collections.abc import Callable
from typing import Any


class Pending:
    """What a program has asked for and has not got as a Lock yet."""

    def __init__(self) -> None:
        self._last: tuple[Any, Any] | None = None
        self.early: tuple[Any, dict[str, Any]] | None = None  # a session, and the release of its early grant
        self.turn: Callable[[], None] | None = None  # ends the turn: see turns.py
        self.shares: list[Share] = []

    def watch(self, session: Any, call: Any) -> None:
        self._last = session, call

    def hand_over(self) -> None:
        """The keeper has the holds now: from here on they are given back through `shares`."""
        self._last = self.early = self.turn = None

    def give_back(self) -> None:
        if self._last is not None:
            self._last[0].give_up(self._last[1])
        if self.early is not None:
            self.early[0].release_later(self.early[1])
        self._last = self.early = None

    def abandon(self) -> None:
        """After an exception."""
        self.give_back()
        for share in self.shares:
            share.give_up()
        if self.turn is not None:
            self.turn()


class Share(weakref.ref[Any]):
    """The part that one Grant has in a Hold. It is a weak reference to the Grant, and goes into the keeper's mailbox
    when that is freed. A Hold has several only at a node without separate holds."""
    __slots__ = "hold", "post", "is_over"
    __hash__, __eq__ = object.__hash__, object.__eq__
    hold: Any
    post: Callable[[Any], None]
    is_over: bool

    @property
    def token(self) -> int:
        return self.hold.token

    def left_ns(self) -> int:
        return 0 if self.is_over else self.hold.left_ns()

    def give_up(self) -> None:
        self.is_over = True
        if self in self.hold.shares:
            self.post(self)
