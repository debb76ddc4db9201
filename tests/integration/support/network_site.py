"""A node and its clients' host in namespaces of their own, for the tests of networks, ports and probes."""

import contextlib
import json
import pathlib
import sys
import tempfile
import textwrap

from netns import Namespace, Process, Talker, VethPair, add_address, need_namespaces, run
from harness import Site, fetch, metric

PACKAGE = str(pathlib.Path(__file__).resolve().parents[3] / "tools" / "python")
NODE4, NODE6 = "10.99.5.1", "fd00:99:5::1"
USER4, USER6 = "10.99.5.2", "fd00:99:5::2"
BOTH = f"{NODE4}, {NODE6}"
SERVERS = f"{NODE4}:4780", f"[{NODE6}]:4780"


def sh(namespace, script):
    return run(["sh", "-ec", script], namespace)


def add_both(namespace, interface, host, net=5):
    add_address(namespace, interface, f"10.99.{net}.{host}/24")
    add_address(namespace, interface, f"fd00:99:{net}::{host}/64")


class Network(contextlib.ExitStack):
    """All that is made through it ends with it."""

    def __init__(self, driftlockd, driftlock):
        super().__init__()
        self.driftlockd, self.driftlock = driftlockd, driftlock
        self.node, self.user = self.namespace("node"), self.namespace("user")
        self.site = Site(self.enter_context(tempfile.TemporaryDirectory()), self.node, driftlockd, driftlock)
        self.site.configure('[clock]\nsource = "simulated"\n[port]\nidle_sleep_us = 100\n')
        self.environment = {"PYTHONPATH": PACKAGE, "DRIFTLOCK_KEY_FILE": str(self.site.folder / "keys.toml"),
                            "XDG_RUNTIME_DIR": str(self.site.folder), "XDG_STATE_HOME": str(self.site.folder)}

    def namespace(self, role):
        made = self.enter_context(Namespace(role))
        sh(made, "sysctl -qw net.ipv6.conf.default.accept_dad=0")
        return made

    def wire(self, left, right, **options):
        return self.enter_context(VethPair(left, None, right, None, **options))

    def join(self, **options):
        """The node's interface, which has no address, and the user's, which has one of each family."""
        veth = self.wire(self.node, self.user, **options)
        add_both(self.user, veth.right, 2)
        return veth

    def launch(self, *settings, prefix=()):
        options = [word for each in settings for word in ("--set", each)]
        return self.enter_context(self.site.daemon(*options, prefix=prefix))

    def start(self, *settings, prefix=()):
        daemon = self.launch(*settings, prefix=prefix)
        daemon.wait_for("^driftlockd ready")
        return daemon

    def command(self, *arguments, namespace=None):
        return self.enter_context(Process([self.driftlock, *arguments], namespace or self.user, self.environment))

    def python(self, program, *arguments, namespace=None):
        return self.enter_context(Talker([sys.executable, "-uc", textwrap.dedent(program), *arguments],
                                         namespace or self.user, self.environment))

    def ping(self, server, timeout="10s"):
        return json.loads(succeeds(self.command("--server", server, "--timeout", timeout, "--json", "ping",
                                                "--count", "1")))

    def metric(self, name):
        return metric(fetch(self.site, "http://127.0.0.1:9478/metrics"), name)


def driven(interface, driver="net_af_xdp0", address=BOTH):
    """The settings of a port that does IP itself."""
    return "port.kind=dpdk", f"port.device={driver},iface={interface}", f"port.address={address}"


def succeeds(process):
    assert process.wait() == 0, process.output
    return process.output


def fails(process, *words):
    assert process.wait() != 0 and all(word in process.output for word in words), (words, process.output)


def run_cases(names):
    """usage: TEST DRIFTLOCKD DRIFTLOCK [CASE...]. Each case_NAME(network) gets a network of its own."""
    need_namespaces()
    for name in sys.argv[3:] or [name[5:] for name in names if name.startswith("case_")]:
        with Network(*sys.argv[1:3]) as network:
            names["case_" + name](network)
        print(f"{name}: ok", flush=True)
