"""For peers.py: the ways in which programs take locks, and the ratios between them."""

import functools
import importlib
import pathlib
import sys
from typing import Any, NamedTuple

LIBRARY, ASLEEP = "driftlock, C++ library", "driftlock, node sleeping"
TIME, RATE = "acquire_p50_us", "pairs_per_second"
POLLS = "--spin-us 100"


@functools.cache
def go_pairs(bench: str) -> str:
    """Builds that program beside bench_pairs."""
    here, work = pathlib.Path(__file__).resolve().parent, pathlib.Path(bench).resolve().parent
    sys.path.append(str(here.parents[1] / "tests/clients"))
    importlib.import_module("toolchains").go(work, "build", "-o", work / "go_pairs", here / "go_pairs/main.go")
    return str(work / "go_pairs")


class Use(NamedTuple):
    service: str
    name: str
    options: str = ""  # of bench_pairs
    python: str | None = None  # the environment of python_pairs.py, which runs instead
    is_go: bool = False

    def command(self, bench: str, seconds: float, service: list[str]) -> list[str]:
        program = [go_pairs(bench) if self.is_go else bench]
        if self.python is not None:
            library = pathlib.Path(bench).resolve().parents[2] / "hw/libdriftlock.so"
            program = ["env", f"DRIFTLOCK_LIBRARY={library}", *self.python.split(), "/usr/bin/python3",
                       str(pathlib.Path(__file__).with_name("python_pairs.py"))]
        return [*program, "--seconds", str(seconds), *service, *self.options.split()]


PIPELINES = [  # as many operations as the peers get at once
    Use(LIBRARY, "C++, pipelined", "--batch 1024"),
    Use(LIBRARY, "C++, 1,024 begun", "--batch 1024 --callbacks"),
]
USES = [
    Use(LIBRARY, "C++"),
    Use(LIBRARY, "C++, polling", POLLS),
    Use(LIBRARY, "C++, nowait", "--nowait"),
    Use(LIBRARY, "C++, nowait, polling", f"--nowait {POLLS}"),
    *PIPELINES,
    Use(LIBRARY, "C++, 240 pipelined", f"--batch 240 {POLLS}"),
    Use(LIBRARY, "C++, 32 threads", "--connections 32"),
    Use(LIBRARY, "C++, 240 begun", "--batch 240 --callbacks"),
    Use(LIBRARY, "C++, 16,000 begun", "--batch 16000 --callbacks"),
    Use(LIBRARY, "Python over C", python=""),
    Use(LIBRARY, "pure Python", python="DRIFTLOCK_LIBRARY=none"),
    Use(LIBRARY, "Go", is_go=True),
    Use(LIBRARY, "Go, 64 goroutines", "--connections 64", is_go=True),
    Use(ASLEEP, "C++, node sleeping"),
    Use(ASLEEP, "C++, pipelined, sleeping", "--batch 1024"),
    Use("driftlock, kernel socket", "minimal, 60 under way", "--connections 5 --batch 12"),
    Use("driftlock, AF_XDP", "C++ over AF_XDP", f"--library {POLLS}"),
    Use("driftlock, memif", "C++ over memif", f"--library {POLLS}"),
    Use("redis", "Redis, blocking", "--threads"),
    Use("redis", "Redis, 32 threads", "--threads --connections 32"),
    Use("redis", "redis-py", python=""),
    Use("redis", "redigo", is_go=True),
    Use("redis", "redigo, 64 goroutines", "--connections 64", is_go=True),
]
# The benchmark's own clients, which have the names of their services, poll.
RATIOS = [
    (TIME, "C++, polling", "driftlock, kernel socket"),
    (TIME, "C++", "driftlock, kernel socket"),
    (TIME, "C++, polling", "redis"),
    (TIME, "C++", "Redis, blocking"),
    (TIME, "C++, node sleeping", "Redis, blocking"),
    (RATE, "C++, nowait, polling", "redis"),
    (RATE, "C++, nowait", "Redis, blocking"),
    (RATE, "C++, pipelined", "driftlock, kernel socket, saturated"),
    (RATE, "minimal, 60 under way", "driftlock, kernel socket, saturated"),
    (RATE, "C++, pipelined", "redis, saturated"),
    (RATE, "C++, pipelined", "memcached, saturated"),
    (RATE, "C++, 1,024 begun", "C++, pipelined"),
    (RATE, "C++, 240 begun", "C++, 240 pipelined"),
    (RATE, "C++, pipelined, sleeping", "redis, saturated"),
    (RATE, "C++, 32 threads", "Redis, 32 threads"),
    (RATE, "C++, 16,000 begun", "C++, 240 begun"),
    (TIME, "Python over C", "C++"),
    (TIME, "Python over C", "redis-py"),
    (TIME, "pure Python", "redis-py"),
    (TIME, "Go", "redigo"),
    (RATE, "Go, 64 goroutines", "redigo, 64 goroutines"),
]


def print_uses(lines: list[dict[str, Any]]) -> None:
    found = {name: figures for line in lines for name, figures in line["programs"].items()}
    print(f"\n{'from a program':<24} {'acquire, p50':>14} {'pairs/s':>10} {'processor, a pair':>20}")
    for name, each in found.items():
        print(f"{name:<24} {each[TIME]:>11.1f} us {each[RATE]:>10,.0f} {each['processor_us_per_pair']:>17.1f} us")
    for line in lines:
        found |= {line["service"]: line["one_at_a_time"], line["service"] + ", saturated": line["saturated"]}
    print()
    for figure, ours, theirs in RATIOS:
        if ours in found and theirs in found:
            print(f"{ours} / {theirs}: {found[ours][figure] / found[theirs][figure]:.2f} times the "
                  + ("time of an acquire" if figure == TIME else "pairs a second"))
