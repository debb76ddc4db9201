"""What a kubelet and kube-proxy would do with stored objects, by namespaces and nftables. The image is this machine's
root with the programs under test."""
import base64
import contextlib
import itertools
import os
import pathlib
import shlex
import sys

from api_server import ApiServer
from netns import Namespace, Process, VethPair, run

_networks = itertools.count(1)


class Host(contextlib.ExitStack):
    """A network namespace behind the router, with an address that no other has had."""

    def __init__(self, router: Namespace) -> None:
        super().__init__()
        number = next(_networks)
        self.address, gateway = f"10.70.{number}.2", f"10.70.{number}.1"
        self.namespace = self.enter_context(Namespace(f"pod{number}"))
        self.enter_context(VethPair(router, f"{gateway}/24", self.namespace, f"{self.address}/24"))
        run(["ip", "route", "add", "default", "via", gateway], self.namespace)


class Pod(Host):
    """`folder` has its volumes. Those from claims last for the next pod of the same name."""

    def __init__(self, api: ApiServer, router: Namespace, folder: pathlib.Path, name: str, spec: dict) -> None:
        super().__init__(router)
        self._api, self._router, self._folder, self._name, self._spec = api, router, folder / name, name, spec
        (self.container,) = spec["containers"]

    def start(self, *more: str, hosts: str = "") -> Process:
        security, root = self._spec["securityContext"], self._folder / "layers/root"
        assert self.container["securityContext"]["readOnlyRootFilesystem"]
        (self._folder / "layers").mkdir(parents=True, exist_ok=True)
        script = [f"cd {self._folder}; mount -t tmpfs none layers; cd layers; mkdir upper work root",
                  "mount -t overlay none -o lowerdir=/,upperdir=upper,workdir=work root",
                  "mount -t proc none root/proc; mount --rbind /dev root/dev; mount --rbind /sys root/sys",
                  f"install {sys.argv[1]} root/usr/sbin; install {sys.argv[2]} root/usr/bin",
                  f"echo {shlex.quote(hosts)} >root/etc/hosts"]
        for mount in self.container["volumeMounts"]:
            script.append(f"mount --mkdir -o bind,{'ro' if mount.get('readOnly') else 'rw'} "
                          f"{self._volume(mount['name'])} {root}{mount['mountPath']}")
        script += ["mount -o remount,bind,ro root", 'exec "$@"']
        variables = [f"{each['name']}={self._value(each)}" for each in self.container["env"]]
        return self.enter_context(Process([
            "unshare", "--mount", "sh", "-ec", "\n".join(script), "-", "env", "-i", "PATH=/usr/sbin:/usr/bin",
            *variables, "chroot", f"--userspec={security['runAsUser']}:{security['runAsGroup']}",
            f"--groups={security['fsGroup']}", root, *self.container["command"], *more], self.namespace))

    def passes(self, probe: str) -> bool:
        url = "http://{address}:{port}{path}".format(address=self.address, **self.container[probe]["httpGet"])
        return run(["curl", "--noproxy", "*", "-so", os.devnull, "-m", "5", "-w", "%{http_code}", url], self._router,
                   check=False) == "200"

    def _value(self, variable: dict) -> str:
        source = variable.get("valueFrom", {})
        if "fieldRef" in source:
            return {"metadata.name": self._name, "status.podIP": self.address}[source["fieldRef"]["fieldPath"]]
        if reference := source.get("configMapKeyRef"):
            return self._api.get("configmap", reference["name"])["data"][reference["key"]]
        return variable["value"]

    def _volume(self, name: str) -> pathlib.Path:
        """As a kubelet leaves it: root's, and open to the pod's fsGroup."""
        volume = next((each for each in self._spec["volumes"] if each["name"] == name), None)
        path = self._folder / (name if volume is None else f"{name}-{self.address}")
        files: dict[str, bytes] = {}
        if source := (volume or {}).get("secret"):
            data = self._api.get("secret", source["secretName"])["data"]
            files = {file: base64.b64decode(text) for file, text in data.items()}
        elif source := (volume or {}).get("configMap"):
            files = {file: text.encode() for file, text in self._api.get("configmap", source["name"])["data"].items()}
        path.mkdir(exist_ok=True)
        for file, content in files.items():
            (path / file).write_bytes(content)
            (path / file).chmod(source["defaultMode"])
        for each in (path, *(path / file for file in files)):
            os.chown(each, 0, self._spec["securityContext"]["fsGroup"])
        path.chmod(0o2775)
        return path


def translate(router: Namespace, service: dict, pods: list[Pod]) -> None:
    """Sends new flows to one of these pods. Unlike kube-proxy, it leaves old flows with the pods that have gone."""
    targets = ", ".join(f"{index}: {pod.address}" for index, pod in enumerate(pods))
    rules = "".join(
        f"add rule ip service in ip daddr {service['spec']['clusterIP']} {port['protocol'].lower()} "
        f"dport {port['port']} dnat to numgen random mod {len(pods)} map {{ {targets} }} : {port['targetPort']};"
        for port in service["spec"]["ports"])
    run(["nft", "add table ip service; flush table ip service;"
         "add chain ip service in { type nat hook prerouting priority dstnat; };" + rules], router)
