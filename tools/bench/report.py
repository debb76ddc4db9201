#!/usr/bin/env python3
"""Runs the benchmarks of docs/performance.md on this machine, and writes them to one page with plots. Needs root."""

import argparse
import html
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent


def benchmarks(build: pathlib.Path, out: pathlib.Path) -> dict[str, list[list[object]]]:
    def program(name: str) -> pathlib.Path:
        return build / "tools/bench" / f"bench_{name}"

    def over(name: str, arguments: str) -> list[object]:
        return [HERE / "over_port.py", program(name), *arguments.split()]

    ports = "rings", "af_xdp"
    return {
        "peers": [[HERE / "peers.py", build / "src/node/driftlockd", program("pairs"), "--seconds", 0.3,
                   "--json", out / "peers.json"]],
        "engine": [[program("in_memory")]],
        "ports": [over("over_port", f"{port} --slices 60 --outstanding 1 32") for port in ports],
        "encryption": [over("over_port", f"{port} --slices 60 --encrypted") for port in ports],
        "overload": [over("overload", "rings --load 3 --seconds 4")],
        "hot-lock": [over("hot_lock", "rings --waiters 100000")],
        "load": [[*over("open_loop", "rings --seconds 0.2"), "--json", out / "load.json"],
                 [HERE / "plot_open_loop.py", out / "load.json", out / "load.svg"]],
        "lcores": [[program("hop")]],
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
    alone = {use: each for use, each in uses.items() if not re.search("threads|pipelined|begun|under way", use)}
    return (bars("One acquire, microseconds", {use: each["acquire_p50_us"] for use, each in alone.items()})
            + bars("Thousand pairs a second", {use: each["pairs_per_second"] / 1e3 for use, each in uses.items()}))


def section(name: str, commands: list[list[object]], out: pathlib.Path) -> tuple[str, bool]:
    """Its HTML, and whether all of it ran."""
    text, fine = "", True
    for command in commands:
        words = [str(word) for word in command]
        done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        text += f"$ {shlex.join(words)}\n{done.stdout}\n"
        fine = fine and done.returncode == 0
    print(text, flush=True)
    shown = plots(name, out) if fine else "<p><strong>This part failed.</strong>"
    return f'<h2>{name}</h2>{shown}<pre style="overflow:auto">{html.escape(text)}</pre>', fine


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=pathlib.Path, default=HERE.parents[1] / "build")
    parser.add_argument("--output", type=pathlib.Path, help="a folder [BUILD/report]")
    parser.add_argument("--only", nargs="+", choices=list(benchmarks(HERE, HERE)))
    options = parser.parse_args()
    build = options.build.resolve()
    if not (build / "tools/bench/bench_pairs").exists():
        parser.error(f"{build} has no benchmarks: `sudo ./tools/test --suite bench` builds them")
    if os.geteuid() != 0:
        parser.error("the benchmarks make network namespaces: run this as root")
    out = (options.output or build / "report").resolve()
    out.mkdir(parents=True, exist_ok=True)
    sections = [section(name, commands, out) for name, commands in benchmarks(build, out).items()
                if name in (options.only or [name])]
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    machine = f"{os.cpu_count()} processors, {model[1] if model else os.uname().machine}, Linux {os.uname().release}"
    (out / "index.html").write_text(
        '<!doctype html><meta charset="utf-8"><title>driftlock benchmarks</title>'
        '<body style="font-family:sans-serif;max-width:60em;margin:auto"><h1>driftlock benchmarks</h1>'
        f"<p>{html.escape(machine)}" + "".join(text for text, _ in sections), encoding="utf-8")
    print(out / "index.html")
    return 0 if all(fine for _, fine in sections) else 1


if __name__ == "__main__":
    sys.exit(main())
