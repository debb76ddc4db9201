#!/usr/bin/env python3
"""The daemon as an operator meets it: it refuses a bad configuration and says why, Prometheus scrapes
it, it loses its clock and stops granting, and it leaves nothing behind.

usage: node_test.py CASE DRIFTLOCKD DRIFTLOCK CLUSTER_STORM   (CASE: one of case_... below)

All of it in network namespaces of the test's own, mostly on a loopback interface.
"""

import json
import re
import shutil
import signal
import subprocess

from netns import Process, run, skip
from harness import fetch, run_case, until


def case_config(site):
    driftlockd = site.driftlockd

    def check_config(text):
        site.config.write_text(text)
        ended = subprocess.run([driftlockd, "--check-config", str(site.config)],
                               capture_output=True, text=True, timeout=30)
        return ended.returncode, ended.stdout + ended.stderr

    site.configure()
    code, said = check_config(site.config.read_text())
    assert code == 0 and "good" in said, said

    code, said = check_config("[port]\nudp_port = 99999\nkind = 5\n[limits]\nlocks = 1\n[what]\n"
                              "[auth]\nkeys_file = \"/nowhere/keys.toml\"\n")
    assert code == 2, said
    for part in [f"{site.config}:2: port.udp_port = 99999: allowed is 0 to 65535",
                 ":3: port.kind = 5", ":5: limits.locks: no such option", "what: no such section",
                 "auth.keys_file: /nowhere/keys.toml"]:
        assert part in said, f"{part!r} not in:\n{said}"

    # It does not start with such a file either.
    with site.daemon() as daemon:
        assert daemon.wait() == 2, daemon.output
        assert "port.udp_port" in daemon.output

    # Mistakes that only the machine can tell.
    def refused(more, part):
        site.configure(more)
        with site.daemon() as refusing:
            assert refusing.wait() == 1, refusing.output
            assert part in refusing.output, refusing.output
        assert not site.admin_socket.exists(), "a refused start leaves nothing behind"

    refused("[port]\nkind = \"dpdk\"\naddress = \"10.0.0.1\"\n"
            "device = \"net_af_packet0,iface=none0\"\n", "net_af_packet0")
    refused("[port]\naddress = \"192.0.2.77\"\n", "192.0.2.77")
    refused("[probe]\ninterface = \"none0\"\n", "probe.interface: ")
    refused("[clock]\nsource = \"phc\"\nphc_device = \"/dev/ptp99\"\n", "clock.phc_device: ")
    site.configure()
    site.config.with_name("keys.toml").chmod(0o644)
    with site.daemon() as daemon:
        assert daemon.wait() == 1 and "chmod 600" in daemon.output, daemon.output
    site.config.with_name("keys.toml").chmod(0o600)

    # What is printed is what is in effect, and is itself a configuration.
    site.configure("[limits]\nlocks_max = 777\n")
    printed = run([driftlockd, "--config", str(site.config), "--print-config", "--set",
                   "port.udp_port=5555"])
    assert "locks_max = 777" in printed and "udp_port = 5555" in printed, printed
    code, said = check_config(printed)
    assert code == 0, said


def case_prometheus(site):
    for program in ["prometheus", "promtool"]:
        if shutil.which(program) is None:
            skip(f"no {program} here (Debian package prometheus)")
    site.configure("[clock]\nsource = \"simulated\"\n[predict]\ninterval_ms = 100\n"
                   "[probe]\ninterface = \"lo\"\n")
    with site.daemon() as daemon:
        url = daemon.wait_for("^driftlockd ready: .*metrics=([^ ]+)").group(1)
        for _ in range(3):
            code, said = site.run_client("run", "demo", "--", "true")
            assert code == 0, said
        with site.client("lock", "held") as holder:
            holder.wait_for("held|token")

            text = fetch(site, url)
            linted = subprocess.run(["promtool", "check", "metrics"], input=text,
                                    capture_output=True, text=True, timeout=30)
            assert linted.returncode == 0 and linted.stdout + linted.stderr == "", (
                linted.stdout + linted.stderr)

            config = site.folder / "prometheus.yml"
            config.write_text("global: {scrape_interval: 1s, scrape_timeout: 1s}\n"
                              "scrape_configs:\n- job_name: driftlock\n"
                              "  static_configs: [{targets: ['127.0.0.1:9478']}]\n")
            with Process(["prometheus", f"--config.file={config}",
                          f"--storage.tsdb.path={site.folder}/tsdb",
                          "--web.listen-address=127.0.0.1:9090"], site.namespace) as prometheus:
                prometheus.wait_for("ready to receive web requests")
                query_series(site)
                assert prometheus.stop() == 0, prometheus.output
    print("promtool found nothing; Prometheus returned every series")


def query_series(site):
    def query(expression):
        from urllib.parse import quote
        answer = json.loads(fetch(site, f"http://127.0.0.1:9090/api/v1/query?query={quote(expression)}"))
        assert answer["status"] == "success", answer
        return [float(series["value"][1]) for series in answer["data"]["result"]]

    expected = {
        'up{job="driftlock"}': lambda value: value == 1,
        'driftlock_operations_total{operation="acquire",result="ok"}': lambda value: value >= 4,
        'driftlock_operations_total{operation="release",result="ok"}': lambda value: value >= 3,
        "driftlock_locks": lambda value: value == 1,
        "driftlock_sessions": lambda value: value == 1,
        "driftlock_locks_limit": lambda value: value == 65536,
        'driftlock_clock_state{state="SYNC"}': lambda value: value == 1,
        "driftlock_clock_hard_half_width_seconds": lambda value: 0 < value < 0.001,
        "driftlock_clock_frequency_offset_ratio": lambda value: abs(value) < 1e-3,
        "histogram_quantile(0.5, driftlock_residence_seconds_bucket)":
            lambda value: 0 < value < 1,
        'driftlock_probe_datagrams_total{kind="reply"}': lambda value: value >= 8,
        "histogram_quantile(0.5, driftlock_probe_latency_seconds_bucket)":
            lambda value: 0 < value < 1,
        "driftlock_predictor_steps_total": lambda value: value >= 1,
        "driftlock_profiles": lambda value: value >= 1,
        "sum(driftlock_datagrams_rejected_total)": lambda value: value == 0,
        'driftlock_build_info{version!=""}': lambda value: value == 1,
    }
    for expression, fits in expected.items():
        seen = []

        def met():
            seen[:] = query(expression)
            return len(seen) == 1 and fits(seen[0])

        until(f"{expression} (last seen {seen})", met)
        print(f"{expression} = {seen[0]}")


def case_clock(site):
    site.configure("[clock]\nsource = \"simulated\"\ninterval_ms = 50\nholdover_after_ms = 500\n"
                   "lost_half_width_ns = 1000000\n")
    with site.daemon() as daemon:
        daemon.wait_for("^driftlockd ready")
        assert site.ask("clock")["state"] == "SYNC"
        code, said = site.run_client("run", "before", "--", "true")
        assert code == 0, said
        with site.client("clock", "--watch", "--interval", "100ms") as watch, \
                site.client("lock", "kept", "--term", "60s") as holder:
            watch.wait_for("SYNC")
            holder.wait_for("held|token")
            assert site.ask("rehearse", unreadable=True)["unreadable"] is True
            daemon.wait_for("clock state=HOLDOVER")  # the log misses none; asking might
            # In holdover the bound still holds, and locks are granted.
            code, said = site.run_client("run", "in-holdover", "--", "true")
            assert code == 0, said
            lost = until("LOST", lambda: (now := site.ask("clock"))["state"] == "LOST" and now)
            assert "earliest_ns" not in lost, "a lost clock states no time"
            assert "does not answer" in lost["trouble"], lost
            # Nothing new is granted, and the answer says why; what is held stays held.
            code, said = site.run_client("--json", "lock", "after", "--try")
            assert code != 0 and "clock_lost" in said, (code, said)
            held = site.ask("holders")["locks"]
            assert [lock["key"] for lock in held] == ["kept"], held
            text = fetch(site, "http://127.0.0.1:9478/metrics")
            assert 'driftlock_clock_state{state="LOST"} 1' in text
            assert "driftlock_clock_hard_half_width_seconds" not in text
            # The source is back: so is the service.
            site.ask("rehearse", unreadable=False)
            until("SYNC", lambda: site.ask("clock")["state"] == "SYNC")
            code, said = site.run_client("run", "afterwards", "--", "true")
            assert code == 0, said
            # The watch has seen all of it.
            until("SYNC", lambda: "SYNC" in watch.output.rpartition("LOST")[2])
            assert "HOLDOVER" in watch.output and watch.stop() == 0, watch.output
        assert daemon.stop() == 0, daemon.output
        for state in ["HOLDOVER", "LOST", "SYNC"]:
            assert f"clock state={state}" in daemon.output, daemon.output


def case_predict(site):
    """The kill switch: what prediction may do changes at run time, grants in advance too."""
    site.configure("[clock]\nsource = \"simulated\"\n[predict]\nmode = \"act\"\ncontention = true\n"
                   "advance_namespaces = \"0\"\n")
    with site.daemon() as daemon:
        daemon.wait_for("^driftlockd ready")
        for mode, acting in [("act", True), ("off", False), ("shadow", False), ("act", True)]:
            code, said = site.run_client("predict", mode)
            assert code == 0 and mode in said, (code, said)
            until(f"mode {mode}", lambda m=mode, a=acting:
                  site.ask("predict")["mode"] == m and
                  site.ask("status")["contention"]["acting"] is a)
            assert f'driftlock_prediction_mode{{mode="{mode}"}} 1' in fetch(
                site, "http://127.0.0.1:9478/metrics")
            code, said = site.run_client("run", "as-ever", "--", "true")
            assert code == 0, said
        assert "off, shadow, act" in site.ask("predict", mode="sometimes")["error"]
        assert "wrong type" in site.ask("predict", mode=1)["error"]
        assert site.ask("predict")["mode"] == "act"
        assert daemon.stop() == 0, daemon.output
        orders = re.findall(r'audit event=order order="(.*)" by="uid \d+ pid \d+"', daemon.output)
        assert len(orders) == 4 and all("predict" in order for order in orders), daemon.output


def case_manage(site):
    """What an operator sets right while the node serves: clients, a stuck lock, the log, the keys."""
    site.configure("[clock]\nsource = \"simulated\"\n[predict]\ninterval_ms = 100\n")
    with site.daemon() as daemon:
        daemon.wait_for("^driftlockd ready")
        with site.client("lock", "stuck") as holder:
            holder.wait_for("locked")
            until("the client", lambda: site.ask("clients")["clients"])
            client, = site.ask("clients")["clients"]
            assert client["client_id"] == 1 and client["holding"] == 1 and not client["suspect"], client
            code, said = site.run_client("clients")
            assert code == 0 and "test  id 1  sessions 1" in said, said
            code, said = site.run_client("top", "--once")
            assert code == 0 and re.search(r"^CLIENT .*\ntest ", said, re.M), said
            code, said = site.run_client("force-release", "stuck", "--token", "1")
            assert code != 0 and "nobody by that token" in said, said
            code, said = site.run_client("force-release", "--now", "stuck")
            assert code == 0 and "released" in said, said
            assert holder.wait() == 4, holder.output
            code, said = site.run_client("run", "stuck", "--try", "--", "true")
            assert code == 0, said
        daemon.wait_for("audit event=force_released client=1 .* key=stuck")
        for level in ["debug", "info"]:
            code, said = site.run_client("log-level", level)
            assert code == 0 and level in said, said
        assert "level is one of" in site.ask("log_level", level="loud")["error"]
        code, said = site.run_client("reload-keys")
        assert code == 0, said
        daemon.wait_for("audit event=keys_reloaded clients=1 sessions_ended=0")
        assert daemon.stop() == 0, daemon.output


def case_keys(site):
    """Keys and rights change while the node serves; a lock is promised until its holder's lease is over."""
    site.configure("[clock]\nsource = \"simulated\"\n")
    node_keys, own = site.folder / "keys.toml", site.folder / "own.toml"

    def client(number, rules=""):
        return f'[[client]]\nid = {number}\nname = "{number}"\nkey = "{number:064x}"\n{rules}'

    def opens(number):
        own.touch(mode=0o600)
        own.write_text(client(number))
        ended = subprocess.run(
            ["ip", "netns", "exec", site.namespace.name, site.driftlock, "--key-file", own, "--timeout",
             "1s", "ping", "--count", "1"], capture_output=True, text=True, timeout=30)
        return ended.returncode == 0

    def reload(text, answer):
        node_keys.write_text(text)
        before = daemon.output.count(answer)
        daemon.send_signal(signal.SIGHUP)
        until(answer, lambda: daemon.output.count(answer) > before)

    node_keys.write_text(client(5) + client(7))
    with site.daemon() as daemon:
        daemon.wait_for("^driftlockd ready")
        with site.client("--client-id", "7", "lock", "kept", "--term", "2s") as holder:
            holder.wait_for("locked")
            assert opens(5) and not opens(6)
            reload(client(7) + client(6), "audit event=keys_reloaded clients=2 sessions_ended=0")
            assert opens(7) and opens(6) and not opens(5)
            reload(client(7) + "id = 6", "keys stay as they were")
            assert opens(7) and opens(6)
            reload(client(7) + client(6, 'writes = "1"\n'), "writes: no such setting")
            held = site.ask("holders")["locks"]
            assert [lock["key"] for lock in held] == ["kept"] and holder.running(), held

            # A key that is withdrawn ends its session: the holder learns it, the next one waits for the lease.
            reload(client(6), "audit event=keys_reloaded clients=1 sessions_ended=1")
            daemon.wait_for("audit event=key_withdrawn client=7 .* key=kept")
            code, said = site.run_client("--client-id", "6", "run", "kept", "--wait", "20s", "--", "true")
            assert code == 0, said
            assert holder.wait() != 0, holder.output

        reload(client(6, 'write = "7"\nread = "8-9"\n'), "audit event=keys_reloaded")
        for namespace, mode, granted in [(7, [], True), (8, ["--shared"], True), (8, [], False),
                                         (10, ["--shared"], False)]:
            code, said = site.run_client("run", "a", "--namespace", str(namespace), *mode, "--", "true")
            assert (code == 0) == granted and ("auth.keys_file" in said) != granted, (namespace, mode, said)
        assert daemon.stop() == 0, daemon.output


def bpf_programs():
    listed = subprocess.run(["bpftool", "-j", "prog", "list"], capture_output=True, text=True)
    if listed.returncode != 0:
        return None
    return {program["id"] for program in json.loads(listed.stdout)
            if program.get("name", "").startswith("lock_probe")}


def case_deadlock(site):
    """Two sessions that each hold what the other waits for are found and shown."""
    site.configure("[clock]\nsource = \"simulated\"\n")
    with site.daemon() as daemon:
        daemon.wait_for("^driftlockd ready")
        with site.crossed_clients() as crossed:
            crossed.wait_for("^crossed")
            seen = until("both wait", lambda: (
                now := site.ask("holders", waiting=True)) and len(now["locks"]) == 2 and now)
            (circle,) = seen["deadlocks"]
            assert sorted(wait["key"] for wait in circle) == ["left", "right"], circle
            assert ({wait["session_id"] for wait in circle}
                    == {wait["waits_for"] for wait in circle}), circle
            code, said = site.run_client("holders", "--waiting")
            assert code == 0 and "DEADLOCK" in said and "waits for session" in said, said
        until("the leases of the dead run out", lambda: site.ask("status")["locks"] == 0)
        assert site.ask("holders", waiting=True)["deadlocks"] == []
        assert daemon.stop() == 0, daemon.output


def case_end(site):
    site.configure("[clock]\nsource = \"simulated\"\n[probe]\ninterface = \"lo\"\n")
    before = bpf_programs()
    queues = run(["tc", "qdisc", "show", "dev", "lo"], site.namespace)
    for number in [signal.SIGTERM, signal.SIGINT]:
        with site.daemon() as daemon:
            daemon.wait_for("^driftlockd ready")
            assert site.admin_socket.stat().st_mode & 0o777 == 0o660
            assert "clsact" in run(["tc", "qdisc", "show", "dev", "lo"], site.namespace)
            # With sessions open, a silent peer at the admin socket, and a command under way.
            with site.client("run", "busy", "--", "sleep", "60") as client:
                until("the lock is held", lambda: site.ask("status")["locks"] == 1)
                daemon.send_signal(number)
                assert daemon.wait(timeout_s=15) == 0, daemon.output
                client.send_signal(signal.SIGKILL)
        assert not site.admin_socket.exists()
        assert run(["tc", "qdisc", "show", "dev", "lo"], site.namespace) == queues
        if before is not None:
            until("the probe's programs are gone", lambda: bpf_programs() <= before)
        left = {path.name for path in site.folder.iterdir()}
        assert left == {"driftlockd.toml", "keys.toml", "state", "admin.sock.past"}, left
        listening = run(["ss", "-Hlntu"], site.namespace)
        assert listening == "", listening
        # Leases of this life would hold up the next one's clients.
        shutil.rmtree(site.folder / "state")
        (site.folder / "admin.sock.past").unlink()


if __name__ == "__main__":
    run_case(globals())
