#!/usr/bin/python3
"""Pairs of acquire and release a second through every interface, as ratios to a client of Redis in the same program.

usage: [ROUNDS=5] [ONLY=Go,Java] [JSON=FILE] interfaces.py DRIFTLOCKD DRIFTLOCK [single] [cluster]

Each program in interfaces/ stays for all its rounds, so that a compiler can warm up. It reads lines such as
`driftlock 32 new 0.1`: the service, the number of workers, `new` or `repeated` names, and seconds. It answers each
with its pairs a second.
"""

import importlib
import json
import os
import pathlib
import statistics
from collections.abc import Callable
from typing import Any, NamedTuple

from markdown_tables import table
from services import TOP, build, encrypt_sessions, support

netns, runtimes, toolchains = map(importlib.import_module, ("netns", "runtimes", "toolchains"))
PROGRAMS = pathlib.Path(__file__).resolve().with_name("interfaces")
UNLOCK = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"
LOADS = [(workers, names) for names in ("repeated", "new") for workers in (1, 32)]
ROUND_S = 0.1


def _work() -> pathlib.Path:
    return build() / "tests/clients"


def _python(library: str = "") -> list[object]:
    return ["env", f"PYTHONPATH={TOP}/tools/python", f"DRIFTLOCK_LIBRARY={library or build() / 'hw/libdriftlock.so.1'}",
            "/usr/bin/python3", PROGRAMS / "pairs.py"]


def _go() -> list[object]:
    toolchains.go(_work(), "build", "-o", _work() / "go_pairs", PROGRAMS / "pairs.go")
    return [_work() / "go_pairs"]


def _java() -> list[object]:
    jar = runtimes.packed(_work(), "jar")
    toolchains.call("javac", "-cp", jar, "-d", jar.parent, PROGRAMS / "Pairs.java")
    return ["java", "-cp", f"{jar}:{jar.parent}", "Pairs"]


def _rust() -> list[object]:
    os.environ["PKG_CONFIG_PATH"] = str(build() / "meson-uninstalled")
    toolchains.cargo(_work(), "build", "--release", "--example", "pairs")
    return ["env", f"LD_LIBRARY_PATH={build()}/hw", _work() / "rust/release/examples/pairs"]


class Language(NamedTuple):
    beside: str
    command: Callable[[], list[object]]
    styles: dict[str, str]  # by the row's name


LANGUAGES = [
    Language("hiredis", lambda: [build() / "tools/bench/bench_interface"], {"C": "blocking", "C, callbacks": "async"}),
    Language("redigo", _go, {"Go": "blocking"}),
    Language("a bare socket", _java, {"Java": "blocking", "Java, futures": "async"}),
    Language("ioredis", lambda: [*runtimes.node(_work()), PROGRAMS / "pairs.mjs", runtimes.NODE_LINTERS.parent],
             {"Node.js": "async"}),
    Language("redis-py", _python, {"Python": "blocking", "Python, asyncio": "async"}),
    Language("redis-py", lambda: _python("none"), {"pure Python": "blocking", "pure Python, asyncio": "async"}),
    Language("a bare socket", _rust, {"Rust": "blocking", "Rust, futures": "async"}),
]
_ratios: dict[str, dict[str, float]] = {}  # by interface and column
_rates: dict[str, list[str]] = {}  # by interface: its peer, and its rates at one node with repeated names


def _rate(program: Any, *order: object) -> float:
    program.forget()
    program.say(" ".join(map(str, order)))
    return float(program.wait_for(r"^[\d.eE+]+$")[0])


def _compare(program: Any, workers: int, names: str) -> tuple[float, float]:
    """The medians of our rate, and of its ratio to that of Redis."""
    rounds = [[_rate(program, service, workers, names, ROUND_S) for service in ("driftlock", "redis")]
              for _ in range(int(os.environ.get("ROUNDS", "5")))]
    return statistics.median(ours for ours, _ in rounds), statistics.median(ours / theirs for ours, theirs in rounds)


def _measure(service: Any, nodes: int) -> None:
    service.spawn(["redis-server", "--bind", "127.0.0.1", "--save", "", "--dir", service.folder]).wait_for("Ready")
    os.environ["UNLOCK_SCRIPT"] = netns.run(["redis-cli", "script", "load", UNLOCK]).strip()
    only = os.environ.get("ONLY", "").split(",")
    for language in LANGUAGES:
        for name, style in language.styles.items():
            if only != [""] and name.split(",")[0] not in only:
                continue
            with netns.Talker([*language.command(), style]) as program:
                for each in "driftlock", "redis":
                    _rate(program, each, 32, "new", 5 * ROUND_S)
                for workers, names in LOADS:
                    rate, ratio = _compare(program, workers, names)
                    _ratios.setdefault(name, {})[f"{nodes}/{workers}/{names}"] = ratio
                    if (nodes, names) == (1, "repeated"):
                        _rates.setdefault(name, [language.beside]).append(f"{rate:,.0f}")
                program.end_input()
                assert program.wait() == 0, program.output


def case_single(service: Any) -> None:
    encrypt_sessions(service)
    service.start()
    _measure(service, 1)


def case_cluster(service: Any) -> None:
    encrypt_sessions(service)
    service.start_etcd()
    service.three_nodes()
    _measure(service, 3)


def _print_table() -> None:
    def cell(ratios: dict[str, float], nodes: int, names: str) -> str:
        columns = (f"{nodes}/{workers}/{names}" for workers in (1, 32))
        return " / ".join(f"{ratios[column]:.2f}" for column in columns if column in ratios)

    heads = ["1 / 32 workers", "beside", "pairs a second", "ratio", "new names", "three nodes", "both"]
    print(table(heads, [[name, _rates.get(name, [""])[0], " / ".join(_rates.get(name, [])[1:]),
                         *(cell(ratios, nodes, names) for nodes in (1, 3) for names in ("repeated", "new"))]
                        for name, ratios in _ratios.items()]))


if __name__ == "__main__":
    support.run_cases(globals())
    _print_table()
    if "JSON" in os.environ:
        pathlib.Path(os.environ["JSON"]).write_text(json.dumps(_ratios), encoding="utf-8")
