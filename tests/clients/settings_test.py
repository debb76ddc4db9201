"""One table of settings files, which the command and every reader in the libraries must understand alike.

usage: WORK=DIR ACTOR_C=PROGRAM settings_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import os
import pathlib
import subprocess
import sys

from harness import until
from netns import Talker
from service import run_cases
from toolchains import TOP, go

WORK = pathlib.Path(os.environ["WORK"])
os.environ["PYTHONPATH"] += f":{TOP}/tools/python"
SOUND = 'server = "127.0.0.2:4780"\nkey_file = "client.key"\n'
WITH_TEXT = SOUND + "# Z\u00fcrich\ndescription = 'caf\u00e9 \U0001f512'\n"
ALL = {"host", "process", "program"}

# The file, variables, and what the node is told: the fields, and the text.
UNDERSTOOD = (
    (SOUND.encode(), {}, ALL, None),
    (WITH_TEXT.replace("\n", "\r\n").encode("utf-8-sig"), {}, ALL, "caf\u00e9 \U0001f512"),
    (("\ufeff" + WITH_TEXT).replace("\n", "\r\n").encode("utf-16-le"), {}, ALL, "caf\u00e9 \U0001f512"),
    (("\ufeff" + WITH_TEXT).rstrip().encode("utf-16-be"), {}, ALL, "caf\u00e9 \U0001f512"),
    (WITH_TEXT.encode(), {"DRIFTLOCK_DESCRIPTION": "own"}, ALL, "own"),
    ((WITH_TEXT + 'tell = "host, process"').encode(), {}, {"host", "process"}, None),
    ((WITH_TEXT + 'tell = "none"').encode(), {}, set(), None),
    ((SOUND + 'tell = "none"').encode(), {"DRIFTLOCK_TELL": "host"}, {"host"}, None),
    (SOUND.encode(), {"DRIFTLOCK_TELL": "nohost"}, set(), None),
)
# The file, and what follows its name in the error.
REFUSED = (
    ((SOUND + 'description = "billing\n').encode(), ":3: "),
    ((SOUND + 'descripton = "billing"\n').encode(), ":3: unknown setting descripton"),
    ((SOUND + 'descripton = "billing"\n').encode("utf-16"), ":3: unknown setting descripton"),
    (SOUND.replace("server", "Server").encode(), ":1: unknown setting Server"),
    (("\r\n[client]\r\n" + SOUND).encode(), ":2: unknown setting client"),
    ((SOUND + 'server = "127.0.0.1"\n').encode(), ":3: "),
    (SOUND.replace("127.0.0.2:4780", "").encode(), ":1: server is empty"),
    (SOUND.replace('"127.0.0.2:4780"', '["127.0.0.2"]').encode(), ":1: server must be a string"),
    (SOUND.replace("client.key", r"C:\Users\me\client.key").encode(), ":2: "),
    (WITH_TEXT.encode("cp1252", "ignore"), ":3: "),
    (SOUND.encode("utf-16")[:-1], ": begins like UTF-16"),
    ((SOUND + "namespace = 65536").encode(), ":3: namespace must be a whole number in range"),
    ((SOUND + 'namespace = "7"').encode(), ":3: namespace must be a whole number in range"),
    ((SOUND + "client_id = -1").encode(), ":3: client_id must be a whole number in range"),
    ((SOUND + 'tell = "hosts"').encode(), ":3: tell may list only"),
    ((SOUND + f'description = "{"x" * 201}"').encode(), ":3: description has more than 200 bytes"),
    ((SOUND + "#" * (1 << 20)).encode(), ": is larger than the limit of 1 MiB"),
)


class Host:
    """The programs see a folder of the test as /etc. Node 1 is at the default address, and is the wrong one."""

    def __init__(self, service):
        self.service, self.count = service, 0
        service.start(1)
        service.start(2)
        (service.folder / "driftlock").mkdir()
        self.file = service.folder / "driftlock/client.toml"
        self.key = service.write("driftlock/client.key", (service.folder / "client").read_text())
        go(WORK, "build", "-o", WORK / "settings_holder", "./examples/holder")
        holds = "import driftlock, sys; lock = driftlock.Client().lock(sys.argv[1], wait=30); sys.stdin.read()"
        self.libraries = ([sys.executable, "-c", holds], [WORK / "settings_holder"],
                          ["sh", "-c", 'exec "$0" "$1" 0', os.path.abspath(os.environ["ACTOR_C"])])
        self.programs = *self.libraries, ["sh", "-c", 'exec "$0" run "$1" -- cat', sys.argv[2]]

    def line(self, program, variables):
        self.count += 1
        return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc && exec "$@"', self.service.folder, "env",
                *(f"{name}={value}" for name, value in variables.items()), *program, f"job{self.count}"]

    def check_holds(self, program, variables, fields=ALL, text=None):
        def told():
            for lock in self.service.ask(2, "holders", f"job{self.count}")["locks"]:
                holder = lock["holders"][0]
                return {name for name in ALL if holder.get(name)}, holder.get("text") or None
        with Talker(self.line(program, variables)) as holder:
            until(lambda: (program, variables, told(), holder.output), lambda: told() == (fields, text))
        return holder.output

    def check_refuses(self, program, cause):
        ended = subprocess.run(self.line(program, {}), stdin=subprocess.DEVNULL, capture_output=True, timeout=60)
        assert ended.returncode != 0 and cause.encode() in ended.stderr, (cause, ended)


def case_files_that_are_understood(service):
    host = Host(service)
    for content, variables, fields, text in UNDERSTOOD:
        host.file.write_bytes(content)
        for program in host.programs:
            host.check_holds(program, variables, fields, text)


def case_files_that_are_refused(service):
    host = Host(service)
    for content, cause in REFUSED:
        host.file.write_bytes(content)
        for program in host.programs:
            host.check_refuses(program, "/etc/driftlock/client.toml" + cause)
    host.file.unlink()
    host.file.symlink_to("unmounted/client.toml")
    for program in host.programs:
        host.check_refuses(program, "/etc/driftlock/client.toml")


def case_a_program_that_needs_no_file_is_only_warned(service):
    host = Host(service)
    host.file.write_text("server = 127.0.0.1")
    chosen = {"DRIFTLOCK_SERVER": "127.0.0.2", "DRIFTLOCK_KEY_FILE": host.key, "DRIFTLOCK_NAMESPACE": 0}
    for program in host.libraries:
        said = host.check_holds(program, chosen)
        assert "client.toml:1: " in said, said
        for missing in chosen:
            others = [f"{name}={value}" for name, value in chosen.items() if name != missing]
            host.check_refuses(["env", *others, *program], "client.toml:1: ")


def case_a_command_without_a_lock_name_runs_nothing(service):
    service.start()
    ran = service.folder / "ran"
    for command in "run", "lead":
        for words in ["--", "env", "touch", ran], ["--wait", "5s", "--", "env", "touch", ran], ["--", "true"]:
            code, said = service.command(1, command, *words)
            assert code == 2 and "no lock is named" in said and not ran.exists(), said
    for name, words in ("job", ["--", "job", "--"]), ("-job", ["--", "-job"]), ("job", ["job"]):
        assert service.command(1, "run", *words, "printenv", "DRIFTLOCK_KEY") == (0, name + "\n")


if __name__ == "__main__":
    run_cases(globals())
