"""The packaged service under systemd, in one guest each for systemd-timesyncd, chronyd, ntpd, ntpd-rs, phc2sys and a
ptp4l boundary clock two steps from the grandmaster. The host's clock is the truth, and is served by NTP and PTP.
Each guest's clock is pushed, cut off from its source and brought back, while the host holds every published bound
against the truth. Only the node under phc2sys is told whom to ask.

usage: keepers_test.py FOLDER TOP BUILD WITNESS IGB_LATCH      KEEPERS=a,b chooses some
"""

import concurrent.futures
import contextlib
import os
import sys
import tempfile
import threading
import time

import debian_guest
import image
from guest_clocks import PHC, SEGMENT, clock, latch, start, wait_for, wait_for_state
from host_time import CHRONYD, HOST, INSTALL, PUSH_S, TIMESYNCD, HostTruth, make_lan, ntp_server, time_server
from lab import Lab, need_qemu
from netns import Namespace, Process, need_namespaces, run
from harness import until

TAI_NS = 37_000_000_000
CUT_OFF_S = 40
NODE = f"""clock.segment = "{SEGMENT}"
auth.keys_file = "/etc/driftlock/keys.toml"
predict.mode = "off"
"""
PTP = "ptp4l -2 -m --tx_timestamp_timeout=2000 --announceReceiptTimeout=5 --logAnnounceInterval=0"
PTP_UNIT = """printf '%s\\n' [global] 'network_transport L2' 'tx_timestamp_timeout 2000' 'announceReceiptTimeout 5' \\
'logAnnounceInterval 0' {} >/etc/driftlock/ptp4l.conf; systemctl start driftlock-ptp4l@eth0"""
# What prepares each keeper, and its programs.
KEEPERS = {
    "timesyncd": ("true", [TIMESYNCD]),
    "chronyd": ("true", [CHRONYD]),
    "ntpd": (f"printf 'server {HOST} iburst minpoll 2 maxpoll 2\\ntinker stepout 10\\nrestrict 127.0.0.1\\n"
             "restrict source\\ndriftfile /tmp/drift\\n' >/etc/ntp.conf; echo 0.0 >/tmp/drift",
             ["ntpd -n -G -g -c /etc/ntp.conf"]),
    "ntpd-rs": (f"""printf '%s\\n' '[[source]]' 'mode = "server"' 'address = "{HOST}"' '[source-defaults]' \\
                'poll-interval-limits = {{min = 1, max = 1}}' 'initial-poll-interval = 1' '[synchronization]' \\
                'minimum-agreeing-sources = 1' >/etc/ntp.toml""", ["ntp-daemon -c /etc/ntp.toml"]),
    # Emulated stamps are milliseconds late on a busy host. A faster servo would slew the clock all the time.
    "phc2sys": (PTP_UNIT.format("'phc_index 1' 'clientOnly 1' 'sanity_freq_limit 0' "
                                "'pi_proportional_const 0.02' 'pi_integral_const 0.0004'"),
                [f"phc2sys -s {PHC} -c CLOCK_REALTIME -O 0 -w -m"]),
    "ptp4l": ("ip link add down0 type veth; ip link set down0 up; ip link set veth0 up; " + PTP_UNIT.format(
        "'time_stamping software' 'pi_proportional_const 0.3' 'pi_integral_const 0.03' [down0]"), []),
}
# They answer no questions, and the service cannot see their processes.
SILENT = ("timesyncd", "ntpd-rs")


def serve_time(stack, wire, folder, chronyd, names):
    """NTP, and PTP from a grandmaster through a boundary clock."""
    make_lan(wire, names)
    run(["sh", "-ec", "ip link add top0 up type veth peer name top1; ip link set top1 up"], wire)
    ptp4l = [*PTP.split(), "-S", "--free_running=1"]
    for command in (ntp_server(chronyd, f"{folder}/chronyd.pid", "local stratum 1"),
                    [*ptp4l, "-i", "top0", f"--uds_address={folder}/top", "--priority1=10", "--clockClass=6",
                     "--clockAccuracy=0x21"],
                    [*ptp4l, "-i", "top1", "-i", "low0", f"--uds_address={folder}/low", "--priority1=20"]):
        stack.enter_context(time_server(command, wire))


def start_keeper(guest, address):
    preparation, programs = KEEPERS[guest.name]
    debian_guest.must(guest, f"{INSTALL}; echo 1 >/sys/class/ptp/ptp0/n_vclocks; ip address add {address} dev eth0; "
                      + preparation)
    until("a link", lambda: "state UP" in guest.run("ip link show eth0"), 300)
    if guest.name == "phc2sys":
        latch(guest, "sync")
    for program in programs:
        start(guest, program, program.split()[0] + ".log")
    asks = 'clock.ptp4l_socket = "/var/run/ptp4l"' if guest.name == "phc2sys" else ""
    guest.write("/etc/driftlock/driftlockd.toml", NODE + asks)
    assert debian_guest.must(guest, "systemctl restart driftlockd; ps -o user:20= -C driftlockd").strip() == "driftlock"


def doctor_agrees(guest):
    said = guest.run("driftlock doctor --only time_sync")
    wanted = ("nobody states", "would narrow") if guest.name in SILENT else ("bound rests on",)
    return all(each in said for each in wanted) and ("gets no error bound" in said) == (guest.name == "ntpd-rs")


def scenario(guest, wire):
    """The node's clock after each step."""
    def kept(now):
        if guest.name in SILENT:
            return now["state"] == "SYNC" and "unstated_error_ns" in now["evidence"].get("assumed", "")
        return now["state"] == "SYNC" and now["evidence"].get("keeper") == guest.name and "system by" in now["source"]
    seen = {"kept": wait_for(guest, kept, "keeper")}
    until("doctor says what the service sees", lambda: doctor_agrees(guest), 300)
    guest.run(f"phc_ctl CLOCK_REALTIME adj {PUSH_S}")
    time.sleep(10)
    seen["pushed"] = clock(guest)
    time.sleep(20)
    wait_for_state(guest, "SYNC")
    run(["ip", "link", "set", guest.name, "nomaster"], wire)
    time.sleep(CUT_OFF_S)
    # Such a keeper may poll once in half an hour: its silence shows only in the bound.
    seen["cut off"] = clock(guest) if guest.name in SILENT else wait_for(
        guest, lambda now: now["state"] in ("HOLDOVER", "LOST"), "holdover")
    run(["sh", "-ec", "ip link set $0 master lan; bridge link set dev $0 isolated on", guest.name], wire)
    time.sleep(20)
    seen["back"] = wait_for_state(guest, "SYNC")
    return seen


def judge(guest, truth, wire):
    """Whether the bound has held."""
    try:
        seen = scenario(guest, wire)
        widths = ", ".join(f"{step} {now['state']} {now.get('half_width_ns', 0) / 1e6:.3f}"
                           for step, now in seen.items())
        print(f"{guest.name}: source {seen['kept']['source']}; half width, ms: {widths}", flush=True)
        truth.finish()
        checks, lost, room_ns = truth.check()
    except AssertionError as trouble:
        print(f"{guest.name}: FAILED: {trouble}\n{debian_guest.journal(guest)}", flush=True)
        return False
    print(f"{guest.name}: the truth was inside at all of {checks} checks ({lost} more: LOST), "
          f"{room_ns / 1e3:.1f} us from a limit at the nearest", flush=True)
    return True


def main():
    need_qemu()
    need_namespaces()
    folder, top, build, witness, igb_latch = map(os.path.abspath, sys.argv[1:])
    names = os.environ.get("KEEPERS", ",".join(KEEPERS)).split(",")
    keepers = image.unpack_keepers(folder)
    programs = [witness, igb_latch, *keepers, image.unpack_ntpd_rs(folder), *image.unpack_linuxptp(folder)]
    kernel, initramfs, drives = debian_guest.prepare(folder, top, build, programs)
    with contextlib.ExitStack() as stack:
        wire = stack.enter_context(Namespace("time"))
        serve_time(stack, wire, stack.enter_context(tempfile.TemporaryDirectory()), keepers[0], names)
        recording = stack.enter_context(Process([witness, "time"]))
        lab = stack.enter_context(Lab(f"{folder}/kept", kernel, initramfs))
        starting = threading.Lock()

        def try_keeper(name):
            address = f"10.0.0.{names.index(name) + 1}/24"
            with starting:
                guest = lab.start(name, address, wire=wire, more=drives, boot=debian_guest.BOOT)
            guest.wait_until_up()
            start_keeper(guest, address)
            held = judge(guest, HostTruth(witness, f"{folder}/kept/shared", recording, guest, TAI_NS), wire)
            guest.keep_logs()
            guest.stop()
            return held

        # Even an idle guest takes a part of a processor.
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            assert all(list(pool.map(try_keeper, names)))


if __name__ == "__main__":
    main()
