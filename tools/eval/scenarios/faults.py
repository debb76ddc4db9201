"""The ways in which a client dies. Each is one process whose fault grows for `length_s`, and then ends it."""

import os
import random
import signal
import time
from collections.abc import Sequence

from limits import Group, disk_of
from stage import Stage, tai_ns


def between(first: float, last: float, part: float) -> float:
    """Interpolates geometrically."""
    return float(first * (last / first) ** part)


class Fault:
    """The base class models a deploy: the process is killed without a warning."""
    kind = "deploy"
    sudden = True
    controller = ""

    def __init__(self, stage: Stage, server: str, name: str, arguments: Sequence[object], length_s: float) -> None:
        self.stage, self.name, self.length_s = stage, name, length_s
        self.began_ns = self.ended_ns = 0
        self.file = stage.folder / f"{name}.data"
        self._grown_s = 0.0
        if self.controller:
            self.group = Group(self.controller, name)
            stage.callback(self.group.remove)
        self.process = stage.worker(server, name, [*arguments, *self.prepare()],
                                    self.group.enter if self.controller else None)

    def prepare(self) -> list[object]:
        """Further arguments of the worker."""
        return []

    def begin(self) -> None:
        self.began_ns = tai_ns()
        self.process.send_signal(signal.SIGUSR1)

    def part(self) -> float:
        return (tai_ns() - self.began_ns) / 1e9 / self.length_s

    def tick(self) -> None:
        """Called many times a second while the fault lasts."""
        if time.monotonic() - self._grown_s >= self.length_s / 30:
            self._grown_s = time.monotonic()
            self.grow(min(self.part(), 1.0))

    def grow(self, part: float) -> None:
        pass

    def is_due(self) -> bool:
        return self.part() >= 1

    def end(self) -> None:
        """Ends the process; by default as a supervisor would."""
        self.process.kill()

    def free(self) -> None:
        """Lifts the fault, so that the process can be killed."""

    def write_file(self, size: int) -> None:
        """The file is evicted from the cache, so that its pages count against their reader."""
        self.stage.callback(self.file.unlink)
        with open(self.file, "wb") as file:
            file.write(os.urandom(size))
            file.flush()
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Memory(Fault):
    """It leaks, in 32 MiB. The kernel evicts the 12 MiB that it works on, and then kills it."""
    kind, sudden, controller = "memory", False, "memory"
    LIMIT = 32 << 20

    def prepare(self) -> list[object]:
        self.write_file(12 << 20)
        self.group.limit_memory(self.LIMIT)
        return ["--work", "memory", "--file", self.file, "--leak", self.LIMIT / self.length_s]

    def is_due(self) -> bool:
        return self.process.poll() is not None


class Pauses(Fault):
    """It is stopped about every second, as by a collector: for 20 ms at first, for 5 s at last."""
    kind, sudden = "pauses", False
    _change_s, _stopped = 0.0, False

    def tick(self) -> None:
        if time.monotonic() < self._change_s:
            return
        self._stopped = not self._stopped
        self.process.send_signal(signal.SIGSTOP if self._stopped else signal.SIGCONT)
        lasts_s = between(0.02, 5, min(self.part(), 1)) if self._stopped else 1
        self._change_s = time.monotonic() + lasts_s * random.uniform(0.5, 1.5)

    def end(self) -> None:
        self.process.send_signal(signal.SIGSTOP)


class Processor(Fault):
    """Its share of a processor falls from a fifth to a thousandth."""
    kind, sudden, controller = "processor", False, "cpu"

    def prepare(self) -> list[object]:
        return ["--work", "cpu"]

    def grow(self, part: float) -> None:
        self.group.limit_processor(between(0.2, 0.001, part))


class Disk(Fault):
    """Its reading falls from 1 MB to 4 kB a second, and then hangs."""
    kind, sudden, controller = "disk", False, "blkio"

    def prepare(self) -> list[object]:
        self.write_file(16 << 10)
        self.disk = disk_of(self.file)
        return ["--work", "disk", "--file", self.file]

    def grow(self, part: float) -> None:
        self.group.limit_reading(self.disk, round(between(1e6, 4e3, part)))

    def end(self) -> None:
        self.group.limit_reading(self.disk, 2)

    def free(self) -> None:
        self.group.limit_reading(self.disk, None)


class Network(Fault):
    """The router loses 2% of its datagrams at first, 80% at last, and then all."""
    kind, sudden = "network", False

    def _lose(self, share: float) -> None:
        opened = [each for each in self.stage.read_events() if each.name == self.name and each.what == "opened"]
        self.stage.lose(opened[-1].session, share)

    def grow(self, part: float) -> None:
        self._lose(between(0.02, 0.8, part))

    def end(self) -> None:
        self._lose(1)


class Loop(Fault):
    """Within a hold it takes and frees another lock without end, on 2% of a processor."""
    kind, controller = "loop", "cpu"

    def prepare(self) -> list[object]:
        return ["--loops"]

    def begin(self) -> None:
        self.group.limit_processor(0.02)
        super().begin()


GROWING: list[type[Fault]] = [Memory, Pauses, Processor, Disk, Network, Loop]
KINDS: list[type[Fault]] = [*GROWING, Fault]
