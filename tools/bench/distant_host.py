"""A host at a distance: a network namespace whose packets pass a relay between two TUN devices."""

import collections
import contextlib
import fcntl
import os
import select
import struct
import subprocess
import threading
import time
from collections.abc import Iterator

TUNSETIFF, IFF_TUN_NO_PI = 0x400454CA, 0x1001
NEAR_NETWORK = "10.77.0"


def open_tun(name: str) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TUN_NO_PI))
    return device


def relay(ends: tuple[int, int], delay_s: float, stopping: threading.Event) -> None:
    under_way: collections.deque[tuple[float, int, bytes]] = collections.deque()
    while not stopping.is_set():
        wait_s = max(0.0, under_way[0][0] - time.monotonic()) if under_way else 0.1
        for source in select.select(ends, [], [], wait_s)[0]:
            under_way.append((time.monotonic() + delay_s, ends[source == ends[0]], os.read(source, 2048)))
        while under_way and under_way[0][0] <= time.monotonic():
            os.write(*under_way.popleft()[1:])


@contextlib.contextmanager
def distant_host(round_trip_s: float) -> Iterator[list[str]]:
    """Yields the words that run a command on that host. The host reaches this namespace at NEAR_NETWORK.*."""
    with contextlib.ExitStack() as stack:
        host = stack.enter_context(subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"],
                                                    stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert host.stdout is not None
        host.stdout.readline()
        enter = ["nsenter", "--target", str(host.pid), "--net"]
        ends = open_tun("near"), open_tun("far")
        for end in ends:
            stack.callback(os.close, end)
        near = (f"address replace {NEAR_NETWORK}.1/24 dev lo\nlink set near up\nroute add 10.78.0.1 dev near\n"
                f"link set far netns {host.pid}\n")
        far = "address add 10.78.0.1 dev far\nlink set far up\nroute add default dev far\n"
        subprocess.run(["ip", "-batch", "-"], input=near, text=True, check=True)
        subprocess.run([*enter, "ip", "-batch", "-"], input=far, text=True, check=True)
        stopping = threading.Event()
        thread = threading.Thread(target=relay, args=(ends, round_trip_s / 2, stopping))
        thread.start()
        stack.callback(thread.join)
        stack.callback(stopping.set)
        yield enter
