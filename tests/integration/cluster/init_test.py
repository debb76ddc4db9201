"""The files of `driftlock cluster init`, unchanged, make a cluster; `keygen` and --check-config beside it."""

import json
import pathlib
import subprocess
import sys
import tomllib

from harness import until
from netns import Namespace, Process, run
from service import run_cases

DAEMON, COMMAND = (pathlib.Path(each).resolve() for each in sys.argv[1:3])
ETCD = "http://10.78.0.100:2379"
# A machine with the package, in a mount namespace. $0: its node's folder.
INSTALLED = f"""set -e
mount -t tmpfs none /run; mount -t tmpfs none /var/lib; mkdir /run/upper /run/work
mount -t overlay none -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work /etc
echo driftlock:x:64999:64999::/:/bin/false >>/etc/passwd
printf '%s\\n' driftlock:x:64999: driftlock-lock:x:64998: driftlock-watch:x:64997: >>/etc/group
mkdir -p /etc/driftlock; PATH={DAEMON.parent}:$PATH
"$0/install" --no-start
exec driftlockd"""


def machines(service):
    """Three namespaces on a bridge with this one, which has etcd. Each has the interface eth0."""
    run(["ip", "link", "add", "br0", "up", "type", "bridge"])
    made = [service.enter_context(Namespace(f"init{number}")) for number in (1, 2, 3)]
    for host, namespace in zip((100, 1, 2, 3), (None, *made), strict=True):
        where = ["netns", namespace.name] if namespace else []
        run(["ip", "link", "add", f"to{host}", "up", "master", "br0", "type", "veth", "peer", "name", "eth0", *where])
        run(["ip", "address", "add", f"10.78.0.{host}/24", "dev", "eth0"], namespace)
        run(["ethtool", "-K", "eth0", "tx", "off"], namespace)
        run(["ip", "link", "set", "eth0", "up"], namespace)
    run(["sysctl", "net.ipv4.conf.br0.arp_ignore=1"])
    service.callback(run, ["ip", "-batch", service.write("undo", "".join(
        f"link delete {name}\n" for name in ("br0", "to100", "to1", "to2", "to3")))])
    service.etcd_url = ETCD
    service.start_etcd()
    return dict(enumerate(made, 1))


def init(service, *words, check=True):
    return run([COMMAND, "cluster", "init", "--etcd", ETCD, "-o", service.folder / "made", *words], check=check)


def serves(service, command):
    for node in service.nodes.values():
        node.wait_for("driftlockd ready")
    until("three nodes have slots", lambda: [
        each["slots"] > 300 for each in json.loads(run([*command, "--json", "status"]))["nodes"]] == [True] * 3, 120)
    for name in "abcdef":
        run([*command, "run", name, "--wait", "30s", "--", "true"])
    holds = json.loads(run([*command, "--json", "history", "--client", "first"]))["holds"]
    assert {each["key"] for each in holds} == set("abcdef"), holds
    scrape = service.folder / "made/prometheus.yml"
    run(["promtool", "check", "config", scrape])
    targets = json.loads(scrape.read_text().split("targets: ")[1])
    assert ["driftlock_ready" in run(["curl", "-s", f"http://{each}/metrics"]) for each in targets] == [True] * 3
    for number in list(service.nodes):
        service.kill(number)


def case_sockets_installed(service):
    init(service, "10.78.0.1", "10.78.0.2", "10.78.0.3", "--set", "clock.trust_unsynchronized=true")
    for number, namespace in machines(service).items():
        service.nodes[number] = service.enter_context(
            Process(["unshare", "--mount", "sh", "-c", INSTALLED, service.folder / f"made/node{number}"], namespace))
    serves(service, ["nsenter", "--target", str(service.nodes[1].pid), "--mount", "--net", COMMAND])


def case_dpdk_with_ptp(service):
    init(service, "10.78.0.1", "10.78.0.2,serve=10.78.0.12", "10.78.0.3,serve=10.78.0.13,device=net_af_packet0",
         "--dpdk", "--ptp", "measure", "-i", "eth0", "--in-place",
         "--set", "port.idle_sleep_us=1000", "--set", "port.huge_pages=false")
    made = service.folder / "made"
    ptp4l = ["setpriv", "--bounding-set=-sys_time", "ptp4l", "-q", "-m", "-i", "eth0"]
    for number, namespace in machines(service).items():
        config = made / f"node{number}/driftlockd.toml"
        service.enter_context(Process([*ptp4l, "-f", config.with_name("ptp4l.conf")], namespace))
        run([DAEMON, "--check-config", config], namespace)
        assert config.with_name("state").stat().st_mode & 0o777 == 0o700
        service.nodes[number] = service.enter_context(Process([DAEMON, "--config", config], namespace))
    service.spawn([*ptp4l, "-S", "-2", "--free_running=1", "--logAnnounceInterval=-1", "--logSyncInterval=-3",
                   f"--uds_address={service.folder}/master"])
    serves(service, [COMMAND, "--config", made / "client/client.toml", "--admin", made / "node1/admin.sock"])


def case_bad_wishes_write_nothing(service):
    for words, cause in ((["db1"], "db1 is no IPv4"), (["10.0.0.1", "10.0.0.1"], "used twice"),
                         (["10.0.0.1", "--dpdk"], "interface"), (["10.0.0.1,name=../x"], "a name has"),
                         (["10.0.0.1,10.0.0.2"], "blanks separate"), (["10.0.0.1", "--set", "port.cpu=x"], "port.cpu"),
                         (["10.0.0.1,device=0000:01:00.0"], "serve=ADDRESS")):
        assert cause in init(service, *words, check=False) and not list(service.folder.glob("made*")), words
    init(service, "fd00::1,phc=/dev/ptp3", "fd00::2", "--ptp", "hardware", "-i", "eth0", "--set", "port.lcores=4")
    written = tomllib.loads((service.folder / "made/node1/driftlockd.toml").read_text())
    assert (written["clock"]["phc_device"], written["cluster"]["peer_port"]) == ("/dev/ptp3", 4779), written
    second = tomllib.loads((service.folder / "made/node2/driftlockd.toml").read_text())["clock"]
    assert second["phc_interface"] == "eth0" and "phc_device" not in second and "phc_interface" not in written["clock"]
    assert written["cluster"].get("encrypt", True)
    assert "encrypt = true" in (service.folder / "made/client/client.key").read_text()
    assert tomllib.loads((service.folder / "made/node1/keys.toml").read_text())["client"][0]["write"] == "0"
    key = (service.folder / "made/node1/cluster.key").read_text()
    assert "not empty" in init(service, "10.0.0.1", check=False)
    assert [each.read_text() for each in service.folder.glob("made*/node1/cluster.key")] == [key]


def case_keygen_finds_a_free_id(service):
    keys, name = service.folder / "keys", 'a "b" \\ é'
    service.start()
    run(["sh", "-c", 'umask 022; "$0" keygen --add "$1" --name "$2" >"$1.new"', COMMAND, keys, name])
    with keys.open("a") as file:
        subprocess.run([COMMAND, "keygen", "--no-encrypt"], stdout=file, check=True)
    before = keys.read_text()
    assert [each.get("encrypt") for each in tomllib.loads(before)["client"]] == [None, True, None]
    assert [(each["id"], each.get("name")) for each in tomllib.loads(before)["client"]] == [
        (1, None), (2, name), (3, "client")]
    for words, cause in ((["--client-id", 2], "the id 2"), (["--name", name], "already"),
                         (["--name", "a\nb"], "control")):
        code, said = service.command(1, "keygen", "--add", keys, *words)
        assert code == 2 and cause in said and keys.read_text() == before, said
    service.ask(1, "reload-keys")
    until("the new client locks", lambda: service.grants(key="keys.new"))


def case_check_config_refuses_what_cannot_start(service):
    config = service.configure(1, cluster__coordinator="etcd")
    run([DAEMON, "--check-config", config])
    for mistake in ("port.address=10.9.9.9", "cluster.peer_address=10.9.9.9", "metrics.address=10.9.9.9:9478",
                    "port.lcores=3", "gossip.address=0.0.0.0:4782", "probe.interface=none0",
                    "admin.group=no-such-group", "port.device=net_af_xdp0,iface=none0 port.kind=dpdk",
                    "clock.phc_device=/dev/none clock.source=phc", f"node.state_directory={config}/state",
                    "clock.phc_interface=lo clock.source=phc",
                    "cluster.etcd_password_file=/nowhere cluster.etcd_user=me"):
        words = [f"--set={each}" for each in mistake.split()]
        assert mistake.split("=")[0] in run([DAEMON, "--check-config", config, *words], check=False), mistake
        assert service.spawn([DAEMON, "--config", config, *words]).wait() == 1, mistake


if __name__ == "__main__":
    run_cases(globals())
