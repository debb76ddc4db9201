#!/usr/bin/env python3
"""Runs the benchmarks of docs/performance.md on this machine, and writes them to one page with plots. Needs root."""

import argparse
import html
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable
from typing import NamedTuple

import report_tables
from markdown_tables import as_html
from report_tables import Result

HERE = pathlib.Path(__file__).resolve().parent
PAGES = HERE.parents[1] / "docs/performance.md", HERE.parents[1] / "README.md"
MARKED = re.compile(r"(<!-- measured: ([\w-]+) -->).*?(<!-- end -->)", re.S)
JSON = "{json}"  # in a command: the file for its results
STYLE = ("body{font-family:sans-serif;max-width:60em;margin:auto} table{border-collapse:collapse;margin:1em 0} "
         "td,th{padding:.2em .8em;border-bottom:1px solid #ddd;text-align:right} tr>:first-child{text-align:left} "
         "pre{overflow:auto} img{max-width:100%}")


class Plot(NamedTuple):
    script: str  # takes the first command's JSON
    file: str
    title: str


class Part(NamedTuple):
    commands: list[list[object]]
    tables: Callable[[list[Result]], list[str]] = report_tables.printed
    plot: Plot | None = None


def parts(build: pathlib.Path) -> dict[str, Part]:
    def program(name: str) -> pathlib.Path:
        return build / "tools/bench" / f"bench_{name}"

    def over(name: str, arguments: str) -> list[object]:
        return [HERE / "over_port.py", program(name), *arguments.split(), "--json", JSON]

    def script(name: str) -> Part:
        return Part([[HERE / name, node, build / "tools/driftlock/driftlock"]])

    node, ports = build / "src/node/driftlockd", ("rings", "af_xdp")
    return {
        "headline": script("headline.py"),
        "command": script("command_start.py"),
        "peers": Part([[HERE / "peers.py", node, program("pairs"), "--seconds", 0.3, "--rounds", 9,
                        "--pipeline-rounds", 45, "--json", JSON]], report_tables.peers),
        "interfaces": Part([["env", f"JSON={JSON}", "ROUNDS=9", *script("interfaces.py").commands[0]]],
                           plot=Plot("plot_interfaces.py", "interfaces.svg", "Each interface's rate beside Redis")),
        "turns": script("turns.py"),
        "python-turns": script("python_turns.py"),
        "deaths": script("deaths.py"),
        "restarts": script("restarts.py"),
        "engine": Part([[program("in_memory"), f"--benchmark_out={JSON}"]], report_tables.engine),
        "ports": Part([*(over("over_port", f"{port} --slices 60 --outstanding 1 32") for port in ports),
                       over("over_port", "rings --slices 60 --standby --contention --outstanding 32"),
                       over("over_port", "rings --slices 60 --installed --outstanding 32")],
                      report_tables.ports),
        "encryption": Part([over("over_port", f"{port} --slices 600 --encrypted") for port in ports],
                           report_tables.encryption),
        "overload": Part([over("overload", f"{port} --load 3 --seconds 4") for port in ("rings", "socket")],
                         report_tables.overload),
        "hot-lock": Part([over("hot_lock", "rings --waiters 100000")], report_tables.hot_lock),
        "load": Part([over("open_loop", "rings --seconds 0.2")], report_tables.load,
                     Plot("plot_open_loop.py", "load-rings.svg", "Latency against offered load")),
        "lcores": Part([[program("hop")]], report_tables.lcores),
        "clock": Part([[program("clock_read"), f"--benchmark_out={JSON}"]], report_tables.clock),
        "memory": Part([[program("capacity")]], report_tables.memory),
    }


class Outcome(NamedTuple):
    log: str  # the commands, and all that they printed
    tables: list[str]  # empty if a command failed
    plot: Plot | None = None


def run_part(name: str, part: Part, out: pathlib.Path) -> Outcome:
    files = [out / f"{name}-{number}.json" for number in range(len(part.commands))]
    commands = [[str(word).replace(JSON, str(file)) for word in command]
                for command, file in zip(part.commands, files, strict=True)]
    if part.plot:
        commands.append([str(HERE / part.plot.script), str(files[0]), str(out / part.plot.file)])
    log, outputs = "", []
    for words in commands:
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        text = f"$ {shlex.join(words)}\n{done.stdout}{done.stderr}\n"
        print(text, end="", flush=True)
        log += text
        if done.returncode != 0:
            return Outcome(log, [])
        outputs.append(done.stdout)
    results = [Result(output, json.loads(file.read_text(encoding="utf-8")) if file.exists() else None)
               for output, file in zip(outputs, files, strict=False)]
    return Outcome(log, part.tables(results), part.plot)


def write_page(out: pathlib.Path, machine: str, outcomes: dict[str, Outcome]) -> None:
    text = (f'<!doctype html><meta charset="utf-8"><title>driftlock benchmarks</title><style>{STYLE}</style>'
            f"<h1>driftlock benchmarks</h1><p>{html.escape(machine)}")
    for name, (log, tables, plot) in outcomes.items():
        text += f"<h2>{name}</h2>" + (f'<img src="{plot.file}" alt="{plot.title}">' if plot else "")
        text += "".join(map(as_html, tables)) or "<p><strong>This part failed.</strong>"
        text += f"<details><summary>Commands and their output</summary><pre>{html.escape(log)}</pre></details>"
    (out / "index.html").write_text(text, encoding="utf-8")


def write_docs(out: pathlib.Path, machine: str, outcomes: dict[str, Outcome]) -> None:
    """Fills the pages' `measured` blocks. A failed part loses its old figures, so that no page mixes two runs."""
    blocks = {"machine": [f"Machine: {machine}."]}
    for name, (_, tables, plot) in outcomes.items():
        blocks[name] = list(tables)
        if plot:
            shutil.copyfile(out / plot.file, HERE.parents[1] / "docs/images" / plot.file)
            blocks[f"{name}-plot"] = [f"![{plot.title}](images/{plot.file})"]
    blocks["peers"], blocks["programs"] = blocks["peers"][:1], blocks["peers"][1:]
    if blocks["headline"]:
        blocks["headline"] += blocks["machine"]

    def filled(old: re.Match[str]) -> str:
        return "\n\n".join([old[1], *(blocks.get(old[2]) or ["Not measured."]), old[3]])

    for page in PAGES:
        page.write_text(MARKED.sub(filled, page.read_text(encoding="utf-8")), encoding="utf-8")


def processor_ticks() -> tuple[int, int]:
    """The processor time that this machine wanted, and the part of it that a hypervisor withheld."""
    words = pathlib.Path("/proc/stat").read_text().split()
    user, nice, system, _idle, _iowait, irq, softirq, steal = map(int, words[1:9])
    return user + nice + system + irq + softirq + steal, steal


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=pathlib.Path, default=HERE.parents[1] / "build")
    parser.add_argument("--output", type=pathlib.Path, help="a folder [BUILD/report]")
    scope = parser.add_mutually_exclusive_group()
    scope.add_argument("--only", nargs="+", choices=list(parts(HERE)))
    scope.add_argument("--docs", action="store_true", help="measure and replace the manual's figures")
    options = parser.parse_args()
    build = options.build.resolve()
    shown = [block[2] for page in PAGES for block in MARKED.finditer(page.read_text(encoding="utf-8"))]
    names = shown if options.docs else options.only
    chosen = {name: part for name, part in parts(build).items() if not names or name in names}
    for word in (word for part in chosen.values() for command in part.commands for word in command):
        if isinstance(word, pathlib.Path) and not word.suffix and not word.exists():
            parser.error(f"{word} is missing: run `sudo ./tools/test --suite bench && sudo ninja -C build`")
    if os.geteuid() != 0:
        parser.error("the benchmarks make network namespaces: run this as root")
    out = (options.output or build / "report").resolve()
    out.mkdir(parents=True, exist_ok=True)
    before = processor_ticks()
    outcomes = {name: run_part(name, part, out) for name, part in chosen.items()}
    wanted, stolen = (now - then for now, then in zip(processor_ticks(), before, strict=True))
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    machine = f"{os.cpu_count()} processors, {model[1] if model else os.uname().machine}, Linux {os.uname().release}"
    if stolen:
        machine += f", {stolen / wanted:.0%} steal time"
    print(machine)
    write_page(out, machine, outcomes)
    print(out / "index.html")
    if options.docs:
        write_docs(out, machine, outcomes)
    return 0 if all(each.tables for each in outcomes.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
