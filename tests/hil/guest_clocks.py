"""PTP between guests, and nodes on their PHCs: commands that the scenarios share."""

import json
import time

PHC = "/dev/ptp1"  # of who follows: a virtual clock, see LINUXPTP_RELEASE in image.py
# Of the grandmaster, whom nobody steers. Of a virtual clock the kernel misreads single values by 2^32 ns where
# it is itself later than 0.15 s to look after it, as here it may be; a servo's work keeps that from happening.
MASTER_PHC = "/dev/ptp0"
SEGMENT = "/dev/shm/driftlock_clock"
# The grandmaster's time, so that nothing else can be taken for it: 1 January 2031.
EPOCH_S = 1_924_992_000

# Emulation is slow: a stamp may be long in coming. L2, because the emulated filter stamps no UDP.
# Gains and limit: a guest is off its processor for milliseconds, which the defaults would chase by percents.
PTP = ("ptp4l -H -2 -i eth0 -m --logAnnounceInterval=-1 --logSyncInterval=-2 "
       "--logMinDelayReqInterval=-2 --tx_timestamp_timeout=2000 --summary_interval=1 "
       "--pi_proportional_const=0.3 --pi_integral_const=0.05 --max_frequency=200000 ")
LEAD = PTP + "--clockClass=6 --clockAccuracy=0x21 --priority1=10"
FOLLOW = PTP + (f"-p {PHC} -s --step_threshold=0.0 --first_step_threshold=0.00002 "
                "--slave_event_monitor=/run/events")

CONFIG = f"""[clock]
source = "phc"
phc_device = "{PHC}"
ptp4l_socket = "/var/run/ptp4l"
interval_ms = 250
holdover_after_ms = 2000
phc_max_error_ns = 1000
segment = "{SEGMENT}"
[auth]
keys_file = "/tmp/me.key"
[node]
new_service = true
state_directory = "/tmp/state"
[admin]
socket = "/tmp/admin"
"""


def start(guest, command, log):
    """In the background; returns its pid."""
    return int(guest.run(f"{command} </dev/null >/tmp/{log} 2>&1 & echo $!").split()[-1])


def latch(guest, message):
    if "there" not in guest.run("pidof igb_latch >/dev/null && echo there"):
        start(guest, f"igb_latch /sys/class/net/eth0/device/resource0 {message}", "latch.log")


def set_grandmaster(guest):
    """Its time, and a rate that is 30 ppm fast: in this order, because the emulated clock jumps with its rate."""
    guest.run("echo 0 >/sys/class/ptp/ptp0/n_vclocks")
    said = guest.run(f"phc_ctl {MASTER_PHC} freq 30000 set {EPOCH_S}")
    assert "set clock time" in said, said


def lead(guest):
    """A grandmaster on its PHC as it stands. The pid of its ptp4l."""
    latch(guest, "delay_req")
    return start(guest, LEAD, "ptp4l.log")


def follow(guest):
    """The pid of its ptp4l."""
    latch(guest, "sync")
    return start(guest, FOLLOW, "ptp4l.log")


def follow_phc(guest, phc=PHC):
    """The system clock too, by which this guest's clients say when they ask."""
    start(guest, f"phc2sys -s {phc} -c CLOCK_REALTIME -O -37 -m", "phc2sys.log")
    deadline = time.monotonic() + 400
    while int(guest.run("date +%s")) < EPOCH_S - 37:
        assert time.monotonic() < deadline, guest.run("tail /tmp/phc2sys.log /tmp/ptp4l.log")
        time.sleep(0.5)


def start_node(guest, config):
    guest.run("mkdir -p -m 700 /tmp/state")
    guest.write("/tmp/node.toml", config)
    start(guest, "driftlockd --config /tmp/node.toml", "node.log")
    deadline = time.monotonic() + 400
    while "driftlockd ready" not in guest.run("cat /tmp/node.log"):
        ended = "yes" in guest.run("pidof driftlockd >/dev/null || echo yes")
        assert not ended and time.monotonic() < deadline, guest.run("cat /tmp/node.log")
        time.sleep(0.5)


def clock(guest):
    answer = json.loads(guest.run("driftlock --json --admin /tmp/admin clock").splitlines()[-1])
    assert "state" in answer, f"{guest.name}: {answer}\n{guest.run('tail /tmp/node.log')}"
    return answer


def wait_for(guest, wanted, what, timeout_s=400):
    """The first look at the clock that satisfies `wanted`."""
    deadline = time.monotonic() + timeout_s
    while True:
        now = clock(guest)
        if wanted(now):
            return now
        if time.monotonic() > deadline:
            raise AssertionError(f"{guest.name}: no {what}: {now}\n{guest.run('tail -n 5 /tmp/ptp4l.log')}\n"
                                 f"{guest.run('tail -n 5 /tmp/node.log')}")
        time.sleep(0.5)


def wait_for_state(guest, state, timeout_s=400):
    """SYNC is waited for until the latest sample was good as well."""
    return wait_for(guest, lambda now: now["state"] == state and (state != "SYNC" or "trouble" not in now),
                    state, timeout_s)
