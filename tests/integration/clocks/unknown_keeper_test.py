"""A node on a host whose time daemon it cannot ask, and `doctor` there. KEPT_KERNEL names the kernel's stand-in."""

import json
import os
import signal

from network_site import run_cases, succeeds
from netns import run

# As under the packaged unit, no other process is visible.
HOST = ["unshare", "--pid", "--kill-child", "--mount-proc", "env", f"LD_PRELOAD={os.environ['KEPT_KERNEL']}",
        "ASAN_OPTIONS=verify_asan_link_order=0"]


def case_the_node_serves_with_a_wide_bound_and_doctor_says_how_to_narrow_it(network):
    def advice():
        said = run([*HOST, network.driftlock, "--json", "--admin", network.site.folder / "admin.sock", "doctor",
                    "--only=time_sync", "--node-config", "/dev/null"], network.node, check=False)
        findings = json.loads(said)["findings"]
        assert all(each["level"] == "note" for each in findings), said
        return " ".join(each["what"] for each in findings if "apt-get install -y chrony" in each["mend"])

    assert "100 ms are assumed" in advice()
    daemon = network.start("clock.source=system", "clock.trust_unsynchronized=false", prefix=HOST)
    network.callback(daemon.send_signal, signal.SIGKILL)  # unshare ignores SIGTERM
    succeeds(network.command("run", "job", "--wait", "30s", "--", "true", namespace=network.node))
    clock = network.site.ask("clock")
    assert clock["state"] == "SYNC" and clock["half_width_ns"] >= 100_000_000, clock
    assert "would narrow the bound" in advice()


if __name__ == "__main__":
    run_cases(globals())
