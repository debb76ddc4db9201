"""libdriftlock's functions for this package (src/api/python_binding.cpp)."""

import asyncio
import contextlib
import ctypes
import functools
import os
import pathlib
import select
import struct
import threading
import weakref
from ctypes import POINTER, c_char_p, c_int, c_int64, c_size_t, c_uint64, c_void_p
from types import SimpleNamespace
from typing import Any

from . import green
from .answered import Answered
from .errors import DriftlockError, NodeSilent, Refused, WrongArgument
from .loop_reader import LoopReader
from .wire import RECORD_BYTES, Status

NO_ANSWER, INVALID, PENDING = -1, -2, -3
# op, mode, whether it may block, index of the hold, permits, permits_max, wait_ns, hold_ns, length of the name
question = struct.Struct("=BB?BHHqqH").pack
library = SimpleNamespace()  # filled by load()
_Record = ctypes.c_char * RECORD_BYTES
_Numbers = POINTER(c_uint64)
_IGNORED_LENGTH = ctypes.pointer(c_size_t())


def in_loop(asked: bytes) -> bytes:
    """The same question from an event loop that has a LoopReader."""
    return b"%b\2%b" % (asked[:2], asked[3:])


class Settings(ctypes.Structure):
    _fields_ = [("servers", c_char_p), ("key", c_char_p), ("key_file", c_char_p), ("description", c_char_p),
                ("client_id", c_uint64), ("term_ns", c_int64), ("patience_ns", c_int64),
                ("lock_delay_ms", ctypes.c_uint32), ("namespace_id", ctypes.c_uint16), ("encrypt", ctypes.c_bool),
                ("early_grants", ctypes.c_bool)]


class Terms(ctypes.Structure):
    _fields_ = [("resume_within_ns", c_int64), ("connect_ns", c_int64), ("bell", c_int)]


class Call(ctypes.Structure):
    """One operation. Once it is freed it is cancelled, and what it was granted is released. load() sets its
    __del__ to the library's function itself: a signal handler could interrupt a finalizer written in Python."""
    _fields_ = [("call", c_void_p), ("id", c_uint64)]

    def text(self) -> bytes:
        """The reply and what follows it, or why there is none."""
        length = c_size_t()
        return ctypes.string_at(library.text(self, length), length.value)

    def reply(self) -> bytes:
        """The reply alone, which costs less. The node must have answered."""
        return _Record.from_address(library.text(self, _IGNORED_LENGTH)).raw


_CALL = POINTER(Call)
_SIGNATURES: dict[str, tuple[Any, ...]] = {  # the result, then the arguments
    "open": (c_void_p, POINTER(Settings), POINTER(Terms), _CALL),
    "next": (c_uint64, c_void_p),
    "descriptor": (c_int, c_void_p),
    "receive": (c_int, c_void_p, POINTER(_Numbers)),
    "send": (None, c_void_p),
    "end_waits": (None, c_void_p),
    "end": (None, c_void_p),
    "close": (None, c_void_p),
    "disconnect": (None, c_void_p),
    "ask": (c_int, c_void_p, _CALL, c_char_p, _CALL),
    "held": (c_int, c_void_p, _CALL),
    "list": (c_int, c_void_p, _CALL, c_char_p, c_size_t),
    "outcome": (c_int, _CALL),
    "text": (c_void_p, _CALL, POINTER(c_size_t)),
    "token": (c_uint64, _CALL, c_int),
    "left_ns": (c_int64, _CALL, c_int),
    "is_granted": (ctypes.c_bool, _CALL, c_int),
    "extend": (ctypes.c_bool, _CALL, c_int),
    "may_resume": (ctypes.c_bool, _CALL, c_int),
    "prepare_work": (c_int64, c_void_p, c_int64),
    "begin_work": (ctypes.c_bool, _CALL, c_int, c_int64),
    "limit": (None, _CALL, c_int, c_int64),
    "should_step_down": (ctypes.c_bool, _CALL, c_int),
    "give_up": (None, _CALL, c_int),
    "free": (None, _CALL),
}
_NEVER_WAIT = "outcome", "text", "token", "is_granted", "should_step_down"  # so they keep the interpreter's lock


def _find() -> ctypes.CDLL:
    """The wheel's own library, or the system's if the wheel has none that runs here."""
    folder = pathlib.Path(__file__).with_name("lib")
    try:
        return ctypes.CDLL(str(folder / "libdriftlock.so.1"))
    except OSError:
        return ctypes.CDLL("libdriftlock.so.1")


@functools.cache
def load() -> None:
    """DRIFTLOCK_LIBRARY may be the library's path."""
    named = os.environ.get("DRIFTLOCK_LIBRARY")
    found = ctypes.CDLL(named) if named else _find()
    for name, signature in _SIGNATURES.items():
        kind: Any = ctypes.PYFUNCTYPE if name in _NEVER_WAIT else ctypes.CFUNCTYPE
        setattr(library, name, kind(*signature)((f"driftlock_python1_{name}", found)))
    as_method = ctypes.PYFUNCTYPE(ctypes.py_object, ctypes.py_object)(("PyInstanceMethod_New", ctypes.pythonapi))
    setattr(Call, "__del__", as_method(library.free))


class Connection:
    """A client of the library, and a thread that delivers late answers."""
    pointer: int | None = None
    _library, _close_file = library, staticmethod(os.close)  # the module's names may be gone before __del__ runs
    _bell = -1  # tells a greenlet that library.next() would not block

    def __init__(self, settings: Settings, resume_within_ns: int, connect_ns: int) -> None:
        self.may_block = not green.is_patched()
        if not self.may_block:
            self._bell = os.eventfd(0, os.EFD_CLOEXEC | os.EFD_SEMAPHORE)  # type: ignore[attr-defined]
        failure = Call()
        self.pointer = green.call(library.open, settings, Terms(resume_within_ns, connect_ns, self._bell), failure)
        if self.pointer is None:
            outcome, why = library.outcome(failure), failure.text().decode(errors="replace")
            if outcome == INVALID:
                raise WrongArgument(why)
            raise NodeSilent(why) if outcome == NO_ANSWER else Refused("a session", Status(outcome), why)
        self._process = os.getpid()
        self._waiting: dict[int, Answered] = {}
        self._readers: weakref.WeakValueDictionary[int, LoopReader] = weakref.WeakValueDictionary()  # by loop
        self._is_closing = self._ended = False
        self.thread = threading.Thread(target=self._run, name="driftlock", daemon=True)
        self.thread.start()

    def __del__(self) -> None:
        if self.pointer is not None:
            self._library.disconnect(self.pointer)
        if self._bell >= 0:
            self._close_file(self._bell)

    def end_waits(self) -> None:
        self._is_closing = True
        library.end_waits(self.pointer)

    def end(self) -> None:
        """Its thread closes the sessions, and ends."""
        library.end(self.pointer)

    def wait(self, call: Call) -> int:
        """The outcome of a pending call."""
        self._expect(call).wait()
        return self._outcome(call)

    def reader(self) -> LoopReader | None:
        """That of the running loop."""
        loop = asyncio.get_running_loop()
        reader = self._readers.get(id(loop))
        if reader is not None and reader.is_open():
            return reader
        if self.may_block and not self._ended:
            with contextlib.suppress(OSError):  # no descriptor is left
                reader = self._readers[id(loop)] = LoopReader(
                    loop, library.descriptor(self.pointer), self._receive, lambda: library.send(self.pointer))
                return reader
        return None

    async def wait_async(self, call: Call, reader: LoopReader | None) -> int:
        if reader is not None:
            reader.waiters += 1
        try:
            await self._expect(call).wait_async(lambda: library.free(call))
        finally:
            if reader is not None:
                reader.waiters -= 1
        return self._outcome(call)

    def _receive(self, loop: asyncio.AbstractEventLoop) -> int:
        numbers = _Numbers()
        count: int = library.receive(self.pointer, numbers)
        for number in numbers[:max(count, 0)]:
            self._tell(number, loop)
        return count

    def _outcome(self, call: Call) -> int:
        if self._ended or ((outcome := library.outcome(call)) == NO_ANSWER and self._is_closing):
            raise DriftlockError("this client is closed")
        return outcome

    def _expect(self, call: Call) -> Answered:
        answered = self._waiting[call.id] = Answered()
        if self._ended or library.outcome(call) != PENDING:
            self._tell(call.id)
        return answered

    def _tell(self, number: int, running_loop: asyncio.AbstractEventLoop | None = None) -> None:
        answered = self._waiting.pop(number, None)
        if answered is not None:
            answered.set(running_loop)

    def _run(self) -> None:
        while number := self._next():
            self._tell(number)
        self._ended = True
        for number in list(self._waiting):
            self._tell(number)
        for each in self._readers.valuerefs():
            if reader := each():
                reader.close_soon()
        library.close(self.pointer)

    def _next(self) -> int:
        if self._bell >= 0:
            select.select([self._bell], [], [])
            if os.getpid() != self._process:  # a greenlet survives a fork, and the bell is the parent's
                return 0
            os.read(self._bell, 8)
        number: int = library.next(self.pointer)
        return number
