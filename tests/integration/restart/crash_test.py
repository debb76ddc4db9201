"""A node that crashes comes back and keeps its guarantees. Arguments as for operations/node_test.py."""

import re
import signal

from harness import run_case, until


def token_of(said):
    return int(re.search(r'"token": ?(\d+)', said).group(1))


def case_restart(site):
    site.configure("[clock]\nsource = \"simulated\"\n[lease]\nterm_default_ms = 2000\n")
    with site.daemon() as daemon:
        daemon.wait_for("^driftlockd ready")
        code, said = site.run_client("--json", "lock", "crashed", "--detach", "--as-lease", "--term", "3s")
        assert code == 0, said
        first_token = token_of(said)
        lease_end = site.ask("holders")["locks"][0]["holders"][0]["lease_end_ns"]
        daemon.send_signal(signal.SIGKILL)
        daemon.wait()
    assert site.admin_socket.exists(), "a killed daemon leaves its socket"
    first_horizon = int((site.folder / "state" / "life").read_text().split()[3])
    with site.daemon() as daemon:
        daemon.wait_for("^driftlockd ready")
        status = site.ask("status")
        assert status["epoch"] == 2 and status["ready"] is False, status
        assert site.run_client("run", "free", "--try", "--", "true")[0] == 0
        code, said = site.run_client("--json", "lock", "crashed", "--try")
        assert code != 0 and "not_ready" in said, (code, said)
        site.forget_detached()
        # Long enough to be alive still when the daemon ends, which takes a second or two.
        code, said = site.run_client("--json", "lock", "crashed", "--detach", "--as-lease", "--wait", "60s",
                                     "--term", "8s")
        assert code == 0, said
        assert token_of(said) > first_token, said
        assert site.ask("clock")["earliest_ns"] > lease_end, "granted before the old lease's end"
        # A second daemon cannot take the state away from the first.
        with site.daemon("--set", "port.udp_port=4781", "--set", "metrics.address=", "--set",
                         f"admin.socket={site.folder}/other.sock") as second:
            assert second.wait() == 1 and "another driftlockd" in second.output, second.output
        second_token = token_of(said)
        until("the first horizon has passed", lambda: site.ask("clock")["earliest_ns"] > first_horizon)
        lease_end = site.ask("holders")["locks"][0]["holders"][0]["lease_end_ns"]
        assert daemon.stop() == 0, daemon.output
    # After an orderly end, the leases themselves say how long to wait.
    recorded = (site.folder / "state" / "life").read_text()
    words = recorded.split()
    life = dict(zip(words[::2], words[1::2]))
    slot, end_ns = life["longer"].split(":")  # only who wants that lock waits
    assert (life["epoch"], int(end_ns)) == ("2", lease_end) and 0 <= int(slot) < 1024, recorded
    assert int(life["usual"]) < int(life["written"]) and int(life["horizon_tai_ns"]) == lease_end, recorded
    with site.daemon() as daemon:
        daemon.wait_for("^driftlockd ready")
        site.forget_detached()
        code, said = site.run_client("--json", "lock", "crashed", "--detach", "--as-lease", "--wait", "60s",
                                     "--term", "5s")
        assert code == 0 and token_of(said) > second_token, said
        assert daemon.stop() == 0, daemon.output


def case_killed(site):
    """kill -9 under 100,000 locks of 1,000 sessions: all are reclaimed, none is held twice."""
    site.configure("[clock]\nsource = \"simulated\"\n[limits]\nsessions_max = 4096\n"
                   "locks_max = 200000\n")
    site.kill_under_storm(1000, 100)


def case_waiting(site):
    """Who waits for whom, from the lcore that alone knows."""
    site.configure("[clock]\nsource = \"simulated\"\n")
    with site.daemon() as daemon:
        daemon.wait_for("^driftlockd ready")
        with site.client("lock", "a") as first:
            first.wait_for("held|token")
            with site.client("lock", "a") as second, site.client("lock", "b") as other:
                other.wait_for("held|token")
                until("one waits", lambda: site.ask("status")["waiters"] == 1)
                everything = site.ask("holders")
                assert [lock["key"] for lock in everything["locks"]] == ["a", "b"], everything
                look = site.ask("holders", waiting=True)
                assert [lock["key"] for lock in look["locks"]] == ["a"], look
                queue = look["locks"][0]["queue"]
                assert len(queue) == 1 and look["locks"][0]["waiters"] == 1, look
                assert queue[0]["session_id"] != look["locks"][0]["holders"][0]["session_id"]
                assert look["deadlocks"] == [] and look["truncated"] is False, look
                assert site.ask("holders", limit=1)["truncated"] is True
                for question in ["nonsense", {"limit": "many"}]:
                    answer = (site.ask(question) if isinstance(question, str)
                              else site.ask("holders", **question))
                    assert "error" in answer, answer
                first.stop()
                second.wait_for("held|token")
        assert daemon.stop() == 0, daemon.output


if __name__ == "__main__":
    run_case(globals())
