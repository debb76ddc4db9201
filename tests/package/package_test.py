#!/usr/bin/env python3
"""The Debian packages in a fresh Debian root: made, installed, the service up as its own user, upgraded,
purged. Skips where debootstrap, debhelper or a mirror is not there.
usage: package_test.py TOP BUILD"""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from container import check_container
from first_locks import check_first_locks
from first_release import check_first_release, first_packages
from fresh_root import Root, Service, run, skip
from programs import check_programs
from released_libraries import check_released_libraries

PACKAGES = ["driftlockd", "driftlock", "libdriftlock1", "libdriftlock-dev", "driftlock-python"]


def make_packages(top, build, root, version):
    output = root.path / "packages" / version
    # Debug symbols take most of the time, and nothing here looks at them.
    run(top / "tools/package", "--build", build, "--output", output, "--version", version,
        env={**os.environ, "DEB_BUILD_OPTIONS": "noautodbgsym"})
    found = sorted(path.name for path in output.glob("*.deb"))
    wanted = sorted(f"{name}_{version}_" for name in PACKAGES)
    assert [name.rsplit("_", 1)[0] + "_" for name in found] == wanted, found
    return [f"/packages/{version}/{name}" for name in found]


def make_release(top, build, root):
    """Of the last commit. Its version, and its packages."""
    source, output = root.path / "packages/source", root.path / "packages/release"
    run("git", "-c", "safe.directory=*", "clone", "--no-tags", "--no-local", top, source)
    portable = pathlib.Path(f"{build}-portable")
    if shutil.which("micromamba"):
        run(top / "tools/portable/cross-build", portable)
    else:
        print("NOT CHECKED: the libraries for glibc 2.28 and musl, whose compilers micromamba installs", flush=True)
        portable = root.path / "packages/portable"
        portable.mkdir()
        (portable / "glibc").symlink_to(build)
        run("ninja", "-C", build, "portable")
    run(source / "tools/release", "--build", build, "--portable", portable, "--output", output,
        env={**os.environ, "DEB_BUILD_OPTIONS": "noautodbgsym"})
    checked = run("sha256sum", "--check", "SHA256SUMS", cwd=output)
    assert checked.count(".deb: OK") == len(PACKAGES) and ".tar.gz: OK" in checked, checked
    run(sys.executable, "-m", "pip", "install", "--no-index", "--target", root.path / "packages/wheel",
        "--find-links", output, "driftlock")
    loaded = run(sys.executable, "-c", "from driftlock.binding import load; load(); print(*open('/proc/self/maps'))",
                 env={"PYTHONPATH": root.path / "packages/wheel"})
    assert "wheel/driftlock/lib/libdriftlock" in loaded and "libsodium" not in loaded, loaded
    assert all(part in checked for part in ("-sources.jar: OK", "-javadoc.jar: OK", "driftlock-shedlock-")), checked
    assert ".jar: OK" in checked and ".pom: OK" in checked and ".tgz: OK" in checked, checked
    if shutil.which("micromamba"):
        check_released_libraries(top, build, output, portable)
    packages = sorted(output.glob("*.deb"))
    print(checked + run("lintian", "--allow-root", "--fail-on", "error", *packages), flush=True)
    return re.search(r"_([\d.]+)-", checked)[1], [f"/packages/release/{path.name}" for path in packages]


def install_by_meson(build, root):
    """As `meson install` would in there, but for the headers: programs are to be built from git."""
    # Programs that were built in there would find the libstdc++ of its GCC 16 by themselves.
    (root.path / "etc/ld.so.conf.d/00-gcc.conf").write_text("/usr/local/lib/driftlock-toolchain/gcc/lib\n")
    root.call("ldconfig")
    run("meson", "install", "-C", build, "--no-rebuild", "--destdir", root.path, "--tags", "runtime,service")
    root.call("env", "MESON_INSTALL_PREFIX=/usr/local", "/packages/source/tools/packaging/set-up-service",
              "/usr/local/share/driftlock", "/usr/local/bin")


def check_contents(root):
    for path in ("/usr/sbin/driftlockd", "/usr/bin/driftlock", "/usr/bin/driftlock-clock", "/usr/include/driftlock.h",
                 "/usr/include/driftlock_clock.h", "/lib/systemd/system/driftlockd.service",
                 "/lib/systemd/system/driftlock-ptp4l@.service",
                 "/lib/systemd/system/driftlock-phc2sys@.service", "/lib/systemd/system/driftlock-agent.service",
                 "/lib/systemd/system/driftlock-probe@.service", "/usr/lib/sysusers.d/driftlock.conf",
                 "/lib/udev/rules.d/60-driftlockd.rules",
                 "/usr/lib/tmpfiles.d/driftlockd.conf", "/etc/driftlock/driftlockd.toml",
                 "/usr/share/driftlock/monitoring/driftlock-rules.yml", "/etc/driftlock/client.toml", "/usr/share/man/man8/driftlockd.8.gz",
                 "/usr/share/man/man1/driftlock.1.gz", "/usr/share/man/man3/libdriftlock.3.gz",
                 "/usr/share/bash-completion/completions/driftlock"):
        assert (root.path / path.lstrip("/")).exists(), f"{path} is not in the packages"
    libraries = [path.name for path in root.path.glob("usr/lib/*/libdriftlock*.so.1")]
    assert sorted(libraries) == ["libdriftlock.so.1", "libdriftlock_clock.so.1"], libraries
    file = next(root.path.glob("usr/lib/*/pkgconfig/driftlock.pc")).read_text()
    assert file.startswith("prefix=/usr\n"), file
    completed = root.call("bash", "-c", """. /usr/share/bash-completion/completions/driftlock
                          COMP_WORDS=(driftlock '') COMP_CWORD=1; _driftlock; echo "${COMPREPLY[@]}" """)
    listed = {word for word in completed.split() if not word.startswith("-")}
    helped = root.call("driftlock", "--help").split("Settings come")[0]
    known = {line.split()[0] for line in helped.splitlines() if re.match(r"  [a-z]", line)}
    assert listed == known, f"completion knows {listed ^ known} alone or not"
    keys = root.path / "etc/driftlock/keys.toml"
    owner = root.call("stat", "-c", "%U:%G %a", "/etc/driftlock/keys.toml", "/var/lib/driftlock")
    assert owner.split("\n")[:2] == ["driftlock:driftlock 600", "driftlock:driftlock 700"], owner
    owner = root.call("stat", "-c", "%U:%G %a", "/etc/driftlock/client.key")
    assert owner.strip() == "root:driftlock-lock 640", owner
    return keys.read_text()


def check_unit(root):
    said = root.call("systemd-analyze", "verify", "--man=no", "/lib/systemd/system/driftlockd.service",
                     "/lib/systemd/system/driftlock-probe@.service", "/lib/systemd/system/driftlock-agent.service",
                     "/lib/systemd/system/driftlock-etcd.service", check=False)
    about_ours = [line for line in said.splitlines() if "driftlock" in line]
    assert not about_ours, said
    rated = root.call("systemd-analyze", "security", "--offline=true", "driftlockd.service",
                      check=False)
    overall = re.search(r"Overall exposure level for driftlockd.service: ([\d.]+)", rated)
    assert overall, rated
    print(f"systemd-analyze security: {overall[1]} of 10")
    assert float(overall[1]) <= 3.5, rated


def check_service(root):
    service = Service(root)
    ready = service.hears("READY=1")
    assert "STATUS=serving address=127.0.0.1:4780" in ready, ready
    status = pathlib.Path(f"/proc/{service.process.pid}/status").read_text()
    uid = int(root.call("id", "-u", "driftlock"))
    assert re.search(rf"^Uid:\t{uid}\t{uid}\t{uid}", status, re.M), status
    assert "NoNewPrivs:\t1" in status, status
    service.hears("WATCHDOG=1")
    for command in (["driftlock", "ping", "--count", "2"], ["driftlock", "status"],
                    ["driftlock", "run", "packaged", "--", "true"]):
        print("".join(run(*root.inside(*command)).splitlines(keepends=True)[:1]), end="")
    # Whoever is in the group needs no root.
    print(run(*root.inside("setpriv", "--reuid", "nobody", "--regid", "driftlock-lock", "--clear-groups",
                           "driftlock",
                           "run", "packaged", "--", "true")), end="")
    doctor = subprocess.run(root.inside("driftlock", "doctor"), capture_output=True, text=True,
                            check=False)
    print(doctor.stdout)
    assert "a node listens at /run/driftlock/admin.sock" in doctor.stdout, doctor
    assert re.search(r"good +keys", doctor.stdout), doctor
    service.stop()


def check_fast_path(root):
    """DPDK over AF_XDP by the same user: the capabilities of the unit are enough."""
    own, far = "dlpackage0", "dlpackage1"
    in_there = ["ip", "-n", root.netns]
    run(*in_there, "link", "add", own, "type", "veth", "peer", "name", far)
    run(*in_there, "address", "add", "10.98.4.2/24", "dev", far)
    for name in (own, far):
        run(*in_there, "link", "set", name, "up")
    settings = {"port.kind": "dpdk", "port.device": f"net_af_xdp0,iface={own}", "port.address": "10.98.4.1",
                "port.idle_sleep_us": 100}
    service = Service(root, [word for name, value in settings.items() for word in ("--set", f"{name}={value}")])
    service.hears("STATUS=serving address=10.98.4.1:4780")
    print(run(*root.inside("driftlock", "--server", "10.98.4.1:4780", "ping", "--count", "1")), end="")
    service.stop()


def check_upgrade(root, newer, keys):
    config = root.path / "etc/driftlock/driftlockd.toml"
    config.write_text(config.read_text() + "\n# the operator's\n")
    epoch = sorted((root.path / "var/lib/driftlock").iterdir())
    root.call("apt-get", "install", "-y", "--no-install-recommends", *newer)
    version = root.call("dpkg-query", "-W", "-f", "${Version}", "driftlockd")
    assert version.endswith("-2"), version
    assert config.read_text().endswith("# the operator's\n"), "the configuration was replaced"
    assert root.read("/etc/driftlock/keys.toml") == keys, "the keys were replaced"
    assert sorted((root.path / "var/lib/driftlock").iterdir()) == epoch, "the state is gone"
    service = Service(root)
    service.hears("READY=1")
    service.stop()


def check_purge(root):
    root.call("apt-get", "remove", "-y", *PACKAGES)
    assert (root.path / "etc/driftlock/keys.toml").exists(), "removing is not purging"
    root.call("dpkg", "--purge", *PACKAGES)
    left = root.named_driftlock()
    assert not left, f"purge left {left}"
    assert "driftlock" not in root.read("/etc/passwd") + root.read("/etc/group"), "purge left the user"
    assert not root.call("dpkg-query", "-W", "-f", "${Package} ${Status}\n", "driftlock*",
                         check=False).count("config-files")


def main():
    if os.geteuid() != 0:
        skip("a root of its own needs root")
    for program in ("debootstrap", "dh", "setpriv"):
        if shutil.which(program) is None:
            skip(f"there is no {program}")
    if os.environ.get("DRIFTLOCK_OWN_MOUNTS") != "1":
        os.environ["DRIFTLOCK_OWN_MOUNTS"] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--propagation", "private", sys.executable,
                              *sys.argv])
    os.environ.pop("DRIFTLOCK_LIBRARY", None)  # each way to install Python's client must bring the library
    top, build = (pathlib.Path(path).resolve() for path in sys.argv[1:])
    with tempfile.TemporaryDirectory(prefix="dlroot") as folder:
        with Root(folder) as root:
            version, first = make_release(top, build, root)
            check_container(root, top, root.path / "packages/release")
            newer = make_packages(top, build, root, f"{version}-2")
            root.install(*first)
            keys = check_contents(root)
            check_unit(root)
            check_service(root)
            check_fast_path(root)
            check_upgrade(root, newer, keys)
            check_first_locks(root)
            check_programs(root, "package")
            check_purge(root)
            check_first_release(root, first_packages(top, pathlib.Path(f"{build}-first")), newer)
            check_purge(root)
            install_by_meson(build, root)
            check_programs(root, "git", units="/usr/local/lib")
    print("ok")


if __name__ == "__main__":
    main()
