"""A state directory whose disk is full, then read-only: the node says so and is not ready, what is held stays held, and
a node that has died meanwhile is followed by one that knows of it. In a mount namespace of its own; needs root.

usage: full_disk_test.py DRIFTLOCKD DRIFTLOCK
"""

import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

from harness import Site, until
from netns import free_port
from netns import skip


def mount(*arguments):
    subprocess.run(["mount", *arguments], check=True)


class SmallDisk(Site):
    """The state directory is a small disk of its own."""

    def __init__(self, directory):
        super().__init__(directory)
        self.state = pathlib.Path(directory) / "state"
        self.state.mkdir(mode=0o700)
        mount("-t", "tmpfs", "-o", "size=64k,mode=700", "tmpfs", self.state)
        self.web = f"http://127.0.0.1:{free_port()}"

    def daemon(self):
        return super().daemon("--set", f"metrics.address={self.web[7:]}")

    def readiness(self):
        """(status, text) of /readyz."""
        try:
            with urllib.request.urlopen(self.web + "/readyz", timeout=10) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def says(self, code, text):
        until(f"/readyz says {code} {text}, not {self.readiness()}",
              lambda: self.readiness()[0] == code and text in self.readiness()[1])


def check_full(site):
    with open(site.state / "filling", "wb", buffering=0) as file:
        try:
            while True:
                file.write(b"x" * 4096)
        except OSError:
            pass
    site.says(503, "full")
    site.call("run", "other", "--", "true")  # locks are granted all the same
    time.sleep(10)  # past all that was promised before
    (site.state / "filling").unlink()
    site.says(200, "ready")


def main():
    if os.geteuid() != 0 or shutil.which("unshare") is None:
        skip("it takes root and unshare")
    if os.environ.get("DRIFTLOCK_OWN_MOUNTS") != "1":
        os.execvpe("unshare", ["unshare", "--mount", "--propagation", "private", sys.executable, *sys.argv],
                   {**os.environ, "DRIFTLOCK_OWN_MOUNTS": "1"})
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        site = SmallDisk.on_loopback(directory)
        with site.client("lock", "held", "--term", "2s") as holder:
            with site.daemon() as node:
                node.wait_for("ready:")
                holder.wait_for("locked held")
                check_full(site)
                print("a full disk: ok", flush=True)
                mount("--bind", site.state, site.state)
                mount("-o", "remount,bind,ro", site.state)
                site.says(503, "ead-only")
                time.sleep(15)
                site.call("run", "held", "--try", "--", "true", code=124)
                os.kill(node.pid, signal.SIGKILL)
            subprocess.run(["umount", site.state], check=True)
            with site.daemon() as node:
                node.wait_for("ready:")
                site.says(200, "ready")
                site.call("run", "held", "--try", "--", "true", code=124)
                assert "lost" not in holder.output, holder.output
                print("a read-only disk, a crash and a restart: ok", flush=True)
        subprocess.run(["umount", site.state], check=False)


if __name__ == "__main__":
    main()
