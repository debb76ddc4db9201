"""The guests' image for the lab: Debian's kernel and an initramfs of busybox, linuxptp, etcd, DPDK's
drivers and driftlock.

    image.py FOLDER PROGRAM...      builds it, or finds it unchanged; prints kernel and initramfs

The kernel and linuxptp come from apt (`apt-get download`, unpacked, nothing is installed), the other
programs with the libraries that they want from this machine. What it was built from is kept beside it,
so that a second run builds nothing.
"""

import glob
import gzip
import hashlib
import os
import shutil
import subprocess
import sys

INIT = """#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin:/usr/sbin:/sbin:/usr/bin
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
mkdir -p /dev/shm /run /tmp /var /etc; mount -t tmpfs shm /dev/shm; ln -s /run /var/run
echo 127.0.0.1 localhost >/etc/hosts
for module in $(cat /modules/order); do insmod /modules/$module.ko; done
ip link set lo up
for word in $(cat /proc/cmdline); do
  case $word in address=*) address=${word#address=};; esac
done
sleep 1
# A second NIC is for DPDK.
if [ -e /sys/class/net/eth1 ]; then
  basename $(readlink -f /sys/class/net/eth1/device) >/sys/bus/pci/drivers/igb/unbind
fi
ip addr add $address dev eth0; ip link set eth0 up
echo 1 >/sys/class/ptp/ptp0/n_vclocks  # /dev/ptp1: see LINUXPTP_RELEASE in image.py
for device in /sys/bus/pci/devices/*; do
  if grep -q 0x1110 $device/device; then ln -s $device/resource2 /dev/shared; fi
done
# Commands come in base64, a line each, so that none is mangled on the way.
echo "guest is up: $address $(ls /dev/ptp1)" >/dev/console
exec 3<>$(echo /dev/vport*)
while true; do
  while read -r line <&3; do
    echo "$line" | base64 -d >/tmp/command; sh /tmp/command </dev/null >&3 2>&1
  done
  sleep 0.1  # nobody is connected
done
"""

# In the order in which they are loaded at start.
MODULES = ["drivers/virtio/virtio_ring", "drivers/virtio/virtio", "drivers/virtio/virtio_pci_legacy_dev",
           "drivers/virtio/virtio_pci_modern_dev", "drivers/virtio/virtio_pci", "drivers/char/virtio_console",
           "drivers/dca/dca", "drivers/i2c/algos/i2c-algo-bit", "drivers/net/ethernet/intel/igb/igb",
           "drivers/net/veth"]
# Loaded, in this order, by who gives a device to DPDK.
VFIO_MODULES = ["virt/lib/irqbypass", "drivers/vfio/vfio", "drivers/vfio/vfio_virqfd",
                "drivers/vfio/vfio_iommu_type1", "drivers/vfio/pci/vfio-pci-core",
                "drivers/vfio/pci/vfio-pci"]
PROGRAMS = ["/bin/busybox", "/usr/bin/etcd"]
LINUXPTP = ["ptp4l", "phc_ctl", "phc2sys"]
# QEMU's 82576 jumps whenever its frequency is set (by 2199 s where it is lowered), so that no servo can
# steer it. The kernel's virtual clocks are steered in software over the free-running one, with its
# stamps; ptp4l knows them since 4.0, and Debian has that since this release.
LINUXPTP_RELEASE = "trixie"
DRIVERS = ["bus_pci", "bus_vdev", "mempool_ring", "net_e1000"]


def apt(folder, release, *arguments):
    """apt-get with lists of its own, for one other release of the machine's own mirror."""
    said = subprocess.run(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Codename: bookworm"],
                          check=True, capture_output=True, text=True).stdout.split()
    assert said, "apt knows no mirror of bookworm: run apt-get update"
    os.makedirs(f"{folder}/apt/lists/partial", exist_ok=True)
    os.makedirs(f"{folder}/apt/cache", exist_ok=True)
    with open(f"{folder}/apt/sources.list", "w", encoding="utf-8") as file:
        file.write(f"deb {said[0]} {release} main\n")
    own = {"Dir::Etc::sourcelist": f"{folder}/apt/sources.list", "Dir::Etc::sourceparts": "/dev/null",
           "Dir::State::lists": f"{folder}/apt/lists", "Dir::Cache": f"{folder}/apt/cache",
           "Dir::State::status": "/dev/null"}
    options = [word for name, value in own.items() for word in ("-o", f"{name}={value}")]
    subprocess.run(["apt-get", *options, "-q", *arguments], check=True, cwd=folder,
                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def unpack(folder, package, root):
    [archive] = glob.glob(f"{folder}/{package}_*.deb")
    os.makedirs(root, exist_ok=True)
    subprocess.run(["dpkg", "-x", archive, root], check=True)
    os.remove(archive)


def unpack_kernel(folder):
    """The kernel package of this Debian release, unpacked in `folder`."""
    root = f"{folder}/kernel"
    found = glob.glob(f"{root}/boot/vmlinuz-*")
    if found:
        return root, found[0]
    depends = subprocess.run(["apt-cache", "depends", "linux-image-amd64"], check=True,
                             capture_output=True, text=True).stdout
    package = [line.split()[-1] for line in depends.splitlines() if "Depends: linux-image-" in line][0]
    subprocess.run(["apt-get", "download", "-q", package], check=True, cwd=folder,
                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    unpack(folder, package, f"{root}.part")  # an interrupted run must not leave half a kernel
    os.rename(f"{root}.part", root)
    return root, glob.glob(f"{root}/boot/vmlinuz-*")[0]


def unpack_linuxptp(folder):
    root = f"{folder}/linuxptp"
    if not os.path.exists(f"{root}/usr/sbin/ptp4l"):
        apt(folder, LINUXPTP_RELEASE, "update")
        apt(folder, LINUXPTP_RELEASE, "download", "linuxptp")
        unpack(folder, "linuxptp", root)
        shutil.rmtree(f"{folder}/apt")
    return [f"{root}/usr/sbin/{name}" for name in LINUXPTP]


def unpack_ntpd_rs(folder):
    """Debian 12 lacks it, but can run the next release's."""
    root = f"{folder}/ntpd-rs"
    if not os.path.exists(f"{root}/usr/bin/ntp-daemon"):
        apt(folder, LINUXPTP_RELEASE, "update")
        apt(folder, LINUXPTP_RELEASE, "download", "ntpd-rs")
        unpack(folder, "ntpd-rs", root)
        shutil.rmtree(f"{folder}/apt")
    return f"{root}/usr/bin/ntp-daemon"


def unpack_keepers(folder):
    """The time daemons, of which a machine can install only one."""
    root = f"{folder}/keepers"
    programs = [f"{root}/{name}" for name in ("usr/sbin/chronyd", "usr/sbin/ntpd", "lib/systemd/systemd-timesyncd")]
    os.makedirs(folder, exist_ok=True)
    if not all(map(os.path.exists, programs)):
        for package in ("libsystemd-shared", "libbsd0", "libip4tc2", "chrony", "ntpsec", "systemd-timesyncd"):
            subprocess.run(["apt-get", "download", "-q", package], check=True, cwd=folder, capture_output=True)
            unpack(folder, package, root)
    return programs


def dpdk_drivers():
    """DPDK's plugins of the emulated NICs: where the library looks for them."""
    [plugins] = glob.glob("/usr/lib/*/dpdk/pmds-*")
    return [path for name in DRIVERS for path in glob.glob(f"{plugins}/librte_{name}.so.*.*")]


def libraries_of(program):
    root, unpacked, _ = program.rpartition("/keepers/")
    beside = [path for name in ("*", "*/systemd") for path in glob.glob(f"{root}{unpacked}usr/lib/{name}")]
    said = subprocess.run(["ldd", program], capture_output=True, text=True,
                          env={**os.environ, "LD_LIBRARY_PATH": ":".join(beside)}).stdout
    paths = [word for line in said.splitlines() for word in line.split() if word.startswith("/")]
    return set(paths)


def digest(paths):
    with open(__file__, "rb") as file:
        total = hashlib.sha256(file.read())
    for path in paths:
        with open(path, "rb") as file:
            total.update(hashlib.file_digest(file, "sha256").digest())
    return total.hexdigest()


def fill(root, kernel, programs, drivers):
    for folder in ("bin", "usr/sbin", "modules", "proc", "sys", "dev", "run"):
        os.makedirs(f"{root}/{folder}", exist_ok=True)
    with open(f"{root}/init", "w", encoding="utf-8") as file:
        file.write(INIT)
    os.chmod(f"{root}/init", 0o755)
    for module in [*MODULES, *VFIO_MODULES]:
        [path] = glob.glob(f"{kernel}/lib/modules/*/kernel/{module}.ko")
        shutil.copy(path, f"{root}/modules")
    with open(f"{root}/modules/order", "w", encoding="utf-8") as file:
        file.write("\n".join(os.path.basename(module) for module in MODULES))
    # All of it is in the guest's memory, which symbols would fill.
    for program in programs:
        subprocess.run(["strip", "-o", f"{root}/bin/{os.path.basename(program)}", program], check=True)
    for path in {*drivers, *(path for file in [*programs, *drivers] for path in libraries_of(file))}:
        # One of the build tree goes where the loader looks.
        where = os.path.dirname(path) if path.startswith(("/lib", "/usr/lib")) else "/usr/lib"
        os.makedirs(root + where, exist_ok=True)
        shutil.copy(path, root + where)


def build(folder, *given):
    """Returns the paths of kernel and initramfs."""
    folder = os.path.abspath(folder)
    os.makedirs(folder, exist_ok=True)
    kernel_root, kernel = unpack_kernel(folder)
    programs = [*PROGRAMS, *unpack_linuxptp(folder), *given]
    drivers = dpdk_drivers()
    image = f"{folder}/initramfs.gz"
    stamp = f"{folder}/initramfs.sha256"
    now = digest([*programs, *drivers])
    if os.path.exists(image) and os.path.exists(stamp):
        with open(stamp, encoding="utf-8") as file:
            if file.read() == now:
                return kernel, image
    root = f"{folder}/root"
    shutil.rmtree(root, ignore_errors=True)
    fill(root, kernel_root, programs, drivers)
    names = subprocess.run(["find", ".", "-print0"], cwd=root, check=True, capture_output=True).stdout
    archive = subprocess.run(["cpio", "-0", "-o", "-H", "newc", "--quiet"], cwd=root, input=names,
                             check=True, capture_output=True).stdout
    with gzip.open(image, "wb", compresslevel=1) as file:
        file.write(archive)
    shutil.rmtree(root)
    with open(stamp, "w", encoding="utf-8") as file:
        file.write(now)
    return kernel, image


if __name__ == "__main__":
    print(*build(*sys.argv[1:]))
