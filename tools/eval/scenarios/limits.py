"""Control groups that bound one process each: its memory, its processor time, its threads, its reading from a disk."""

import contextlib
import os
import pathlib
import signal
import time

ROOT = pathlib.Path("/sys/fs/cgroup")
UNIFIED = (ROOT / "cgroup.controllers").exists()


def parent_of(controller: str) -> pathlib.Path:
    """In version 1 the caller's own group, whose limits stay in force. Version 2 has no children beside processes."""
    if UNIFIED:
        return ROOT
    for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
        _, names, path = line.split(":", 2)
        if controller in names.split(","):
            return ROOT / controller / path.lstrip("/")
    raise SystemExit(f"this kernel has no control groups for {controller}")


def disk_of(path: pathlib.Path) -> str:
    """MAJOR:MINOR of the whole disk."""
    device = path.stat().st_dev
    entry = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}").resolve()
    if not entry.exists():
        raise SystemExit(f"{path} is on no block device: name a folder on a disk")
    return ((entry.parent if (entry / "partition").exists() else entry) / "dev").read_text().strip()


class Group:
    """`controller`: memory, cpu, pids, blkio or freezer."""

    def __init__(self, controller: str, name: str, parent: "Group | None" = None) -> None:
        if parent and UNIFIED:
            parent._write("cgroup.subtree_control", "+memory")
        self.path: pathlib.Path
        self.path = (parent.path if parent else parent_of(controller)) / f"driftlock-{os.getpid()}-{name}"
        self.path.mkdir()

    def _write(self, name: str, value: object) -> None:
        (self.path / name).write_text(str(value))

    def enter(self, pid: int = 0) -> None:
        self._write("cgroup.procs", pid or os.getpid())

    def prefix(self) -> list[str]:
        """Runs the command that follows in this group."""
        return ["sh", "-c", 'echo 0 >"$0" && exec "$@"', str(self.path / "cgroup.procs")]

    def freeze(self, frozen: bool) -> None:
        if UNIFIED:
            self._write("cgroup.freeze", int(frozen))
        else:
            self._write("freezer.state", "FROZEN" if frozen else "THAWED")

    def limit_memory(self, size: int) -> None:
        self._write("memory.max" if UNIFIED else "memory.limit_in_bytes", size)
        swap = "memory.swap.max" if UNIFIED else "memory.swappiness"
        if (self.path / swap).exists():
            self._write(swap, 0)

    def limit_processor(self, share: float) -> None:
        """0.001 at least: a millisecond in a second."""
        period_us = min(max(100_000, round(1000 / share)), 1_000_000)
        quota_us = max(round(share * period_us), 1000)
        if UNIFIED:
            self._write("cpu.max", f"{quota_us} {period_us}")
        else:
            self._write("cpu.cfs_period_us", period_us)
            self._write("cpu.cfs_quota_us", quota_us)

    def limit_tasks(self, count: int) -> None:
        self._write("pids.max", count)

    def limit_reading(self, disk: str, bytes_per_second: int | None) -> None:
        if UNIFIED:
            self._write("io.max", f"{disk} rbps={bytes_per_second or 'max'}")
        else:
            self._write("blkio.throttle.read_bps_device", f"{disk} {bytes_per_second or 0}")

    def kill_and_remove(self) -> None:
        for pid in (self.path / "cgroup.procs").read_text().split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)
        self.remove()

    def remove(self) -> None:
        """Its process has ended; the kernel may need a moment to agree."""
        for _ in range(50):
            try:
                return self.path.rmdir()
            except OSError:
                time.sleep(0.1)
        print(f"{self.path} cannot be removed")
