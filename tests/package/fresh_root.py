"""A fresh Debian root, and the service in it."""
import os
import pathlib
import platform
import re
import select
import shlex
import shutil
import socket
import subprocess
import sys
import time

SKIP = 77
SUITE = platform.freedesktop_os_release()["VERSION_CODENAME"]
# Lists and logs of apt and dpkg name every package that ever was.
LOGS = ("/var/log/", "/var/cache/", "/var/lib/dpkg/", "/var/lib/apt/", "/proc/", "/sys/", "/packages/",
        "/usr/local/lib/driftlock-toolchain")


def skip(reason):
    print(f"SKIP: {reason}", flush=True)
    sys.exit(SKIP)


def run(*command, check=True, **options):
    ended = subprocess.run([str(part) for part in command], capture_output=True, text=True, check=False,
                           **options)
    if check and ended.returncode != 0:
        raise AssertionError(f"{command} exited {ended.returncode}\n{ended.stdout}{ended.stderr}")
    return ended.stdout + ended.stderr


def find_mirror():
    """Where this machine has its own packages from."""
    lines = run("apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME) $(COMPONENT)",
                "Created-By: Packages", check=False)
    for line in lines.splitlines():
        uri, codename, component = (line.split() + ["", "", ""])[:3]
        if codename == SUITE and component == "main":
            return uri
    return None


def debootstrap(path, suite):
    if shutil.which("debootstrap") is None:
        skip("debootstrap is not installed")
    path.chmod(0o755)  # it is everybody's "/" in there
    mirror = find_mirror()
    if mirror is None:
        skip(f"no mirror of {SUITE} in this machine's lists")
    made = subprocess.run(["debootstrap", "--variant=minbase", suite, path, mirror],
                          capture_output=True, text=True, check=False)
    if made.returncode != 0:
        skip("debootstrap could not make a root: " + (made.stdout + made.stderr)[-300:])


def lend_micromamba(path):
    """Lets tools/install get GCC 16 in a root. The site may have its own mirror, signed by its own authority."""
    micromamba = shutil.which("micromamba")
    if micromamba is None:
        skip("micromamba is not installed, and a fresh Debian root has no GCC 16")
    shutil.copy(micromamba, path / "usr/bin")
    for name in ("etc/hosts", "etc/ssl/certs/ca-certificates.crt"):
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(f"/{name}", path / name)
    # The package ca-certificates makes the bundle anew from these.
    authorities = "usr/local/share/ca-certificates"
    if os.path.isdir(f"/{authorities}"):
        shutil.copytree(f"/{authorities}", path / authorities, dirs_exist_ok=True)


def copy_checkout(top, to):
    """Copies the files as they are now, with changes that are not committed."""
    for name in run("git", "-C", top, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"):
        if (top / name).is_file():
            (to / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(top / name, to / name)


class Root:
    """A fresh Debian, in a mount namespace that goes with this process."""

    def __init__(self, path, suite=SUITE):
        self.path = pathlib.Path(path)
        self.suite = suite
        self.netns = f"dl{os.getpid()}package"
        self.services = []  # ended with this, whatever happens

    def __enter__(self):
        debootstrap(self.path, self.suite)
        # Devices of its own: nothing of this machine's is in there to be deleted with it.
        run("mount", "-t", "tmpfs", "dev", self.path / "dev")
        for name, minor in (("null", 3), ("zero", 5), ("full", 7), ("random", 8), ("urandom", 9)):
            run("mknod", "-m", "666", self.path / "dev" / name, "c", "1", minor)
        (self.path / "dev/fd").symlink_to("/proc/self/fd")
        run("mount", "-t", "proc", "proc", self.path / "proc")
        run("mount", "-t", "sysfs", "-o", "ro", "sys", self.path / "sys")
        run("ip", "netns", "add", self.netns)
        run("ip", "-n", self.netns, "link", "set", "lo", "up")
        return self

    def __exit__(self, *_):
        for service in self.services:
            if service.poll() is None:
                service.kill()
                service.wait()
        run("ip", "netns", "delete", self.netns, check=False)
        for name in ("sys", "proc", "dev"):
            run("umount", "-l", self.path / name, check=False)

    def call(self, *command, check=True):
        return run("chroot", self.path, *command, check=check,
                   env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND": "noninteractive",
                        "LC_ALL": "C", "HOME": "/packages"})

    def install(self, *packages):
        self.call("apt-get", "install", "-y", "--no-install-recommends", "-oDpkg::Options::=--force-unsafe-io",
                  *packages)

    def inside(self, *command):
        """The same in a network namespace of its own."""
        return ["ip", "netns", "exec", self.netns, "chroot", str(self.path), *command]

    def read(self, path):
        return (self.path / path.lstrip("/")).read_text()

    def named_driftlock(self):
        found = run("find", self.path, "-xdev", "-name", "*driftlock*")
        names = [line[len(str(self.path)):] for line in found.splitlines()]
        return [name for name in names if not name.startswith(LOGS)]


def unit_setting(root, key, units):
    text = root.read(f"{units}/systemd/system/driftlockd.service")
    return re.findall(rf"^{key}=(.*)$", text, re.M)


class Service:
    """The unit's ExecStart, as systemd would run it: its user, its capabilities, its directories, and
    an ear for what it tells."""

    def __init__(self, root, options=(), units="/lib"):
        self.root = root
        path = root.path / "run/notify.sock"
        path.unlink(missing_ok=True)
        self.ear = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.ear.bind(str(path))
        path.chmod(0o666)
        capabilities = ",".join("+" + name.lower().removeprefix("cap_")
                                for name in unit_setting(root, "AmbientCapabilities", units)[0].split())
        user, group = unit_setting(root, "User", units)[0], unit_setting(root, "Group", units)[0]
        command = shlex.split(unit_setting(root, "ExecStart", units)[0])
        self.process = subprocess.Popen(
            root.inside("env", "NOTIFY_SOCKET=/run/notify.sock", "WATCHDOG_USEC=600000",
                        *unit_setting(root, "Environment", units), "setpriv", "--reuid", user,
                        "--regid", group, "--init-groups", "--inh-caps", "-all," + capabilities,
                        "--ambient-caps", capabilities, "--bounding-set", "-all," + capabilities,
                        "--no-new-privs", *command, "--set", "clock.trust_unsynchronized=true", *options),
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        root.services.append(self.process)

    def hears(self, part, timeout_s=30):
        deadline = time.monotonic() + timeout_s
        while time.monotonic() < deadline and self.process.poll() is None:
            if select.select([self.ear], [], [], 0.2)[0]:
                said = self.ear.recv(4096).decode()
                if part in said:
                    return said
        self.process.kill()
        raise AssertionError(f"never told {part!r}:\n{self.process.stdout.read()}")

    def stop(self):
        self.process.terminate()
        told = self.hears("STOPPING=1")
        said = self.process.communicate(timeout=30)[0]
        assert self.process.returncode == 0, said
        self.ear.close()
        (self.root.path / "run/notify.sock").unlink()
        return told
