"""Goes through the table of commands: each common option is used or refused, unless it cannot change the meaning."""

import json
import os
import subprocess
import sys

from service import Service, run_cases

LOCKS = ["lock a --detach --term 1h", "keep a --term 2h", "unlock a", "run a true", "lead a true", "watch a --once",
         "value a", "list", "ping -c 1", "holders --mine", "clock --remote"]
ABOUT_LOCKS = ["holders", "history", "top --once", "cluster where a"]
QUESTIONS = ["status", "clients", "key", "key list", "namespace", "namespace list", "predict", "clock", "cluster",
             "cluster nodes", "cluster slots", "cluster epochs", "cluster busiest", "cluster settled",
             "doctor --only node"]
ORDERS = ["key add x", "key set x --write 7", "key revoke x", "namespace set 8 name=x", "predict off", "predict act",
          "predict shadow", "log-level info", "reload-keys", "backup file", "cluster add 127.0.0.9",
          "cluster rotate-key", "cluster move 0 1", "cluster drain", "cluster undrain", "cluster remove 2"]
FORCE, TAKE_BACK = "force-release a", "take-back a"
ON_THE_HOST = ["keygen", "cluster init 127.0.0.9 --etcd http://127.0.0.1:2379", "dev true", "agent", "probe -i lo",
               "setup", "accept-nic", "cluster etcd", "cluster compact"]
IN_A_JOB = ["extend", "report progress"]  # the enclosing `run` has chosen service, key and lock


def call(line: str) -> tuple[int, str]:
    ended = subprocess.run([sys.argv[2], *line.split()], capture_output=True, text=True, timeout=90)
    return ended.returncode, ended.stdout + ended.stderr


def check_refused(option: str, lines: list[str], cause: str) -> None:
    for line in lines:
        code, said = call(f"{option} {line}")
        assert code in (2, 125) and "nothing was" in said and cause in said, (option, line, said)


def case_no_command_or_option_is_left_out(_: Service) -> None:
    lines = [each.split() for each in (*LOCKS, *ABOUT_LOCKS, *QUESTIONS, *ORDERS, FORCE, TAKE_BACK, *ON_THE_HOST,
                                       *IN_A_JOB)]
    assert set(call("--complete")[1].split()) == {words[0] for words in lines} | {
        "--help", "--version", "--config", "--json", "--timeout", "--key-file",
        "--server", "--admin", "--namespace", "--client-id", "--description"}
    for command in "key", "namespace", "predict", "cluster":
        for action in call(f"--complete {command}")[1].split():
            assert action.startswith("--") or [command, action] in [words[:2] for words in lines], action


def case_each_is_used_or_refused(service: Service) -> None:
    service.start(2)
    service.start_etcd()
    service.start(1, cluster__name="production")
    service.ask(1, "cluster", "settled")
    os.chdir(service.folder)
    config = service.write("client.toml", 'server = "127.0.0.1"\nadmin = "n1.sock"\nkey_file = "client"\n')
    os.environ.update(DRIFTLOCK_CONFIG=config, DRIFTLOCK_DETACHED=str(service.folder))
    at_admin = [*ABOUT_LOCKS, *QUESTIONS, *ORDERS, FORCE, TAKE_BACK]
    check_refused("--server 127.0.0.2", at_admin, "the server is 127.0.0.2")
    check_refused("--admin n2.sock", LOCKS, "the service at 127.0.0.2")
    check_refused("--admin gone.sock", LOCKS, "--admin does not tell")
    check_refused("--client-id 5", at_admin, "--client-id")
    check_refused("--description why", [*ORDERS, FORCE, TAKE_BACK, *ON_THE_HOST[:2]], "--description")
    check_refused("-n 7", ORDERS + ON_THE_HOST, "--namespace")
    check_refused("", ["cluster drain --wait 1m"], "--wait")
    assert "event=order" not in service.nodes[1].output
    for line in QUESTIONS:
        assert "not limited to a namespace" in call(f"-n 7 {line}")[1], line
    assert call(f"--admin n1.sock {LOCKS[0]}")[0] == call(f"-n 7 {LOCKS[0]}")[0] == 0
    for line in LOCKS:
        for option, cause in ("--key-file missing", "missing"), ("--client-id 55", "55"):
            code, said = call(f"{option} {line}")
            assert code != 0 and cause in said, (option, line, said)
    for line in *ABOUT_LOCKS, FORCE:
        said = call(f"-n 7 {line}")[1]
        assert "7:a" in said and "0:a" not in said, (line, said)
    for line in FORCE, *ORDERS[:-1]:
        code, said = call(line)
        assert code == 0 and "cluster production, node n1 (127.0.0.1:4780)" in said, (line, said)
    assert "the single node n2" in json.loads(call("--json --admin n2.sock reload-keys")[1])["done_at"]


if __name__ == "__main__":
    run_cases(globals())
