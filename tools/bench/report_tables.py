"""For report.py: turns the results of each benchmark into the tables that the manual shows."""

import re
from typing import Any, NamedTuple

from markdown_tables import table, tables_in
from program_uses import uses_table

MINIMAL_CLIENTS = "driftlock, kernel socket", "driftlock, memif", "driftlock, AF_XDP", "redis", "memcached", "etcd"
USES_SHOWN = ("C++", "C++, node sleeping", "C++, nowait, polling", "C++, pipelined", "C++ over AF_XDP",
              "C++ over memif")


class Result(NamedTuple):
    """Of one command."""
    output: str
    json: Any  # None if it writes none

    @property
    def port(self) -> str:
        """over_port.py prints it first."""
        return self.output.split()[0]


def _quartiles(spread: dict[str, float]) -> str:
    return f"{spread['p50']:.2f} ({spread['p25']:.2f} to {spread['p75']:.2f})"


def printed(results: list[Result]) -> list[str]:
    return tables_in(results[0].output)


def peers(results: list[Result]) -> list[str]:
    def row(line: dict[str, Any]) -> list[str]:
        version = re.match(r"[\d.]+", line["configuration"])
        return [line["service"] + (f" {version[0]}" if version else ""),
                *(f"{line['one_at_a_time'][key]:,.1f} us" for key in ("acquire_p50_us", "acquire_p99_us")),
                f"{line['saturated']['pairs_per_second']:,.0f}"]

    lines = results[0].json
    return [table(["service", "acquire, p50", "acquire, p99", "pairs of acquire and release a second"],
                  [row(line) for line in lines if line["service"] in MINIMAL_CLIENTS]),
            uses_table(lines, USES_SHOWN)]


def engine(results: list[Result]) -> list[str]:
    found = {re.sub(r"/(iterations:\d+|manual_time)", "", each["name"]): each for each in results[0].json["benchmarks"]}

    def row(title: str, name: str, counter: str, digits: int = 0) -> list[str]:
        cases = [found.get(name.format(locks)) for locks in sizes]
        return [title, *(f"{each[counter]:,.{digits}f}" if each else "" for each in cases)]

    sizes, load = (1024, 1_000_000, 16_000_000), "locks:{}/sessions:128/batch:"
    heads = [f"{locks:,} locks" for locks in sizes]
    return [
        table(["ticks for an operation", *heads], [
            row("driftlock", f"lock_path/{load}1", "cycles_per_op"),
            row("8 operations in a datagram", f"lock_path/{load}8", "cycles_per_op"),
            row("1,000,000 sessions", "lock_path/locks:{}/sessions:1000000/batch:1", "cycles_per_op"),
            row("two lcores, each with its own engine", f"lcores/{load}1/threads:2", "cycles_per_op"),
            row("a hash table with mutexes", f"mutex_table/{load}1", "cycles_per_op"),
            row("NetLock's queues", f"netlock/{load}1", "cycles_per_op")]),
        table(["ticks, in alternating samples", *heads], [
            row("without learning", "learning/locks:{}", "off"),
            row("with client profiles", "learning/locks:{}", "profile"),
            row("with contention forecasts too", "learning/locks:{}", "contention")]),
        table(["ratio of times, in alternating samples", *heads], [
            row("driftlock to NetLock's queues", "beside_bare_queues/locks:{}", "ratio", 2),
            row("the queues with MACs and tickets to without", "beside_bare_queues/locks:{}", "cryptography_alone", 2),
            row("with the history of holds to without", "history/locks:{}/read_every:200", "ratio", 3),
            row("the same if every hold is recorded", "history/locks:{}/read_every:1", "ratio", 3)])]


def ports(results: list[Result]) -> list[str]:
    def title(port: str, line: dict[str, Any]) -> str:
        cluster = ", in a cluster" + (" with a standby" if line["standby"] else "") if "standby" in line else ""
        installed = ", as installed" if line.get("installed") else ""
        return f"{port}, {line['outstanding']} outstanding{cluster}{installed}"

    # A run with further settings begins with the plain one, which an earlier run has shown.
    lines = [(title(each.port, line), line) for each in reversed(results) for line in each.json]
    plain = {name: line for name, line in lines if "forecasting_over_plain" not in line}
    return [
        table(["port", "requests a second", "ratio to a bare echo", "ratio to no profiles", "added ticks"], [
            [name, f"{line['lock_per_second']['p50']:,.0f}", _quartiles(line["lock_over_echo"]),
             _quartiles(line["lock_over_unprofiled"]), f"{line['lock_cycles_added']['p50']:,.0f}"]
            for name, line in sorted(plain.items())]),
        table(["with contention forecasts", "ratio to without"], [
            [name, f"{line['forecasting_over_plain']:.2f}"]
            for name, line in lines if "forecasting_over_plain" in line])]


def encryption(results: list[Result]) -> list[str]:
    return [table(["port", "encrypted", "signed", "ratio"], [
        [f"{each.port}, {line['outstanding']} outstanding", f"{line['lock_per_second']['p50']:,.0f}",
         f"{line['plain_per_second']['p50']:,.0f}", f"{line['encrypted_over_plain']:.2f}"]
        for each in results for line in each.json if "encrypted_over_plain" in line])]


def overload(results: list[Result]) -> list[str]:
    def row(line: dict[str, Any]) -> list[str]:
        both = line["acquires"], line["releases"]
        return [line["load"], f"{sum(kind['offered_per_second'] for kind in both):,.0f}",
                *(f"{kind['answered']:.1%}" for kind in both), *(f"{kind['p99_us']:,.0f} us" for kind in both)]

    heads = "offered a second", "acquires answered", "releases answered", "acquire, p99", "release, p99"
    return [table([f"load over {each.port}", *heads], map(row, each.json)) for each in results]


def hot_lock(results: list[Result]) -> list[str]:
    found = results[0].json
    waits = [f"{found[f'wait_{at}_us'] / 1e3:,.0f} ms, {found[f'wait_over_ideal_{at}']:.2f} of the ideal"
             for at in ("p50", "p99")]
    return [table(["waiters", "hand-overs a second", "out of order", "wait, p50", "wait, p99"], [
        [f"{found['waiters']:,}", f"{found['hand_offs_per_second']:,.0f}", str(found["out_of_order"]), *waits]])]


def load(results: list[Result]) -> list[str]:
    lines = results[0].json
    rates = 10_000, 100_000, 300_000
    cells = {(line["workload"], line["offered"]): f"{line['p50_us']:,.1f} / {line['p99_us']:,.0f}" for line in lines}
    return [table(["workload; us, p50 / p99", *(f"{rate:,} a second" for rate in rates)], [
        [workload, *(cells.get((workload, rate), "") for rate in rates)]
        for workload in sorted({line["workload"] for line in lines})])]


def lcores(results: list[Result]) -> list[str]:
    straight, hopped = re.findall(r": (\d+)", results[0].output)
    return [table(["a datagram is received", "ticks"], [["by its own lcore", straight], ["through another", hopped]])]


def clock(results: list[Result]) -> list[str]:
    return [table(["call", "time"], [[each["name"].replace("_", " "), f"{each['real_time']:.0f} ns"]
                                     for each in results[0].json["benchmarks"]])]


def memory(results: list[Result]) -> list[str]:
    output = results[0].output
    sizes = [[f"a {what}", f"{float(size):.0f} bytes"] for size, what in re.findall(r"([\d.]+) bytes per (.*)", output)]
    totals = [[f"all, {what.removesuffix(' of')}", f"{int(size):,} MiB"]
              for what, size in re.findall(r"(tables of|resident) (\d+) MiB", output)]
    return [table(["memory", "size"], sizes + totals)]
