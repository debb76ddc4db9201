"""A running node's clock: `driftlock clock`, `wait` and `report`, its recording over a restart and a torn write, and
ClockBound's segments as a client reads them. Then under a real chronyd: sources, metrics, and chronyd's own logs.

usage: clock_live_test.py DRIFTLOCKD DRIFTLOCK
"""

import json
import mmap
import re
import shutil
import struct
import sys
import tempfile
from typing import Any

import chrony_test
from netns import Namespace, Process, VethPair, need_namespaces, skip
from harness import Site, fetch, until


def clock(site: Site, *arguments: str, code: int = 0) -> str:
    ended, said = site.run_client("clock", *arguments)
    assert ended == code, (arguments, ended, said)
    return str(said)


def clock_json(site: Site, *arguments: str) -> Any:
    return json.loads(clock(site, *arguments, "--json").splitlines()[0])


def doctor(site: Site) -> str:
    config = site.folder / "doctor.toml"
    config.write_text(f'admin.socket = "{site.admin_socket}"')
    return str(site.run_client("doctor", "--only", "time_sync", "--node-config", str(config))[1])


def clockbound(segment: mmap.mmap) -> tuple[int, int]:
    """Status and bound of layout 2."""
    while True:
        data = segment[:]
        size, version, generation, bound_ns, status = struct.unpack_from("=8xIHH32xq12xi", data)
        assert (size, version) == (80, 2), data
        if generation % 2 == 0 and data == segment[:]:
            return status, bound_ns


def step_and_lose_source(site: Site, segment: mmap.mmap) -> None:
    until("samples", lambda: site.ask("clock")["accepted"] > 40)
    site.ask("rehearse", offset_ns=50_000_000)
    until("a step", lambda: site.ask("clock")["steps"] > 0)
    until("the system's clock is 50 ms off", lambda: clockbound(segment)[1] > 49_000_000)
    site.ask("rehearse", unreadable=True)
    until("free running", lambda: clockbound(segment)[0] == 2 and "synchronized_age_ns" not in site.ask("clock"))
    assert "HOLDOVER" in clock(site, "wait", "--wait", "0", code=1)
    assert "the node's clock is HOLDOVER" in doctor(site)
    said = clock(site)
    for line in (r"time .* UTC\n .* TAI \(UTC \+ 37 s\)", "HOLDOVER for .* since", "grows by .*/s: valid for",
                 r"\d steps? \(last", "sampled .* simulated"):
        assert re.search(line, said), (line, said)
    now = site.ask("clock")
    assert abs(now["half_width_ns"] + now["holdover_left_ns"] * now["growth_ppb"] / 1e9 - 250e6) < 10, now
    assert clock_json(site, "report", "--out", f"{site.folder}/live")["clocks"][0]["steps"] > 0


def simulated(site: Site) -> None:
    recording = site.folder / "clock.rec"
    site.configure(f'[clock]\nsource = "simulated"\ninterval_ms = 10\nholdover_after_ms = 200\n'
                   f'recording = "{recording}"\nclockbound_directory = "{site.folder}/clockbound"')
    clock(site, "wait", "--wait", "0", code=3)
    with site.daemon() as node:
        clock(site, "wait")
        clock(site, "wait", "--half-width", "0", "--wait", "0.1", code=1)
        with open(site.folder / "clockbound/shm0", "rb") as file:
            segment = mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ)
        step_and_lose_source(site, segment)
        assert node.stop() == 0
    assert clockbound(segment)[0] == 0
    recording.write_bytes(recording.read_bytes() + recording.read_bytes()[:50])  # a write that was cut off
    with site.daemon() as node:
        clock(site, "wait")
        until("the same mapping is served again", lambda: clockbound(segment)[0] == 1)
        assert node.stop() == 0
    clock(site, "record", "--compact", "--interval", "0.001", "--count", "20", "--out", str(recording))
    replay = clock_json(site, "replay", str(recording))
    assert (replay["runs"], replay["same"], replay["damaged_bytes"]) == (3, replay["samples"], 50), replay
    assert re.search("step accepted.*HOLDOVER", str(replay["changes"])), replay
    print(f"{replay['same']} decisions of 3 runs made again, from {recording.stat().st_size} bytes")


def under_chronyd(site: Site, chronyd: str) -> None:
    site.configure('[clock]\nsource = "chrony"')
    client = f"server 10.97.0.1 minpoll -3 maxpoll -3\nlogdir {site.folder}\nlog measurements statistics tracking\n"
    with Namespace("clks") as server, VethPair(server, "10.97.0.1/24", site.namespace, "10.97.0.2/24"), \
            Process(chrony_test.configure(chronyd, site.folder, "server", chrony_test.SERVER), server), \
            Process(chrony_test.configure(chronyd, site.folder, "client", client), site.namespace), site.daemon():
        clock(site, "wait")
        print(until("its row", lambda: re.search(r"(?s).*followed [^\n]* pp[bm]  10\.97\.0\.1", clock(site)))[0])
        metrics = until("its metrics", lambda: re.search(r'(?s)_grandmaster_info\{identity="10.97.0.1".*',
                                                         fetch(site, "http://127.0.0.1:9478/metrics")))[0]
        assert re.search(r"(?s)\ndriftlock_clock_path_delay_seconds \d.*\ndriftlock_clock_steps_removed 9\n", metrics)
        until("doctor knows what the node asks", lambda: re.search("bound rests on .*chronyd", doctor(site)))
        until("a log", lambda: (site.folder / "tracking.log").read_text().count("10.97.0.1") > 20)
    for name in ("measurements", "statistics", "tracking"):
        read = clock_json(site, "report", f"{site.folder}/{name}.log", "--no-png", "--out", f"{site.folder}/log")
        assert read["clocks"][0]["read"]["format"] == f"chrony {name} log", read


def main() -> None:
    need_namespaces()
    chronyd = shutil.which("chronyd", path=f"/usr/sbin:/sbin:/usr/bin:{chrony_test.UNPACKED}")
    with tempfile.TemporaryDirectory() as folder, Namespace("clk") as namespace:
        site = Site(folder, namespace, *sys.argv[1:3])
        simulated(site)
        if chronyd is None:
            skip("chronyd (package chrony) is not installed")
        else:
            under_chronyd(site, chronyd)


if __name__ == "__main__":
    main()
