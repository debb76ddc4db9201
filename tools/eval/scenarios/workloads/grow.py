"""Uses more and more of one resource, up to a share of its limit. Above 1 it fails."""

import argparse
import math
import mmap
import os
import pathlib
import resource
import threading
import time
from collections.abc import Callable

TICK_S = 0.1


class Use:
    """Takes and frees a resource in pieces, until a given share of its limit is in use."""

    def __init__(self, kind: str, limit: int, group: pathlib.Path) -> None:
        self._kind, self._limit, self._group = kind, limit, group
        self._pieces: list[tuple[int, Callable[[], object]]] = []
        self._used = self._used_at_start()

    def _used_at_start(self) -> int:
        if self._kind in ("memory", "file"):
            stat = dict(line.split() for line in (self._group / "memory.stat").read_text().splitlines())
            return int(stat.get("total_rss") or stat["anon"])
        if self._kind == "address_space":
            resource.setrlimit(resource.RLIMIT_AS, (self._limit, self._limit))
            return int(pathlib.Path("/proc/self/statm").read_text().split()[0]) * mmap.PAGESIZE
        if self._kind == "descriptors":
            resource.setrlimit(resource.RLIMIT_NOFILE, (self._limit, self._limit))
        return 5

    def _take(self, wanted: int) -> tuple[int, Callable[[], object]]:
        if self._kind == "descriptors":
            number = os.open(os.devnull, os.O_RDONLY)
            return 1, lambda: os.close(number)
        if self._kind == "threads":
            ends = threading.Event()
            threading.Thread(target=ends.wait, daemon=True).start()
            return 1, ends.set
        size = math.ceil(min(wanted, 4 << 20) / mmap.PAGESIZE) * mmap.PAGESIZE
        if self._kind in ("disk", "file"):
            path = pathlib.Path(f"piece-{len(self._pieces)}")
            path.write_bytes(bytes(size))
            return size, path.unlink
        populates = mmap.MAP_POPULATE if self._kind == "memory" else 0
        return size, mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | populates).close

    def reach(self, share: float) -> None:
        wanted = round(share * self._limit)
        while self._pieces and self._used - self._pieces[-1][0] >= wanted:
            size, free = self._pieces.pop()
            self._used -= size
            free()
        while self._used < wanted:
            self._pieces.append(self._take(wanted - self._used))
            self._used += self._pieces[-1][0]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind", choices=["memory", "file", "disk", "address_space", "descriptors", "threads"])
    parser.add_argument("limit", type=int)
    parser.add_argument("share", type=float, help="at which the growth ends")
    parser.add_argument("seconds", type=float, help="that the growth takes")
    parser.add_argument("--start", type=float, default=0.1, help="the share at which it begins")
    parser.add_argument("--step", type=float, default=TICK_S, help="seconds from one step to the next")
    parser.add_argument("--tooth", type=float, default=0, help="share that is garbage, and is freed every 9 s")
    given = parser.parse_args()
    use = Use(given.kind, given.limit, pathlib.Path(os.environ.get("MEMORY_GROUP", "")))
    began_s, serves = time.monotonic(), False
    while True:
        at_s = time.monotonic() - began_s
        part = min(at_s // given.step * given.step / given.seconds, 1)
        use.reach(given.start + part * (given.share - given.start) - given.tooth * (1 - at_s % 9 / 9))
        if not serves and at_s > given.seconds + 8:
            print("serves", flush=True)
            serves = True
        time.sleep(TICK_S)


if __name__ == "__main__":
    main()
