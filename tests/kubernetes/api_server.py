"""Kubernetes's API server without a cluster around it: it validates, admits and stores objects, and runs nothing."""
import json
import pathlib

from harness import until
from netns import Namespace, Process, run


class ApiServer(Process):
    def __init__(self, folder: pathlib.Path, namespace: Namespace, address: str, etcd_url: str) -> None:
        run(["openssl", "genrsa", "-out", folder / "accounts.key", "2048"])
        (folder / "tokens").write_text("test,test,1,system:masters\n")
        super().__init__([
            "kube-apiserver", f"--etcd-servers={etcd_url}", f"--cert-dir={folder}/certificates", "--allow-privileged",
            "--bind-address=127.0.0.1", f"--advertise-address={address}", f"--token-auth-file={folder}/tokens",
            "--service-cluster-ip-range=10.96.0.0/24", "--service-account-issuer=https://issuer.invalid",
            f"--service-account-key-file={folder}/accounts.key",
            f"--service-account-signing-key-file={folder}/accounts.key",
            "--disable-admission-plugins=ServiceAccount"], namespace)  # no controller makes the accounts
        self._namespace = namespace
        self.kubectl = ["kubectl", "--kubeconfig=/dev/null", "--server=https://127.0.0.1:6443", "--token=test",
                        "--insecure-skip-tls-verify", f"--cache-dir={folder}/cache"]

    def wait_until_ready(self) -> None:
        until(lambda: self.output, lambda: self.call("get", "--raw=/readyz", check=False) == "ok", timeout_s=180)

    def call(self, *words: object, check: bool = True) -> str:
        return run([*self.kubectl, *map(str, words)], self._namespace, check=check)

    def apply(self, *words: object, check: bool = True) -> str:
        return self.call("apply", "--validate=strict", "--warnings-as-errors", *words, check=check)

    def get(self, kind: str, name: str) -> dict:
        return json.loads(self.call("get", "--namespace=driftlock", "--output=json", kind, name))
