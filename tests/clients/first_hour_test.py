"""What a new user meets first: a private node, the host's settings, a service that is down, logs, and JSON's ids.

usage: WORK=DIR ACTOR_C=PROGRAM LIBRARY=FILE first_hour_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import urllib.request

from harness import key_entry, until
from netns import Talker
from service import NEXT_KEY, run_cases
from toolchains import TOP, go

WORK = pathlib.Path(os.environ["WORK"])
os.environ["PYTHONPATH"] += f":{TOP}/tools/python"
LIBRARIES = "none", os.path.abspath(os.environ["LIBRARY"])
C_HOLDER = "sh", "-c", 'exec "$0" "$1" 0', os.path.abspath(os.environ["ACTOR_C"])
HOLDS = "import driftlock, sys; lock = driftlock.Client().lock(sys.argv[1], wait=30); sys.stdin.read()"


def run(*command, code=0, **variables):
    ended = subprocess.run(command, capture_output=True, text=True, timeout=120, env=os.environ | variables)
    assert ended.returncode == code, ended
    return ended.stdout + ended.stderr


def python(library, program, *arguments):
    return ["env", f"DRIFTLOCK_LIBRARY={library}", sys.executable, "-uc", program, *arguments]


def with_command_in_path():
    return f"{os.path.dirname(sys.argv[2])}:/usr/bin:/bin"


def case_dev(service):
    dev = sys.argv[2], "dev"
    script = '"$0" run job -- "$0" holders; echo "$DRIFTLOCK_KEY_FILE"; exit 7'
    said = run(*dev, "--", "sh", "-c", script, sys.argv[2], code=7, DRIFTLOCK_SERVER="127.0.0.1:9")
    assert "job" in said and not pathlib.Path(said.split()[-1]).parent.exists(), said
    assert run(*dev, "echo", "--json", "[a,b]", "--", "") == "--json [a,b] -- \n"
    assert "no.such" in run(*dev, "--set", "no.such=1", "true", code=125)
    assert "/absent" in run(*dev, "/absent", code=127)
    assert "HOME" in run(*dev, code=2, HOME="")
    waiting = service.spawn([*dev, "sh", "-c", "echo folder $DRIFTLOCK_CONFIG; exec sleep 100"])
    folder = pathlib.Path(waiting.wait_for("folder (.*)")[1]).parent
    assert waiting.stop() == 128 + signal.SIGTERM and not folder.exists()


def case_dev_without_a_command(service):
    home = service.folder / "a home"
    home.mkdir()
    os.environ.update(HOME=str(home), PATH="/usr/bin:/bin")
    tokens = []
    for _ in range(2):
        dev = service.spawn([sys.argv[2], "dev"])
        line = dev.wait_for(r"  (\. .*)\n")[1]
        assert run("sh", "-c", line) == "it works\n"
        urllib.request.urlopen(dev.wait_for(r"page: (\S+)")[1], timeout=30).close()
        use = line.partition("&&")[0]
        assert use.strip() in run(sys.argv[2], "dev", code=125) and "not measured" not in dev.output
        doctor = f"{use} && ! DRIFTLOCK_KEY_FILE=/absent driftlock doctor"
        assert "the key cannot be used" in run("sh", "-c", doctor)
        tokens.append(int(run("sh", "-c", f"{use} && driftlock run job -- printenv DRIFTLOCK_TOKEN")))
        holder = service.spawn(["sh", "-c", f"{use} && exec driftlock lock job --term 50s"])
        holder.wait_for("token")
        holder.send_signal(signal.SIGKILL)
        run("sh", "-c", f"{use} && driftlock run job --wait 40s -- true")  # the agent has freed it
        assert "encrypt = true" in (home / ".driftlock-dev/client.key").read_text()
        assert dev.stop() == 0, dev.output
    assert tokens[0] < tokens[1]


def case_first_errors_name_the_next_step(service):
    service.start()
    made = service.ask(1, "key", "add", "elsewhere", "--write", "7")
    elsewhere = service.write("elsewhere", key_entry(made["id"], made["key"]))
    misspelt = service.write("client.toml", 'sever = "127.0.0.1:4780"\n')
    go(WORK, "build", "-o", WORK / "first_hour_holder", "./examples/holder")
    programs = [[sys.argv[2], "lock"], *(python(library, HOLDS) for library in LIBRARIES),
                [WORK / "first_hour_holder"], C_HOLDER]
    open_to_all = service.write("open", key_entry())
    os.chmod(open_to_all, 0o644)
    os.environ.update(DRIFTLOCK_SERVER="127.0.0.1:4780", DRIFTLOCK_KEY_FILE=str(service.folder / "client"))
    for variable, remedy in (
            ("DRIFTLOCK_KEY_FILE=/absent", "A client needs a key: name its file in DRIFTLOCK_KEY_FILE"),
            (f"DRIFTLOCK_KEY_FILE={service.write('text', 'a password')}", "A key file has the text that"),
            (f"DRIFTLOCK_KEY_FILE={open_to_all}", "chmod 600"),
            (f"DRIFTLOCK_KEY_FILE={service.write('wrong', key_entry(1, NEXT_KEY))}",
             "UDP does not reach the node, or the node does not know this key. `driftlock status`"),
            ("DRIFTLOCK_SERVER=127.0.0.1:9", "No node listens there"),
            ("DRIFTLOCK_SERVER=127.0.0.1:9,127.0.0.2:9", "127.0.0.2:9"),
            ("DRIFTLOCK_SERVER=http://127.0.0.1:9478", "leave out the scheme"),
            ("DRIFTLOCK_SERVER=locks.invalid:4780", "Correct the name in DRIFTLOCK_SERVER"),
            ("DRIFTLOCK_CONFIG=/absent.toml", "Create the file, or correct DRIFTLOCK_CONFIG"),
            (f"DRIFTLOCK_CONFIG={misspelt}", "unknown setting sever; the settings are server, "),
            (f"DRIFTLOCK_KEY_FILE={elsewhere}", "`driftlock key list`")):
        for user in [service.enter_context(Talker(["env", variable, *each, "job"])) for each in programs]:
            assert user.wait() != 0 and remedy in user.output, (variable, user.output)
            print(f"{variable}: {user.output.splitlines()[-1]}")
    for library in LIBRARIES:
        assert "WrongArgument" in run(*python(library, HOLDS, "job"), code=1, DRIFTLOCK_SERVER="http://127.0.0.1")
    assert "--hold-min" in run(sys.argv[2], "help", "run") and "dev" in run(sys.argv[2], "help")


def case_a_refusal_is_named_although_another_node_is_down(service):
    service.start_etcd()
    service.etcd.stop(30)
    service.start(2)
    go(WORK, "build", "-o", WORK / "first_hour_holder", "./examples/holder")
    programs = [[sys.argv[2], "lock"], python("none", HOLDS), [WORK / "first_hour_holder"], C_HOLDER]
    os.environ.update(DRIFTLOCK_SERVER="127.0.0.1:4780,127.0.0.2:4780",
                      DRIFTLOCK_KEY_FILE=str(service.folder / "client"))
    for user in [service.enter_context(Talker([*each, "job"])) for each in programs]:
        assert user.wait() != 0 and re.search("not[ _]ready", user.output), user.output


def case_doctor_judges_a_client_as_a_client(service):
    def errors(*words, **variables):
        ended = subprocess.run([sys.argv[2], "--json", "doctor", *words], capture_output=True, timeout=120,
                               env=os.environ | variables)
        return [each["check"] for each in json.loads(ended.stdout)["findings"] if each["level"] == "error"]
    service.start()
    for left_by_other_cases in "DRIFTLOCK_SERVER", "DRIFTLOCK_KEY_FILE":
        os.environ.pop(left_by_other_cases, None)
    assert errors() == [] and "keys" in errors("--node")
    assert errors(DRIFTLOCK_KEY_FILE=str(service.folder / "client")) == []
    assert errors(DRIFTLOCK_KEY_FILE=str(service.folder / "client"), DRIFTLOCK_SERVER="127.0.0.1:9") == ["client"]


def case_test_helpers(service):
    test = service.write("test_jobs.py", "import driftlock\n" + "".join(
        f"def test_{number}(driftlock_node):\n    global lock\n    lock = driftlock.Client().lock('job')\n"
        for number in (1, 2)) + """
def test_loss(driftlock_node):
    import time, driftlock.testing
    lock = driftlock.Client().lock("-job")
    driftlock.testing.lose_lock("-job")
    while lock.still_held():
        time.sleep(0.01)
""")
    assert "3 passed" in run("/usr/bin/python3", "-m", "pytest", "-p", "driftlock.pytest_plugin", test,
                             PATH=with_command_in_path(), PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
    go(WORK, "test", "-count=1", "-tags", "node", "-exec", f"env PATH={with_command_in_path()}", "./driftlocktest")


def case_settings_of_the_host(service):
    service.start(2)
    (service.folder / "driftlock").mkdir()
    service.write("driftlock/client.toml",
                  f'server = "127.0.0.2:4780"\nkey_file = "{service.folder}/client"\nnamespace = 7\n')
    go(WORK, "build", "-o", WORK / "first_hour_holder", "./examples/holder")
    programs = {"python": python("none", HOLDS), "go": [WORK / "first_hour_holder"], "c": C_HOLDER}
    as_host = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc && exec "$@"', service.folder]
    for language, program in programs.items():
        for number, (variable, namespace) in enumerate((
                ("UNUSED=1", 7), ("DRIFTLOCK_NAMESPACE=0", 0), ("DRIFTLOCK_CONFIG=/etc/driftlock/client.toml", 7))):
            name = f"{language}{number}"
            with Talker([*as_host, "env", variable, *program, name]) as holder:
                held = until(lambda: holder.output, lambda: [
                    lock for lock in service.ask(2, "holders")["locks"] if lock["key"] == name])
            assert held[0]["namespace"] == namespace, holder.output
        assert "/absent.toml" in run("sh", "-c", '! "$@"', "-", *program, "job", DRIFTLOCK_CONFIG="/absent.toml")


def case_an_id_picks_the_entry_of_a_key_file(service):
    both = service.write("keys", key_entry() + key_entry(2, NEXT_KEY))
    service.start()
    go(WORK, "build", "-o", WORK / "first_hour_holder", "./examples/holder")
    in_code = HOLDS.replace("Client()", f"Client('127.0.0.1:4780', key_file={both!r}, client_id=2)")
    programs = [("DRIFTLOCK_CLIENT_ID=2", program) for program in (
        *(python(library, HOLDS) for library in LIBRARIES), [WORK / "first_hour_holder"], C_HOLDER)]
    programs += [("UNUSED=1", python(library, in_code)) for library in LIBRARIES]
    for number, (variable, program) in enumerate(programs):
        with Talker(["env", f"DRIFTLOCK_KEY_FILE={both}", variable, *program, f"job{number}"]) as holder:
            held = until(lambda: holder.output, lambda: [
                lock for lock in service.ask(1, "holders")["locks"] if lock["key"] == f"job{number}"])
        assert int(held[0]["holders"][0]["client_id"]) == 2, (program, held)
    for wrong, cause in (("3", "with id 3"), ("two", "DRIFTLOCK_CLIENT_ID")):
        assert cause in run(*python("none", HOLDS, "job"), code=1, DRIFTLOCK_KEY_FILE=both, DRIFTLOCK_CLIENT_ID=wrong)


def case_a_lazy_client_connects_when_it_is_needed(service):
    program = """if True:
        import asyncio, driftlock, os, sys, threading
        client = driftlock.Client("127.0.0.1:4780", key_file=sys.argv[1], lazy=True, patience=float(sys.argv[2]))
        driftlock.Client("127.0.0.1:4780", key_file=sys.argv[1], lazy=True).close()
        try:
            client.lock("job")
        except driftlock.NodeSilent:
            print("silent")
        threading.Timer(2 * float(sys.argv[2]), print, ["still waits"]).start()
        if os.fork() == 0:
            client.lock("job", wait=120).release()
            os._exit(0)
        assert os.wait()[1] == 0
        async def main():
            async with client.lock_async("job", wait=30):
                print("held")
        asyncio.run(main())"""
    users = [service.enter_context(Talker(python(library, program, service.folder / "client", 3)))
             for library in LIBRARIES]
    for user in users:
        user.wait_for("still waits")
    service.start()
    for user in users:
        assert user.wait() == 0 and "silent" in user.output and "held" in user.output, user.output


def case_a_lost_lock_is_logged_once(service):
    service.start()
    os.environ.update(DRIFTLOCK_SERVER="127.0.0.1:4780", DRIFTLOCK_KEY_FILE=str(service.folder / "client"))
    program = """if True:
        import driftlock, logging, time
        logging.basicConfig()
        with driftlock.Client() as client:
            client.lock("released", wait=30).release()
            kept, lock = client.lock("kept", wait=30), client.lock("job", wait=30)
            print("token", lock.token)
            while lock.still_held():
                time.sleep(0.05)
            lock.still_held()
        kept.still_held()"""
    for library in LIBRARIES:
        holder = service.spawn(python(library, program))
        token = holder.wait_for(r"token (\d+)")[1]
        service.ask(1, "force-release", "--now", "job")
        assert holder.wait() == 0 and holder.output.count("is lost") == 1, holder.output
        assert f"the lock 'job' with token {token} is lost" in holder.output
    holder = service.enter_context(Talker([*C_HOLDER, "job"]))
    token = until("it holds", lambda: service.ask(1, "holders")["locks"])[0]["holders"][0]["token"]
    service.ask(1, "force-release", "--now", "job")
    holder.wait_for(f"driftlock: the lock with token {token} is lost")


def case_no_filter_of_own_locks_is_ignored(service):
    service.start()
    client, other = service.client(), service.client(namespace=7)
    names = "job/a", "job/b", "job/" + "c" * 100, "mail"
    held = [client.lock(name, wait=30) for name in names] + [other.lock("job/a")]

    def listed(*words):
        return [lock["token"] for lock in service.ask(1, "holders", "--mine", *words)["locks"]]
    for words, wanted in (((), range(5)), (("--prefix", "job/"), (0, 1, 2, 4)), (("job/a",), (0, 4)),
                          ((names[2],), (2,)), (("7:job/a",), (4,)), (("-n", 7), (4,)),
                          (("--skip", 1, "--limit", 2), (1, 2))):
        assert listed(*words) == [held[index].token for index in wanted], words
    for words in ("--host", "web1"), ("--waiting",), ("--prefix", "x" * 29):
        code, said = service.command(1, "holders", "--mine", *words)
        assert code == 2 and words[0] in said, said


def case_ids_are_strings_too(service):
    service.start()
    lock = service.client().lock("job", wait=30)
    for answer in service.ask(1, "holders"), service.site(1).ask("holders"):
        holder = answer["locks"][0]["holders"][0]
        assert (holder["token_text"], holder["session_id_text"]) == (str(lock.token), str(holder["session_id"]))
    assert service.ask(1, "watch", "--once", "job")["token_text"] == str(lock.token)
    grant, token = service.command(1, "--json", "run", "other", "--", "printenv", "DRIFTLOCK_TOKEN")[1].splitlines()[:2]
    assert json.loads(grant)["token_text"] == token


if __name__ == "__main__":
    run_cases(globals())
