"""The container image, built without an engine, and run with the mounts and probes of the Kubernetes example."""
import json
import os
import pathlib
import tempfile

import yaml
from fresh_root import Root, run
from netns import Process
from harness import until

# By default buildah asks for more than a host may allow, and 1.28 lowers its own limit of processes to pid_max.
LIMITS = ["--ulimit=nofile=1024:1024", "--ulimit=nproc=1024:1024"]


def mount_volumes(image: pathlib.Path, pod: dict) -> None:
    """As a kubelet leaves them: root's, and open to the pod's fsGroup."""
    group = pod["securityContext"]["fsGroup"]
    run("mount", "--bind", image, image)
    for mount in pod["containers"][0]["volumeMounts"]:
        run("mount", "--mkdir", "-t", "tmpfs", "-o", f"gid={group},mode=2775", "none", f"{image}{mount['mountPath']}")
    run("mount", "-t", "proc", "proc", image / "proc")
    run("chroot", image, "sh", "-c", "cd /etc/driftlock/keys; driftlock keygen --name pod >keys.toml; chmod 440 *")
    for path in (image, image / "etc/driftlock/keys"):
        run("mount", "-o", "remount,bind,ro", path)


def check_pod(root: Root, image: pathlib.Path, config: dict, pod: dict) -> None:
    network = ["ip", "netns", "exec", root.netns]
    inside = [*network, "chroot", f"--userspec={config['User']}", image]
    probes = [value["httpGet"] for name, value in pod["containers"][0].items() if name.endswith("Probe")]
    assert len(probes) == 3
    (image / "var/lib/driftlock/new").touch()
    for _ in ("first start", "restart"):
        with Process([*inside, *config["Entrypoint"], "--set", "clock.trust_unsynchronized=true"]) as node:
            node.wait_for("driftlockd ready")
            for probe in probes:
                until(probe["path"], lambda: run(*network, "curl", "-so", os.devnull, "-w", "%{http_code}",
                                                 "http://127.0.0.1:{port}{path}".format(**probe)) == "200")
            run(*inside, "driftlock", "--key-file", "/etc/driftlock/keys/keys.toml", "run", "pod", "--", "true")
            assert node.stop() == 0, node.output


def check_container(root: Root, top: pathlib.Path, packages: pathlib.Path) -> None:
    """The root, still fresh, is the base image."""
    recipe = top / "tools/packaging/container"
    with tempfile.TemporaryDirectory() as store:
        buildah = ["buildah", "--log-level=fatal", "--storage-driver=vfs", f"--root={store}/images",
                   f"--runroot={store}/run"]
        base = run(*buildah, "from", "scratch").strip()
        run("cp", "-ax", f"{root.path}/.", run(*buildah, "mount", base).strip())
        run(*buildah, "commit", "--rm", base, "base")
        run(*buildah, "build", "--isolation=chroot", "--pull-never", "--build-arg=BASE=localhost/base", "-t", "node",
            *LIMITS, "-f", recipe / "Containerfile", packages)
        config = json.loads(run(*buildah, "inspect", "--type=image", "node"))["OCIv1"]["config"]
        image = pathlib.Path(run(*buildah, "mount", run(*buildah, "from", "--pull-never", "node").strip()).strip())
        assert not [*image.glob("etc/driftlock/*key*"), *image.glob("var/lib/driftlock/*")], "a key or state is in it"
        pod = list(yaml.safe_load_all((recipe / "kubernetes.yaml").read_text()))[1]["spec"]["template"]["spec"]
        try:
            mount_volumes(image, pod)
            check_pod(root, image, config, pod)
        finally:
            run("umount", "--recursive", image)
    print("the image serves, and its probes answer", flush=True)
