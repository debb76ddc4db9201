"""For peers.py: the ways in which C++ programs take locks, and the ratios between them."""

import re
import statistics
from collections.abc import Container
from typing import Any, NamedTuple

from markdown_tables import table

LIBRARY, ASLEEP = "driftlock, C++ library", "driftlock, node sleeping"
TIME, RATE, PROCESSOR = "acquire_p50_us", "pairs_per_second", "processor_us_per_pair"
FIGURES = {TIME: "time of an acquire", RATE: "pairs a second", PROCESSOR: "client's processor time"}
POLLS = "--spin-us 100"
Lines = list[dict[str, Any]]  # the JSON of peers.py


class Use(NamedTuple):
    service: str
    name: str
    options: str = ""  # of bench_pairs

    def command(self, bench: str, seconds: float, service: list[str]) -> list[str]:
        return [bench, "--seconds", str(seconds), *service, *self.options.split()]


PIPELINES = [  # as many operations as the peers get at once
    Use(LIBRARY, "C++, pipelined", "--batch 1024"),
    Use(LIBRARY, "C++, 1,024 begun", "--batch 1024 --callbacks"),
]
# A machine's speed may change within seconds. So these run in this order, each beside its peer, and more often.
NEIGHBOURS = [
    Use(LIBRARY, "C++"),
    Use("redis", "Redis, blocking", "--threads"),
    Use(ASLEEP, "C++, node sleeping"),
]
USES = [
    *NEIGHBOURS,
    Use(LIBRARY, "C++, polling", POLLS),
    Use(LIBRARY, "C++, nowait", "--nowait"),
    Use(LIBRARY, "C++, nowait, polling", f"--nowait {POLLS}"),
    *PIPELINES,
    Use(LIBRARY, "C++, 240 pipelined", f"--batch 240 {POLLS}"),
    Use(LIBRARY, "C++, 32 threads", "--connections 32"),
    Use(LIBRARY, "C++, 240 begun", "--batch 240 --callbacks"),
    Use(LIBRARY, "C++, 16,000 begun", "--batch 16000 --callbacks"),
    Use(ASLEEP, "C++, pipelined, sleeping", "--batch 1024"),
    Use("driftlock, kernel socket", "minimal, 60 under way", "--connections 5 --batch 12"),
    Use("driftlock, AF_XDP", "C++ over AF_XDP", f"--library {POLLS}"),
    Use("driftlock, memif", "C++ over memif", f"--library {POLLS}"),
    Use("redis", "Redis, 32 threads", "--threads --connections 32"),
]
# The benchmark's own clients, which have the names of their services, poll.
RATIOS = [
    (TIME, "C++, polling", "driftlock, kernel socket"),
    (TIME, "C++", "driftlock, kernel socket"),
    (TIME, "C++, polling", "redis"),
    (TIME, "C++", "Redis, blocking"),
    (TIME, "C++, node sleeping", "Redis, blocking"),
    (PROCESSOR, "C++, node sleeping", "Redis, blocking"),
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
]


def is_one_at_a_time(use: str) -> bool:
    return not re.search("threads|pipelined|begun|under way", use)


def figures_by_use(lines: Lines) -> dict[str, dict[str, float]]:
    return {name: figures for line in lines for name, figures in line["programs"].items()}


def uses_table(lines: Lines, only: Container[str] | None = None) -> str:
    return table(["client", "acquire, p50", "pairs of acquire and release a second", "processor time for a pair"], [
        [use, f"{each[TIME]:,.1f} us" if is_one_at_a_time(use) else "", f"{each[RATE]:,.0f}",
         f"{each[PROCESSOR]:,.1f} us" if each[PROCESSOR] else ""] for use, each in figures_by_use(lines).items()
        if only is None or use in only])


def ratios_table(lines: Lines) -> str:
    """Each ratio is the median of the rounds' ratios."""
    rounds = {name: results for line in lines for name, results in line["rounds"].items()}

    def row(figure: str, ours: str, theirs: str) -> list[str]:
        ratios = sorted(one[figure] / other[figure] for one, other in zip(rounds[ours], rounds[theirs], strict=False))
        low, high = ratios[len(ratios) // 4], ratios[len(ratios) * 3 // 4]
        return [ours, theirs, FIGURES[figure], f"{statistics.median(ratios):.2f} ({low:.2f} to {high:.2f})"]

    return table(["client", "beside", "figure", "ratio"],
                 [row(*each) for each in RATIOS if each[1] in rounds and each[2] in rounds])


def print_uses(lines: Lines) -> None:
    print("", uses_table(lines), "", ratios_table(lines), sep="\n")
