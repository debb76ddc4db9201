"""The harness of the integration tests: `Site` is one node's folder, configuration and programs, `etcd` a member of
etcd, and `until` the way to wait. network_site.py, service.py and cluster_world.py arrange Sites in networks."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

from netns import Namespace, Process, Talker, curl, free_port, need_namespaces, run, skip

KEY = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"


def key_entry(number=1, key=KEY, **settings):
    return "[[client]]\n" + toml_lines({"id": number, "key": key, **settings})


def toml_lines(values):
    return "".join(f"{name} = {json.dumps(value, default=str)}\n" for name, value in values.items())


class Site:
    """The programs are the test's first two arguments, unless they are given. Named nodes can share a folder."""

    def __init__(self, folder, namespace=None, driftlockd=None, driftlock=None, cluster_storm=None, name=None):
        self.folder = pathlib.Path(folder)
        self.namespace = namespace
        self.driftlockd, self.driftlock = driftlockd or sys.argv[1], driftlock or sys.argv[2]
        self._cluster_storm = cluster_storm
        self.server = "127.0.0.1:4780"
        self.admin_socket = self.folder / f"{name or 'admin'}.sock"
        self.config = self.folder / f"{name or 'driftlockd'}.toml"
        self.keys = self.folder / "keys.toml"
        if not self.keys.exists():
            self.keys.write_text(key_entry(name="test"))
            self.keys.chmod(0o600)
        self.settings = {
            "node.name": name or "test-node", "node.new_service": True,
            "node.state_directory": self.folder / (name or "state"), "auth.keys_file": self.keys,
            "metrics.address": "127.0.0.1:9478", "metrics.show_locks": True, "admin.socket": self.admin_socket}
        self.configure()

    @classmethod
    def on_loopback(cls, folder):
        """On a free port of the machine's own loopback, which needs no root."""
        site = cls(folder)
        site.server = f"127.0.0.1:{free_port()}"
        site.settings |= {"port.udp_port": site.port, "port.idle_sleep_us": 200, "clock.source": "system",
                          "clock.trust_unsynchronized": True, "metrics.address": ""}
        site.configure()
        return site

    @property
    def port(self):
        return int(self.server.rpartition(":")[2])

    @property
    def environment(self):
        """For any client. A detached lock is remembered in the runtime directory and the state directory."""
        return {"DRIFTLOCK_SERVER": self.server, "DRIFTLOCK_KEY_FILE": str(self.keys),
                "XDG_RUNTIME_DIR": str(self.folder), "XDG_STATE_HOME": str(self.folder)}

    def configure(self, more=""):
        """Writes `settings`, and `more` in TOML, whose sections must be others."""
        self.config.write_text(toml_lines(self.settings) + more + "\n")

    def rosters(self):
        """The files in memory that tell a restarted single node whom to wait for."""
        words = (pathlib.Path(self.settings["node.state_directory"]) / "life").read_text().split()
        life = dict(zip(words[::2], words[1::2], strict=True))
        return list(pathlib.Path(life["standby"]).glob(f"lease-horizon-{life['home']}.roster*"))

    def lose_rosters(self):
        for file in self.rosters():
            file.unlink()

    def daemon(self, *options, prefix=(), environment=None):
        return Process([*prefix, self.driftlockd, "--config", self.config, *options], self.namespace, environment)

    def crossed_clients(self):
        script = pathlib.Path(__file__).parents[1] / "programs/crossed_clients.py"
        return Process([sys.executable, script, self.server, self.keys], self.namespace)

    def kill_under_storm(self, sessions, locks_each, before=(), after=()):
        """The node is killed and started again, with those options. All locks come back, and none is held twice."""
        words = [self._cluster_storm, self.server, self.keys, sessions, locks_each, 20_000]
        with self.daemon(*before) as first, Talker(words, self.namespace) as storm:
            storm.wait_for(f"^holding {sessions * locks_each}$", timeout_s=120)
            first.send_signal(signal.SIGKILL)
            first.wait()
            storm.say(f"strike {self.server} {time.monotonic_ns()}")
            with self.daemon(*after) as second:
                storm.wait_for(rf"^reclaimed \d+ of {sessions}$", timeout_s=60)
                storm.wait_for(r"^fresh \d+$", timeout_s=120)
                storm.say("check")
                storm.wait_for(f"^checked {sessions * locks_each} lost 0 double 0 ", timeout_s=120)
                print(storm.output, flush=True)
                assert second.stop() == 0, second.output

    def client(self, *arguments):
        return Process(self._command(arguments), self.namespace, self.environment)

    def run_client(self, *arguments, namespace=None):
        """Runs the command to its end; returns its exit code and all that it printed."""
        ended = self._run(arguments, namespace or self.namespace)
        return ended.returncode, ended.stdout + ended.stderr

    def call(self, *arguments, code=0):
        """The standard output of a command that must end with `code`."""
        ended = self._run(arguments, self.namespace)
        assert ended.returncode == code, ended
        return ended.stdout

    def call_json(self, *arguments, code=0):
        return [json.loads(line) for line in self.call("--json", *arguments, code=code).splitlines()]

    def _command(self, arguments):
        admin = [] if "--admin" in arguments else ["--admin", self.admin_socket]
        return [str(word) for word in (self.driftlock, *admin, *arguments)]

    def _run(self, arguments, namespace):
        prefix = ["ip", "netns", "exec", namespace.name] if namespace else []
        return subprocess.run(prefix + self._command(arguments), capture_output=True, text=True, timeout=90,
                              env=os.environ | self.environment)

    def forget_detached(self):
        for record in self.folder.glob("driftlock*/*.json"):
            record.unlink()

    def wait_for_a_waiter(self):
        until("somebody waits", lambda: self.ask("status")["waiters"] > 0)

    def ask(self, command, **fields):
        """One question at the admin socket."""
        with socket.socket(socket.AF_UNIX) as admin:
            admin.settimeout(60)
            admin.connect(str(self.admin_socket))
            admin.sendall(json.dumps({"command": command, **fields}).encode() + b"\n")
            return json.loads(admin.makefile().readline())


def etcd(data, url, *options, namespace=None):
    return Process(["etcd", "--data-dir", data, "--listen-client-urls", url, "--advertise-client-urls", url, *options],
                   namespace)


def etcd_member(folder, hosts, number, namespace=None):
    """`hosts` has the address of each member by its number. A member that finds its data rejoins."""
    url, members = f"http://{hosts[number]}", ",".join(f"e{each}=http://{host}:2380" for each, host in hosts.items())
    return etcd(f"{folder}/e{number}", f"{url}:2379", f"--name=e{number}", f"--initial-cluster={members}",
                f"--listen-peer-urls={url}:2380", f"--initial-advertise-peer-urls={url}:2380", namespace=namespace)


@contextlib.contextmanager
def postgresql(address, *options, namespace=None):
    """A new server that trusts its clients. Yields the folder of its UNIX socket; `address` may be empty."""
    initdb = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    if not initdb:
        skip("PostgreSQL's server is not installed (postgresql)")
    with tempfile.TemporaryDirectory(dir="/dev/shm") as data:
        user = []
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root
            shutil.chown(data, "postgres")
            user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
        run([*user, initdb, "-D", data, "-A", "trust", "-U", "postgres", "--no-sync"], timeout_s=120)
        pathlib.Path(data, "pg_hba.conf").write_text("local all all trust\nhost all all samenet trust\n")
        with Process([*user, initdb.with_name("postgres"), "-D", data, "-k", data, "-h", address, *options],
                     namespace) as server:
            server.wait_for("ready to accept connections")
            try:
                yield data
            finally:
                server.send_signal(signal.SIGINT)  # after SIGTERM it would wait for its clients


def fetch(site, url):
    return curl(url, site.namespace)


def until(what, check, timeout_s=60):
    """Waits until check() is true, and returns what it returned. `what` may be a function."""
    deadline, pause_s = time.monotonic() + timeout_s, 0.05
    while True:
        found = check()
        if found:
            return found
        if time.monotonic() > deadline:
            raise AssertionError(f"never: {what() if callable(what) else what}")
        time.sleep(pause_s)
        pause_s = min(pause_s * 1.1, 0.2)  # most checks start a process


def metric(text, name):
    return sum(float(line.rsplit(" ", 1)[1]) for line in text.splitlines()
               if line.startswith(name))


def run_case(cases):
    """Runs the case that the first argument names; the others name the programs."""
    case, *programs = sys.argv[1:]
    need_namespaces()
    with tempfile.TemporaryDirectory(prefix="dl") as folder, Namespace("node") as namespace:
        cases[f"case_{case}"](Site(folder, namespace, *programs))
