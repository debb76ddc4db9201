"""`--wait` covers what may pass, and `lead` never gives up for it.

usage: patient_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import socket

from service import run_cases


def case_a_wait_covers_connecting(service):
    with socket.socket(type=socket.SOCK_DGRAM) as mute:
        mute.bind(("127.0.0.1", 4780))
        mute.settimeout(60)
        job = service.spawn(service.command_line(1, "--timeout", "1s", "run", "job", "--wait", "10m", "echo", "it ran"))
        mute.recv(2000)
        assert service.command(1, "--timeout", "2s", "run", "job", "true")[0] == 125
    service.start()
    job.wait_for("it ran", 60)


def case_a_full_table_passes(service):
    service.start(limits__kept_max=1)
    client = service.client()
    with client.lock("other", wait=60) as lock:
        handle = lock.keep(600)
    job = service.spawn(service.command_line(1, "run", "job", "--wait", "10m", "--hold-min", "1s", "echo", "it ran"))
    leader = service.spawn(service.command_line(1, "lead", "boss", "--value", "here", "echo", "it leads"))
    leader.wait_for("trying again")
    assert service.command(1, "run", "brief", "--wait", "1s", "--hold-min", "1s", "true")[0] == 125
    client.release_kept(handle)
    job.wait_for("it ran", 60)
    leader.wait_for("it leads", 60)


if __name__ == "__main__":
    run_cases(globals())
