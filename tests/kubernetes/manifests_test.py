"""The commands of docs/kubernetes.md against an API server, and a rolling restart of the pods that it has stored.

usage: DRIFTLOCK_LIBRARY=FILE manifests_test.py DRIFTLOCKD DRIFTLOCK
"""
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import sys
import tempfile
import time

from api_server import ApiServer
from harness import etcd, until
from netns import Namespace, Talker, need_namespaces, run, skip
from pods import Host, Pod, translate

TOP = pathlib.Path(__file__).resolve().parents[2]
ROUTER = "10.70.0.1"
ETCD_URL = f"http://{ROUTER}:2379"
LOCKS = 60
# For each line, it tells how many locks it still has, and how many of them a new client finds busy.
HOLDER = f"""
import sys, driftlock
def is_busy(client, name):
    try:
        client.lock(name).release()
    except driftlock.Busy:
        return True
    return False
client = driftlock.Client()
locks = {{name: client.lock(name, wait=60) for name in map(str, range({LOCKS}))}}
for _ in sys.stdin:
    with driftlock.Client() as other:
        print("held", sum(lock.still_held() for lock in locks.values()), "busy",
              sum(is_busy(other, name) for name in locks), flush=True)
"""


def apply_as_the_page_says(api: ApiServer, router: Namespace, folder: pathlib.Path) -> None:
    commands = re.search(r"```sh\n(.*?)```", (TOP / "docs/kubernetes.md").read_text(), re.S)[1]
    commands = re.sub(r"http://\S+", ETCD_URL, commands).replace("kubectl", shlex.join(api.kubectl))
    print(run(["env", f"PATH={os.path.dirname(sys.argv[2])}:{os.environ['PATH']}",
               "sh", "-ec", f"cd {folder}\n{commands}"], router))


def check_admission(api: ApiServer, folder: pathlib.Path) -> None:
    api.apply("-k", folder)
    api.apply("-f", folder / "example-client.yaml", "-f", folder / "agent-volume.yaml")
    api.apply("--namespace=kube-system", "-f", TOP / "tools/packaging/container/agent.yaml")
    api.apply("--namespace=default", "-f", TOP / "tools/packaging/container/kubernetes.yaml")

    def try_pod(spec: dict) -> str:
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "trial", "namespace": "driftlock"}, "spec": spec}
        (folder / "trial.json").write_text(json.dumps(pod))
        return api.apply("--dry-run=server", "-f", folder / "trial.json", check=False)
    spec = api.get("statefulset", "driftlock")["spec"]["template"]["spec"]
    spec["volumes"].append({"name": "state", "persistentVolumeClaim": {"claimName": "state"}})
    spec["volumes"].append({"name": "claimed", "persistentVolumeClaim": {"claimName": "driftlock-agent"}})
    assert "created" in (said := try_pod(spec)), said
    assert "unknown field" in (said := try_pod(spec | {"misspelt": 1})), said
    spec["volumes"].append({"name": "agent", "hostPath": {"path": "/run/driftlock-agent"}})
    assert "violates PodSecurity" in (said := try_pod(spec)), said
    print("the API server accepts the manifests", flush=True)


def check_rolling_restart(stack: contextlib.ExitStack, api: ApiServer, router: Namespace, folder: pathlib.Path) -> None:
    nodes, service = api.get("statefulset", "driftlock")["spec"], api.get("service", "driftlock")
    address = service["spec"]["clusterIP"]
    pods, processes = {}, {}

    def start(number: int) -> None:
        pods[number] = stack.enter_context(Pod(api, router, folder, f"driftlock-{number}", nodes["template"]["spec"]))
        processes[number] = pods[number].start("--set", "clock.trust_unsynchronized=true",
                                               "--set", "lease.unknown_past_ms=5000")

    def become_available(*numbers: int) -> None:
        for number in numbers:
            for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
                until(lambda: f"{probe}\n{processes[number].output}", lambda: pods[number].passes(probe))
        translate(router, service, list(pods.values()))
        time.sleep(nodes["minReadySeconds"])

    def check_locks() -> None:
        holder.forget()
        holder.say("")
        said = holder.wait_for(r"held \d+ busy \d+", timeout_s=120)[0]
        print(f"{said}, at {sorted(pod.address for pod in pods.values())}", flush=True)
        assert said == f"held {LOCKS} busy {LOCKS}", holder.output

    for number in range(nodes["replicas"]):
        start(number)
    become_available(*pods)
    first_addresses = {pod.address for pod in pods.values()}
    holder = stack.enter_context(Talker([sys.executable, "-c", HOLDER], stack.enter_context(Host(router)).namespace, {
        "DRIFTLOCK_SERVER": f"{address}:4780", "DRIFTLOCK_KEY_FILE": str(folder / "client.key"),
        "PYTHONPATH": str(TOP / "tools/python")}))
    check_locks()
    for number in sorted(pods, reverse=True):
        leaving = pods.pop(number)
        translate(router, service, list(pods.values()))
        assert processes[number].stop(nodes["template"]["spec"]["terminationGracePeriodSeconds"]) == 0
        leaving.close()
        start(number)
        become_available(number)
        check_locks()
    assert not first_addresses & {pod.address for pod in pods.values()}

    client = stack.enter_context(Pod(api, router, folder, "client", api.get("pod", "example-client")["spec"]))
    job = client.start(hosts=f"{address} driftlock.driftlock.svc")
    assert job.wait() == 0 and "holds nightly" in job.output, job.output
    assert "0:nightly" in run([sys.argv[2], "--admin", f"tls://{address}", "--key-file", folder / "client.key",
                               "history", "nightly"], client.namespace)


def main() -> None:
    need_namespaces()
    if not (shutil.which("kube-apiserver") and shutil.which("kubectl")):
        skip("kube-apiserver and kubectl are not on the PATH: see docs/kubernetes.md")
    sys.argv[1:3] = map(os.path.abspath, sys.argv[1:3])
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm")))
        manifests = shutil.copytree(TOP / "tools/packaging/kubernetes", folder / "manifests")
        router = stack.enter_context(Namespace("router"))
        run(["ip", "address", "add", ROUTER, "dev", "lo"], router)
        run(["sysctl", "net.ipv4.ip_forward=1"], router)
        stack.enter_context(etcd(folder / "etcd", ETCD_URL, namespace=router)).wait_for("ready to serve client")
        api = stack.enter_context(ApiServer(folder, router, ROUTER, ETCD_URL))
        api.wait_until_ready()
        apply_as_the_page_says(api, router, manifests)
        check_admission(api, manifests)
        check_rolling_restart(stack, api, router, manifests)


if __name__ == "__main__":
    main()
