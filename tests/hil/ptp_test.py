"""A node on an emulated NIC with a real PHC: the stock igb driver, `ptp4l -H` after a grandmaster in
another guest, driftlockd on the PHC and ptp4l's word. The grandmaster goes and comes back; another
process steps the PHC. All the while the host holds the node's interval against the grandmaster's
clock. Prints what was seen, and how long all of it took.

usage: ptp_test.py FOLDER DRIFTLOCKD DRIFTLOCK PROGRAM...
"""

import json
import re
import subprocess
import sys
import time

import image
from guest_clocks import (CONFIG, PHC, clock, follow, lead, set_grandmaster, start_node, wait_for,
                          wait_for_state)
from lab import Guest, Lab, need_qemu
from truth import Truth

CLIENT = "driftlock --server 127.0.0.1:4780 --key-file /tmp/me.key"
STEP_S = 0.2


def lease_end_ns(said):
    """From what `driftlock --json lock` prints."""
    return json.loads(said)["lease_end_ns"]


def start_clocks(master, node):
    set_grandmaster(master)
    node.run("umask 077; driftlock keygen --name me >/tmp/me.key")
    start_node(node, CONFIG.replace("[clock]", '[clock]\nrecording = "/tmp/clock.rec"'))
    assert clock(node)["state"] == "LOST"
    ptp4l = follow(node)
    leader = lead(master)
    now = wait_for_state(node, "SYNC")
    print(f"SYNC: half width {now['half_width_ns']} ns, source {now['source']}", flush=True)
    return leader, ptp4l


def grant(node):
    said = node.run(f"{CLIENT} --json lock a --detach --as-lease --term 2s")
    ahead_s = lease_end_ns(said) / 1e9 - clock(node)["estimate_ns"] / 1e9
    assert json.loads(said)["locked"] == "a" and -60 < ahead_s <= 2, (said, ahead_s)
    print(said.strip(), flush=True)


def examine(node):
    """`driftlock doctor` on a PTP clock that is there."""
    said = node.run("driftlock doctor --selftest --node-config /tmp/node.toml")
    assert f"200 reads of phc:{PHC}" in said and "ptp4l: port SLAVE" in said, said
    print(said.strip(), flush=True)


def lose_grandmaster(master, node, pid):
    master.run(f"kill {pid}")
    first = wait_for_state(node, "HOLDOVER")
    later = wait_for(node, lambda c: c["half_width_ns"] > first["half_width_ns"], "growth")
    assert later["state"] == "HOLDOVER", later
    print(f"grandmaster gone: HOLDOVER, half width grows from {first['half_width_ns']} to "
          f"{later['half_width_ns']} ns", flush=True)
    lead(master)
    wait_for_state(node, "SYNC")
    print("grandmaster back: SYNC", flush=True)


def step(node, ptp4l):
    """Another process steps the PHC while a lock is held that somebody else wants: the end of the first
    lease, and the ticks when the second was granted."""
    held = node.run(f"{CLIENT} --json lock b --detach --as-lease --term 3s")
    before = clock(node)
    node.run(f"phc_ctl {PHC} adj {STEP_S}")
    now = stepped = clock(node)
    # One that was missed, because ptp4l was late to answer, says nothing.
    while now["accepted"] == stepped["accepted"] and now["suspicious"] == before["suspicious"]:
        now = clock(node)
    # If a Sync came first, the sample states the step as its own error, and contradicts nothing.
    stated = now["reference"]["offset_ns"] > STEP_S * 1e9 / 2 > now["half_width_ns"]
    assert stated or now["suspicious"] > before["suspicious"], ("believed", before, stepped, now)
    print(f"PHC stepped by {STEP_S} s: the next sample is not believed, {now['state']}, half width "
          f"{now['half_width_ns']} ns", flush=True)
    taken = node.run(f"{CLIENT} --timeout 120s run b --wait 120s --term 60s -- witness now", timeout_s=400)
    assert taken.strip().isdigit(), taken
    node.run(f"kill {ptp4l}")
    follow(node)  # it steps at its start alone
    wait_for_state(node, "SYNC")
    print("ptp4l has set it right: SYNC", flush=True)
    return lease_end_ns(held), int(taken)


def report(node: Guest) -> None:
    """The live clock in words and as a page, which stays in the lab's folder; the replay of its recording."""
    command = "driftlock --admin /tmp/admin clock"
    said = node.run(f"{command} wait && {command}")
    assert re.search(r"grandmaster \w+\.fffe\.\w+, steps removed 1", said), said
    print(said.strip(), flush=True)
    said = node.run(f"{command} report --json --no-png --out /tmp/report.html 2>/dev/null")
    offset = json.loads(said)["clocks"][0]
    assert offset["read"]["name"] == "offset" and offset["max_abs_te_ns"] > STEP_S * 1e9 / 2, said
    # The node's bound covers the step unless ptp4l stated it first (see step()). The verdict names it in both cases.
    reasons = " ".join(offset["reasons"])
    assert offset["error_ns"] > STEP_S * 1e9 / 2 or re.search(r"off by up to (199|20\d) ms", reasons), said
    page = node.fetch("/tmp/report.html")
    assert "Path delay" in page and "node: HOLDOVER" in page, page
    replayed = json.loads(node.run(f"{command} replay /tmp/clock.rec --json 2>/dev/null"))
    assert replayed["same"] == replayed["samples"] > 100, replayed
    print(f"{replayed['same']} decisions of the node made again from its recording", flush=True)


def scenario(master, node):
    leader, ptp4l = start_clocks(master, node)
    truth = Truth(master, node)
    grant(node)
    examine(node)
    node.run(f"driftlock clock record --source phc:{PHC} --ptp4l-events /run/events --interval 0.25 "
             "--count 200 --out /tmp/samples", timeout_s=180)
    lose_grandmaster(master, node, leader)
    end_ns, ticks = step(node, ptp4l)
    truth.finish()
    looks, lost, room = truth.check()
    print(f"the hard bound held the grandmaster's time at all of {looks} looks ({lost} more: LOST, no "
          f"promise), {room / 1000:.1f} us from a limit at the nearest; the host knows the difference "
          f"within {truth.error_ns / 1000:.2f} us", flush=True)
    late_ns = truth.at(ticks) - truth.error_ns - end_ns
    assert late_ns > 0, f"the lock was granted {-late_ns} ns before its lease had ended"
    print(f"the lock held while the PHC stepped: granted again {late_ns / 1e6:.1f} ms after its lease",
          flush=True)
    report(node)
    return node.fetch("/tmp/samples")


def replay(driftlock, path):
    """The recording is good for what recordings are for. The servo moves the PHC's rate by hundreds of ppm
    here, since a guest is off its processor for milliseconds."""
    said = subprocess.run([driftlock, "clock", "replay", path, "--input", "samples", "--horizons", "1",
                           "10", "--max-drift", "1000000"], capture_output=True, text=True)
    assert said.returncode == 0, said.stderr
    print(said.stdout.strip(), flush=True)


def main():
    need_qemu()
    folder, driftlockd, driftlock, *programs = sys.argv[1:]
    begun = time.monotonic()
    kernel, initramfs = image.build(folder, driftlockd, driftlock, *programs)
    with Lab(f"{folder}/ptp", kernel, initramfs) as lab:
        master = lab.start("master", "10.0.0.1/24")
        node = lab.start("node", "10.0.0.2/24")
        master.wait_until_up()
        node.wait_until_up()
        print(f"both guests are up after {time.monotonic() - begun:.0f} s", flush=True)
        recorded = scenario(master, node)
    path = f"{folder}/ptp/samples.txt"
    with open(path, "w", encoding="utf-8") as file:
        file.write(recorded)
    assert "# ptp sync" in recorded and "# ptp delay" in recorded, recorded
    print(f"recorded: {len(recorded.splitlines())} lines, ptp4l's events among them: {path}")
    replay(driftlock, path)
    print(f"all of it took {time.monotonic() - begun:.0f} s")


if __name__ == "__main__":
    main()
