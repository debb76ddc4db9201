"""What prediction tells of real client processes, and that a pause costs them no lock."""

import re
import signal
import sys
import time
import urllib.request

from netns import Talker
from harness import until
from service import driftlock, key_entry, run_cases, slow_log

HOLDER = """
import sys
sys.path.insert(0, sys.argv[1])
import driftlock
client = driftlock.Client("127.0.0.1:4780", key_file=sys.argv[2], term=float(sys.argv[3]), description=sys.argv[5])
lock = client.lock(sys.argv[4], wait=20)
print("holds", flush=True)
for _ in sys.stdin:
    print("still", lock.still_held(), flush=True)
"""


def holder(service, lock, term=0.0, description=""):
    package = driftlock.__path__[0] + "/.."
    process = service.enter_context(Talker([sys.executable, "-c", HOLDER, package, service.folder / "client",
                                            str(term), lock, description]))
    service.callback(process.send_signal, signal.SIGKILL)
    process.wait_for("^holds")
    return process


def wait_behind(service, lock):
    waiter = service.spawn(service.command_line(1, "run", lock, "--wait", "60s", "--", "echo", "granted"))
    service.site(1).wait_for_a_waiter()
    return waiter


def findings(service, cause):
    return [each for client in service.ask(1, "clients")["clients"] for each in client.get("findings", [])
            if each["cause"] == cause]


def case_a_silent_holder_is_named_everywhere_and_keeps_its_lock(service):
    service.write("keys", key_entry(name="backup-3"))
    node = service.start(before=slow_log(), predict__interval_ms=100, lease__term_default_ms=10_000,
                         namespaces__rules="0: policy=fence")
    stopped = holder(service, "w0", description='<b>"night"\x1b[2J')
    wait_behind(service, "w0")
    stopped.send_signal(signal.SIGSTOP)
    finding = until("it is suspect", lambda: findings(service, "silence"))[0]
    assert (finding["name"], finding["locks"], finding["waiters"], finding["suspect"]) == ("backup-3", ["w0"], 1, True)
    said = service.command(1, "clients")[1]
    assert "suspect: backup-3 (" in said and "silent for" in said and "holds w0, 1 waits; asked to renew" in said, said
    node.wait_for("a client is suspect.*backup-3.*silent for.*holds w0, 1 waits")
    assert "\x1b" not in said + node.output
    metrics = urllib.request.urlopen("http://127.0.0.1:9478/metrics").read().decode()
    assert 'driftlock_client_finding_waiters{client="backup-3"' in metrics and 'cause="silence",lock="w0"' in metrics
    stopped.send_signal(signal.SIGCONT)
    node.wait_for("no longer suspect")
    stopped.forget()
    stopped.say("")
    stopped.wait_for("^still True")
    until("it is counted", lambda: re.search("asked to renew again +1 done", service.command(1, "predict")[1]))


def case_a_holder_that_is_back_is_not_called_silent(service):
    service.start(predict__interval_ms=2000, lease__term_default_ms=10000)
    stopped = holder(service, "w0")
    stopped.send_signal(signal.SIGSTOP)
    until("it is suspect", lambda: findings(service, "silence"))
    stopped.send_signal(signal.SIGCONT)
    said = until("it is heard", lambda: re.search(r"(?s).*heard [\d.]+ [mun]s ago.*", service.command(1, "clients")[1]))
    assert "silent for" not in said[0], said[0]


def case_clients_says_that_prediction_is_off(service):
    service.start()
    service.command(1, "predict", "off")
    until("it says so", lambda: "clients are not profiled" in service.command(1, "clients")[1])


def case_revoke_silent_spares_who_asked_for_a_term(service):
    service.start(predict__interval_ms=100, namespaces__rules="0: policy=fence, revoke=silent")
    holder(service, "asked", term=5).send_signal(signal.SIGSTOP)
    wait_behind(service, "asked")
    holder(service, "plain").send_signal(signal.SIGSTOP)
    wait_behind(service, "plain").wait_for("^granted")
    assert until("it is counted", lambda: service.ask(1, "predict")["revoked"]) == 1


def case_an_overlong_hold_is_told_while_it_lasts_and_after(service):
    node = service.start(predict__interval_ms=100)
    lock = service.client().lock("job", wait=20, hold=0.02)
    assert "has held job for" in until("it is told", lambda: findings(service, "overlong_hold"))[0]["what"]
    node.wait_for("a hold is overlong")
    lock.release()
    finding = findings(service, "overlong_hold")[0]
    assert finding["what"].startswith("held a lock for") and not finding["suspect"], finding


def case_holds_that_grow_are_reported(service):
    service.start(predict__interval_ms=20)
    client = service.client()

    def hold_for(seconds):
        with client.lock("job", wait=20):
            time.sleep(seconds)
        return findings(service, "hold")
    for _ in range(60):
        hold_for(0.005)
    assert "keeps locks for" in until("it is reported", lambda: hold_for(0.4))[0]["what"]


if __name__ == "__main__":
    run_cases(globals())
