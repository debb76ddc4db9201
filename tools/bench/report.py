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
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
MARKED = re.compile(r"(<!-- measured: ([\w-]+) -->).*?(<!-- end -->)", re.S)
MINIMAL_CLIENTS = "driftlock, kernel socket", "driftlock, memif", "driftlock, AF_XDP", "redis", "memcached", "etcd"
RATE = "pairs of acquire and release a second"
Lines = list[dict[str, Any]]


def benchmarks(build: pathlib.Path, out: pathlib.Path) -> dict[str, list[list[object]]]:
    def program(name: str) -> pathlib.Path:
        return build / "tools/bench" / f"bench_{name}"

    def over(name: str, arguments: str) -> list[object]:
        return [HERE / "over_port.py", program(name), *arguments.split()]

    installed = build / "src/node/driftlockd", build / "tools/driftlock/driftlock"
    ports = "rings", "af_xdp"
    return {
        "headline": [[HERE / "headline.py", *installed]],
        "command": [[HERE / "command_start.py", *installed]],
        "peers": [[HERE / "peers.py", build / "src/node/driftlockd", program("pairs"), "--seconds", 0.3, "--rounds", 9,
                   "--pipeline-rounds", 45, "--json", out / "peers.json"]],
        "turns": [[HERE / "turns.py", *installed]],
        "deaths": [[HERE / "deaths.py", *installed]],
        "engine": [[program("in_memory")]],
        "ports": [over("over_port", f"{port} --slices 60 --outstanding 1 32") for port in ports]
        + [over("over_port", "rings --slices 60 --standby --contention --outstanding 32")],
        "encryption": [over("over_port", f"{port} --slices 600 --encrypted") for port in ports],
        "overload": [over("overload", f"{port} --load 3 --seconds 4") for port in ("rings", "socket")],
        "hot-lock": [over("hot_lock", "rings --waiters 100000")],
        "load": [[*over("open_loop", "rings --seconds 0.2"), "--json", out / "load.json"],
                 [HERE / "plot_open_loop.py", out / "load.json", out / "load.svg"]],
        "lcores": [[program("hop")]],
        "clock": [[program("clock_read")]],
        "memory": [[program("capacity")]],
    }


def bars(title: str, values: dict[str, float]) -> str:
    rows = "".join(f'<tr><td>{html.escape(name)}<td align=right>{value:,.1f}<td style="width:50%">'
                   f'<div style="background:#3b7dd8;height:1em;width:{100 * value / max(values.values()):.1f}%"></div>'
                   for name, value in sorted(values.items(), key=lambda each: each[1]))
    return f'<h3>{title}</h3><table style="width:100%">{rows}</table>'


def plots(name: str, out: pathlib.Path) -> str:
    if name == "load":
        return '<img src="load.svg" alt="Latency against offered load" style="max-width:100%">'
    if name != "peers":
        return ""
    uses = {use: each for line in json.loads((out / "peers.json").read_text())
            for use, each in line["programs"].items()}
    alone = {use: each for use, each in uses.items() if is_one_at_a_time(use)}
    return (bars("One acquire, microseconds", {use: each["acquire_p50_us"] for use, each in alone.items()})
            + bars("Thousand pairs a second", {use: each["pairs_per_second"] / 1e3 for use, each in uses.items()}))


def section(name: str, commands: list[list[object]], out: pathlib.Path) -> tuple[str, str | None]:
    """Returns its HTML, and its commands with their standard output, or None if one failed."""
    text, results, fine = "", "", True
    for command in commands:
        words = [str(word) for word in command]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        result = f"$ {shlex.join(words)}\n{done.stdout}\n"
        results += result
        text += result + done.stderr
        fine = fine and done.returncode == 0
    print(text, flush=True)
    shown = plots(name, out) if fine else "<p><strong>This part failed.</strong>"
    return f'<h2>{name}</h2>{shown}<pre style="overflow:auto">{html.escape(text)}</pre>', results if fine else None


def table(heads: list[str], rows: list[list[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in [heads, ["---"] * len(heads), *rows])


def services(lines: Lines, names: tuple[str, ...]) -> str:
    def row(line: dict[str, Any]) -> list[str]:
        version = re.match(r"[\d.]+", line["configuration"])
        return [line["service"] + (f" {version[0]}" if version else ""),
                *(f"{line['one_at_a_time'][key]:,.1f} us" for key in ("acquire_p50_us", "acquire_p99_us")),
                f"{line['saturated']['pairs_per_second']:,.0f}"]

    return table(["service", "acquire, p50", "acquire, p99", RATE],
                 [row(line) for line in lines if line["service"] in names])


def is_one_at_a_time(use: str) -> bool:
    return not re.search("threads|goroutines|pipelined|begun|under way", use)


def programs(lines: Lines) -> str:
    return table(["client", "acquire, p50", RATE, "client's processor time for a pair"], [
        [use, f"{each['acquire_p50_us']:,.1f} us" if is_one_at_a_time(use) else "", f"{each['pairs_per_second']:,.0f}",
         f"{each['processor_us_per_pair']:,.1f} us" if each["processor_us_per_pair"] else ""]
        for line in lines for use, each in line["programs"].items()])


def write_docs(build: pathlib.Path, out: pathlib.Path, machine: str, outputs: dict[str, str]) -> None:
    """Fills the pages' `measured` blocks. A failed part loses its old figures, so that no page mixes two runs."""
    top = HERE.parents[1]
    blocks = {"machine": f"Machine: {machine}."}
    for name, text in outputs.items():
        for folder, shown in (out, ""), (build, "build/"), (top, ""):
            text = text.replace(f"{folder}/", shown)
        blocks[name] = "\n".join(["```text", *(line.rstrip() for line in text.strip().splitlines()), "```"])
    if "peers" in outputs:
        lines = json.loads((out / "peers.json").read_text())
        blocks |= {"peers": services(lines, MINIMAL_CLIENTS), "programs": programs(lines)}
    if "headline" in outputs:
        rows = [line for line in outputs["headline"].splitlines() if line.startswith("|")]
        blocks["headline"] = "\n".join([*rows, "", blocks["machine"]])
    if "load" in outputs:
        shutil.copyfile(out / "load.svg", top / "docs/images/load-rings.svg")
        blocks["load"] = "![Latency against offered load](images/load-rings.svg)\n\n" + blocks["load"]
    for page in top / "docs/performance.md", top / "README.md":
        page.write_text(MARKED.sub(lambda old: f"{old[1]}\n\n{blocks.get(old[2], 'Not measured.')}\n\n{old[3]}",
                                   page.read_text(encoding="utf-8")), encoding="utf-8")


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
    scope.add_argument("--only", nargs="+", choices=list(benchmarks(HERE, HERE)))
    scope.add_argument("--docs", action="store_true", help="also replace the figures in the manual and the README")
    options = parser.parse_args()
    build = options.build.resolve()
    chosen = options.only or list(benchmarks(build, build))
    for word in (word for name in chosen for command in benchmarks(build, build)[name] for word in command):
        if isinstance(word, pathlib.Path) and not word.suffix and not word.exists():
            parser.error(f"{word} is missing: run `sudo ./tools/test --suite bench && sudo ninja -C build`")
    if os.geteuid() != 0:
        parser.error("the benchmarks make network namespaces: run this as root")
    out = (options.output or build / "report").resolve()
    out.mkdir(parents=True, exist_ok=True)
    before = processor_ticks()
    sections = {name: section(name, benchmarks(build, out)[name], out) for name in chosen}
    wanted, stolen = (now - then for now, then in zip(processor_ticks(), before, strict=True))
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    machine = f"{os.cpu_count()} processors, {model[1] if model else os.uname().machine}, Linux {os.uname().release}"
    if stolen:
        machine += f", {stolen / wanted:.0%} steal time"
    print(machine)
    (out / "index.html").write_text(
        '<!doctype html><meta charset="utf-8"><title>driftlock benchmarks</title>'
        '<body style="font-family:sans-serif;max-width:60em;margin:auto"><h1>driftlock benchmarks</h1>'
        f"<p>{html.escape(machine)}" + "".join(text for text, _ in sections.values()), encoding="utf-8")
    print(out / "index.html")
    outputs = {name: output for name, (_, output) in sections.items() if output is not None}
    if options.docs:
        write_docs(build, out, machine, outputs)
    return 0 if len(outputs) == len(sections) else 1


if __name__ == "__main__":
    sys.exit(main())
