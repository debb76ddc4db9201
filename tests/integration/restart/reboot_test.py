"""A single node's machine reboots. The node then has a short uptime, another boot id, and no files in memory."""

import pathlib
import re
import shutil
import signal
import time

from service import run_cases

HOUR_NS = 3600 * 10**9


def reboot(service, clock_ahead_ns=0):
    """Returns what the node's next start needs in front. The times in its record move instead of the clock."""
    life = service.folder / "n1/life"
    record = re.sub(r"place \w", "place x", re.sub(r" (locked|check) \w+", "", life.read_text()))
    life.write_text(re.sub(r"\b(?<!tokens )(?<!home )\d{19}\b", lambda at: str(int(at[0]) - clock_ahead_ns), record))
    (service.folder / "n1.sock.past").unlink()
    for roster in service.folder.glob("lease-horizon-*"):
        roster.unlink()
    time.sleep(1)  # the offset has whole seconds, so the boot may seem a second older than it is
    uptime_s = int(float(pathlib.Path("/proc/uptime").read_text().split()[0]))
    return ["unshare", "--time", f"--boottime={-uptime_s}"]


def take(service, name, *options):
    """Returns a time before which the lease does not end."""
    began = time.monotonic()
    service.ask(1, "lock", name, "--detach", "--as-lease", *options)
    return began


def case_clock_is_an_hour_ahead(service):
    service.start(lease__term_default_ms=1000)
    began = take(service, "job", "--term", "12s")
    service.stop()
    service.start(before=reboot(service, HOUR_NS))
    service.ask(1, "run", "job", "--wait", "60s", "--", "true")
    assert time.monotonic() > began + 12, "the lock was granted within the earlier lease"


def case_disk_is_a_snapshot(service):
    service.start(lease__unknown_past_ms=6000)
    service.stop()
    shutil.copy(service.folder / "n1/life", service.folder / "snapshot")
    service.start()
    began = take(service, "job", "--term", "5s")
    service.kill()
    shutil.copy(service.folder / "snapshot", service.folder / "n1/life")
    service.start(before=reboot(service))
    service.ask(1, "run", "job", "--wait", "60s", "--", "true")
    assert time.monotonic() > began + 5, "the lock was granted within the earlier lease"


def case_an_ordinary_reboot_does_not_wait_for_the_longest_lease(service):
    service.start(lease__unknown_past_ms=0, lease__term_default_ms=1000, lease__term_max_ms=3_600_000)
    service.stop()
    service.start(before=reboot(service))
    service.ask(1, "run", "job", "--wait", "60s", "--", "true")


def outlast_a_wide_bound(service, after_crash):
    """The first lease ends almost 4 s later than its term suggests. The next incarnation has a narrow bound."""
    service.start(lease__term_default_ms=1000, clock__lost_half_width_ns=4 * 10**9, clock__assumed_error_ns=39 * 10**8)
    holder = service.spawn(service.command_line(1, "--json", "lock", "job", "--wait", "60s"))
    end_ns = int(holder.wait_for(r'"lease_end_ns":"?(\d+)')[1])
    holder.send_signal(signal.SIGKILL)
    service.kill()
    after_crash()
    service.start(clock__assumed_error_ns=10**6)
    service.ask(1, "run", "job", "--wait", "60s", "--", "true")
    assert int(service.ask(1, "clock")["earliest_ns"]) > end_ns, "the lock was granted within the earlier lease"


def case_bound_narrows_over_a_crash(service):
    outlast_a_wide_bound(service, lambda: None)


def case_bound_narrows_and_the_state_is_lost(service):
    def lose_state():
        shutil.rmtree(service.folder / "n1")
        for path in [service.folder / "n1.sock.past", *service.folder.glob("lease-horizon-*")]:
            path.unlink()
        service.configure(1, node__new_service=False)
    outlast_a_wide_bound(service, lose_state)


def case_node_names_the_wait_that_its_leases_need(service):
    node = service.start()
    take(service, "job", "--term", "12s", "--lock-delay", "500ms")
    node.wait_for("set lease.unknown_past_ms to at least 12500")
    node = service.restart(lease__unknown_past_ms=12500)
    take(service, "other", "--term", "12s", "--lock-delay", "500ms")
    time.sleep(1.5)  # the node checks once a second
    assert "unknown_past_ms" not in node.output, node.output
    take(service, "third", "--term", "20s")
    node.wait_for("set lease.unknown_past_ms to at least 20000")


if __name__ == "__main__":
    run_cases(globals())
