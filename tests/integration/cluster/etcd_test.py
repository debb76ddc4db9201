"""etcd as operators run it: users, tokens, certificates, learners, a quota. The etcd is the first on the PATH."""

import pathlib
import shutil
import signal
import sys
import time

from netns import run
from harness import until
from service import NEXT_CLUSTER_KEY, run_cases, slow_log


def certificate(service, name, purposes):
    base, authority = f"{service.folder}/{name}", f"{service.folder}/ca"
    make = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2"]
    if not (service.folder / "ca.pem").exists():
        run([*make, "-subj", "/CN=ca", "-keyout", f"{authority}.key", "-out", f"{authority}.pem"])
    run([*make, "-subj", f"/CN={name}", "-keyout", f"{base}.key", "-out", f"{base}.pem", "-CA", f"{authority}.pem",
         "-CAkey", f"{authority}.key", "-addext", "subjectAltName=IP:127.0.0.1", "-addext",
         f"extendedKeyUsage={purposes}"])
    return f"{base}.pem", f"{base}.key"


def start_with_tls(service, purposes):
    server, client = certificate(service, "etcd", purposes), certificate(service, "locks", "clientAuth")
    authority = f"{service.folder}/ca.pem"
    service.etcd_url = "https://127.0.0.1:2379"
    service.credentials = ["--cacert", authority, "--cert", client[0], "--key", client[1]]
    service.start_etcd("--cert-file", server[0], "--key-file", server[1], "--trusted-ca-file", authority,
                       "--client-cert-auth")
    return {"cluster__etcd_ca_file": authority, "cluster__etcd_cert_file": client[0],
            "cluster__etcd_key_file": client[1]}


def enable_users(service):
    for words in ("user add root:r", "user grant-role root root", "user add locks:p", "role add locks",
                  "role grant-permission locks --prefix=true readwrite /driftlock/", "user grant-role locks locks",
                  "auth enable"):
        service.etcdctl(*words.split())
    service.credentials += ["--user", "root:r"]


def renews(service):
    before = service.ask(1, "cluster")["renewals"]
    until("two more renewals", lambda: service.ask(1, "cluster")["renewals"] >= before + 2)


def doctor_finds(service, number, check, code, words):
    found = service.doctor(number, check)
    assert found[0] == code and words in found[1], found


def case_user_by_certificate(service):
    files = start_with_tls(service, "serverAuth,clientAuth")
    enable_users(service)
    service.three_nodes(**files)
    until("a lock", service.grants)
    doctor_finds(service, 1, "etcd", 0, "gRPC")


def case_certificate_for_servers_alone(service):
    service.start(**start_with_tls(service, "serverAuth"))
    until("a lock", service.grants)


def with_system_authority(service, authority):
    """The prefix of a command whose system trusts that authority."""
    folder = service.folder / "system"
    folder.mkdir()
    shutil.copy(authority, folder / "ca-certificates.crt")
    run(["openssl", "rehash", folder])
    return ["unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /etc/ssl/certs; exec "$@"', folder]


def case_only_the_named_authorities(service):
    files = start_with_tls(service, "serverAuth")
    authority = files.pop("cluster__etcd_ca_file")
    system = with_system_authority(service, authority)
    named = certificate(service, "other", "serverAuth")[0]
    node = service.start(before=system, cluster__etcd_ca_file=named, **files)
    node.wait_for("certificate problem|joined as node")
    assert "joined as node" not in node.output, node.output
    shutil.copy(authority, named)  # takes effect without a restart
    node.wait_for("joined as node")
    service.start(2, system, **files).wait_for("joined as node")


def case_no_gateway(service):
    service.start_etcd("--enable-grpc-gateway=false")
    service.three_nodes()
    renews(service)


def case_tokens(service):
    secret = service.write("jwt", "secret")
    service.start_etcd("--auth-token", f"jwt,priv-key={secret},sign-method=HS256,ttl=2s")
    service.start(cluster__etcd_user="locks", cluster__etcd_password_file=service.write("password", "p\r\n"))
    renews(service)
    enable_users(service)
    renews(service)
    service.etcdctl("user", "add", "somebody:else")
    renews(service)
    assert service.ask(1, "cluster")["lapses"] == 0
    service.etcdctl("role", "grant-permission", "locks", "--prefix=true", "read", "/driftlock/")
    doctor_finds(service, 1, "etcd", 2, "readwrite")
    service.nodes[1].wait_for("permission denied")
    service.write("password", "wrong")
    service.restart().wait_for("invalid user ID or password")


def case_compaction_by_the_documented_user(service):
    """Newer versions of etcd let only root compact. The node and doctor must say what this one does."""
    service.start_etcd()
    enable_users(service)
    said = run(["etcdctl", "--endpoints", service.etcd_url, "--user", "locks:p", "compact", "1"], check=False)
    node = service.start(cluster__etcd_user="locks", cluster__etcd_password_file=service.write("password", "p\n"))
    if "permission denied" in said:
        node.wait_for("only the role root may compact.*auto-compaction-retention")
        doctor_finds(service, 1, "etcd", 1, "auto-compaction-retention")
    else:
        doctor_finds(service, 1, "etcd", 0, "is healthy")


def case_learner_first(service):
    service.start_etcd()
    peer, url = "http://127.0.0.2:2380", "http://127.0.0.2:2379"
    service.etcdctl("member", "add", "new", "--learner", "--peer-urls", peer)
    service.start_etcd("--name", "new", "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                       "--initial-cluster", f"default=http://localhost:2380,new={peer}", "--initial-cluster-state",
                       "existing", data="learner", url=url)
    service.start(cluster__etcd_endpoints=f"{url},{service.etcd_url}")
    renews(service)
    doctor_finds(service, 1, "etcd", 1, "learner")


def case_history_stays_flat(service):
    """Without grace a node writes at every renewal: here more than twice what the quota would hold."""
    service.start_etcd("--quota-backend-bytes", "200000")
    service.start(cluster__grace_ms=0, cluster__renew_ms=5)
    until("3,000 revisions", lambda: time.sleep(1) or service.etcd_status()[0] > 3000, timeout_s=120)
    assert "NOSPACE" not in service.etcdctl("alarm", "list")


def case_history_of_other_users_stays(service):
    """The nodes' own limit is about 1,000 revisions at this quota, which those fill to less than half."""
    def has_first_revision():
        return "first" in run(["etcdctl", "--endpoints", service.etcd_url, "get", key, "--rev=2"], check=False)
    for number, key in enumerate(["/app", "registry", "/driftlock/other/key"]):
        service.start_etcd("--quota-backend-bytes", "4000000", data=f"etcd{number}")
        for value in "first", "second":
            service.etcdctl("put", key, value)
        service.start(number + 1, cluster__grace_ms=0, cluster__renew_ms=5)
        until("1,500 revisions", lambda: time.sleep(1) or service.etcd_status()[0] > 1500, timeout_s=120)
        assert has_first_revision() != key.startswith("/driftlock/"), key
        service.kill(number + 1)
        service.etcd.stop()


def case_filled_by_others(service):
    service.start_etcd("--quota-backend-bytes", "1000000")
    put = ["etcdctl", "--endpoints", service.etcd_url, "put", "other", "x" * 20_000]
    until("nearly full", lambda: run(put) and not time.sleep(0.1) and service.etcd_status()[1] > 800_000, 90)
    node = service.start()
    node.wait_for("% of its quota")
    doctor_finds(service, 1, "etcd", 1, "defrag")
    until("full", lambda: "exceeded" in run(put, check=False))
    node.wait_for("space exceeded.*disarm")
    doctor_finds(service, 1, "node", 2, "space exceeded")
    for words in (f"compact --physical {service.etcd_status()[0]}", "defrag --cluster", "alarm disarm"):
        service.etcdctl(*words.split())
    renews(service)
    until("a lock", service.grants)


def case_renewals_do_not_wait_for_the_log(service):
    service.start_etcd()
    blocked = service.folder / "blocked"
    node = service.start(before=[*slow_log(), f"SLOW_LOG_FLAG={blocked}"])
    node.wait_for("joined as node")
    blocked.touch()
    service.etcd.send_signal(signal.SIGSTOP)
    until("the node has something to log", lambda: "trouble" in service.ask(1, "cluster"))
    service.etcd.send_signal(signal.SIGCONT)
    renews(service)
    until("a lock", service.grants)
    assert "answers again" not in node.output
    blocked.unlink()
    node.wait_for("answers again")


def case_a_least_hold_shorter_than_a_write(service):
    service.start_etcd()
    relay = pathlib.Path(__file__).parents[1] / "chaos/slow_paths.py"
    service.spawn([sys.executable, relay, "store", service.write("delay", "0"), "127.0.0.1"]).wait_for("relaying")
    service.start(cluster__etcd_endpoints="http://127.0.0.1:2479", cluster__ownership_ms=5000)
    client = service.client()
    client.lock("first", wait=30, hold_min=60)
    service.write("delay", "1.5")
    client.lock("python", wait=30, hold_min=1.2)
    service.ask(1, "run", "command", "--wait", "30s", "--hold-min", "1200ms", "--", "true")


def case_doctor_asks_the_node(service):
    service.start_etcd()
    service.three_nodes()
    doctor_finds(service, 1, "node", 0, "grants locks")
    service.start(4, slow_log(), cluster__key_file=service.write("wrong", NEXT_CLUSTER_KEY))
    service.nodes[4].wait_for("cluster.key_file")
    doctor_finds(service, 4, "node", 2, "cluster.key_file")
    assert len(service.ask(1, "cluster")["nodes"]) == 3
    service.nodes[3].send_signal(signal.SIGSTOP)
    doctor_finds(service, 3, "node", 2, "hangs")
    assert "node 3 (n3) is silent" in service.doctor(1, "node")[1]
    service.etcdctl("del", "--prefix", "/driftlock/")
    until("the cause is named", lambda: "deleted" in service.doctor(1, "node")[1])


if __name__ == "__main__":
    run_cases(globals())
