"""The disk of a guest that boots Debian with systemd, with what driftlock's packages depend on, and an initramfs
that mounts it. Both are kept in the lab's folder: remove `debian.img` there to have them made anew."""

import glob
import os
import pathlib
import shutil
from collections.abc import Iterable

import image
from lab import Guest
from netns import run

PACKAGES = "adduser systemd-sysv udev dbus kmod procps iproute2 ethtool openssh-server driverctl librte-net-e1000-23"
BOOT = "rw net.ifnames=0 quiet mitigations=off tsc=nowatchdog systemd.mask=e2scrub_reap.service"
MOUNT_ROOT = """#!/bin/busybox sh
for module in /modules/*; do /bin/busybox insmod $module; done
/bin/busybox mount -t devtmpfs dev /dev
until /bin/busybox mount -t ext4 /dev/vda /root; do /bin/busybox sleep 0.1; done
exec /bin/busybox switch_root /root /sbin/init
"""
SHELL = "#!/bin/sh\necho 'guest is up' >/dev/console\n" + image.INIT[image.INIT.index("exec 3<>"):]
SHELL_UNIT = "[Service]\nExecStart=/usr/local/bin/lab-shell\nKillMode=process\n[Install]\nWantedBy=multi-user.target\n"


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755 if text.startswith("#!") else 0o644)


def install_debian(root, wanted):
    mirror = run(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Codename: bookworm"]).split()[0]
    # In a mount namespace of its own: nothing stays mounted in a folder that will be removed.
    run(["unshare", "--mount", "debootstrap", "--variant=minbase", "bookworm", str(root), mirror], timeout_s=1800)
    write(root / "usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n")
    apt = ["chroot", str(root), "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-y", "--no-install-recommends",
           "-o", "Dpkg::Options::=--force-unsafe-io"]
    run([*apt, "satisfy", *wanted], timeout_s=1800)
    run([*apt, "clean"])
    (root / "usr/sbin/policy-rc.d").unlink()
    write(root / "usr/local/bin/lab-shell", SHELL)
    write(root / "etc/systemd/system/lab-shell.service", SHELL_UNIT)
    write(root / "etc/resolv.conf", "")
    run(["chroot", str(root), "sh", "-ec", "systemctl enable lab-shell; systemctl mask timers.target getty.target"])


def make_initramfs(root, version, path):
    tree = root.with_name("mounter")
    write(tree / "init", MOUNT_ROOT)
    for name in ("bin", "dev", "root", "modules"):
        (tree / name).mkdir(exist_ok=True)
    shutil.copy("/bin/busybox", tree / "bin")
    needed = run(["chroot", str(root), "modprobe", "-S", version, "--show-depends", "-a", "virtio_pci", "virtio_blk",
                  "virtio_console", "crc32c_generic", "ext4"])
    for number, module in enumerate(dict.fromkeys(word for word in needed.split() if word.endswith(".ko"))):
        shutil.copy(f"{root}{module}", tree / f"modules/{number:02}.ko")
    run(["sh", "-ec", 'cd "$0"; find . | cpio -o -H newc --quiet >"$1"', str(tree), path])
    shutil.rmtree(tree)


def build(folder, debs):
    """Returns the paths of kernel, initramfs and disk."""
    unpacked, kernel = image.unpack_kernel(folder)
    initramfs, disk = f"{folder}/debian.cpio", f"{folder}/debian.img"
    needed = [each.strip() for deb in debs for each in run(["dpkg-deb", "-f", deb, "Depends"]).split(",")]
    wanted = sorted({*PACKAGES.split(), *(each for each in needed if "driftlock" not in each)})
    installed = pathlib.Path(folder) / "debian.packages"
    if not os.path.exists(disk) or not installed.exists() or installed.read_text().splitlines() != wanted:
        root = pathlib.Path(folder) / "debian"
        shutil.rmtree(root, ignore_errors=True)
        install_debian(root, wanted)
        [modules] = glob.glob(f"{unpacked}/lib/modules/*")
        version = os.path.basename(modules)
        shutil.copytree(modules, root / "lib/modules" / version, copy_function=os.link)
        run(["chroot", str(root), "depmod", version])
        make_initramfs(root, version, initramfs)
        run(["mkfs.ext4", "-qF", "-d", str(root), disk + ".new", "2G"], timeout_s=600)
        os.rename(disk + ".new", disk)
        installed.write_text("\n".join(wanted))
        shutil.rmtree(root)
    return kernel, initramfs, disk


def prepare(folder: str, top: str, built: str, files: Iterable[str]) -> tuple[str, str, list[str]]:
    """Packages a finished build. Returns kernel, initramfs and QEMU's options for two disks: the system, and a tar
    archive of the packages and `files`."""
    given = f"{folder}/given"
    shutil.rmtree(given, ignore_errors=True)
    run(["env", "DEB_BUILD_OPTIONS=noautodbgsym", "DPKG_DEB_COMPRESSOR_TYPE=none",
         f"{top}/tools/package", "--build", built, "--output", given], timeout_s=900)
    kernel, initramfs, disk = build(folder, glob.glob(f"{given}/driftlock*_*.deb"))
    for file in files:
        shutil.copy(file, given)
    run(["tar", "cf", f"{given}.tar", "-C", given, *os.listdir(given)])
    return kernel, initramfs, [word for file in (disk, f"{given}.tar")
                               for word in ("-drive", f"file={file},format=raw,if=virtio,snapshot=on")]


def journal(guest: Guest) -> str:
    return str(guest.run("journalctl -u 'driftlock*' -o cat --no-pager -n 60"))


def must(guest: Guest, command: str) -> str:
    said: str = guest.run(f"(set -e; {command}); echo exit $?", timeout_s=600)
    assert said.endswith("exit 0\n"), f"{command}: {said}\n{journal(guest)}"
    return said.removesuffix("exit 0\n")
