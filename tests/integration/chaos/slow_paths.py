"""Slow paths for the chaos test, each a process in the hub's namespace.

usage: slow_paths.py store DELAY_FILE ADDRESS...   relays port 2479 to etcd; answers are late by the file's seconds
       slow_paths.py link BRIDGE PORT SECONDS      delays each frame of that bridge port at random, up to SECONDS
"""
import asyncio
import contextlib
import fcntl
import functools
import os
import pathlib
import random
import signal
import socket
import struct
import subprocess
import sys

TUNSETIFF, IFF_TAP_NO_PI, ETH_P_ALL = 0x400454CA, 0x1002, 3


async def forward(source, sink, delay_s):
    """In order, each part after the delay that held when it came."""
    loop, parts = asyncio.get_running_loop(), asyncio.Queue()

    async def deliver():
        while (part := await parts.get())[1]:
            await asyncio.sleep(part[0] - loop.time())
            if not sink.is_closing():
                sink.write(part[1])
        sink.close()

    delivering = asyncio.create_task(deliver())
    with contextlib.suppress(OSError):
        while data := await source.read(1 << 16):
            parts.put_nowait((loop.time() + delay_s(), data))
    parts.put_nowait((0, b""))
    await delivering


async def relay_store(delay_file, *addresses):
    def delay_s():
        return float(pathlib.Path(delay_file).read_text() or 0)

    async def connect(address, from_node, to_node):
        try:
            from_etcd, to_etcd = await asyncio.open_connection(address, 2379)
        except OSError:
            to_node.close()
            return
        await asyncio.gather(forward(from_node, to_etcd, lambda: 0), forward(from_etcd, to_node, delay_s))

    for address in addresses:
        await asyncio.start_server(functools.partial(connect, address), address, 2479)
    print("relaying", flush=True)
    await asyncio.Event().wait()


async def delay_link(bridge, port, seconds):
    loop = asyncio.get_running_loop()
    tap = os.open("/dev/net/tun", os.O_RDWR)
    name = f"slow{os.getpid()}"
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TAP_NO_PI))
    wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
    wire.bind((port, 0))
    for receive, send, descriptor in ((lambda: os.read(tap, 2048), wire.send, tap),
                                      (lambda: wire.recv(2048), functools.partial(os.write, tap), wire)):
        loop.add_reader(descriptor, lambda receive=receive, send=send: loop.call_later(
            random.uniform(0, float(seconds)), send, receive()))
    ended = asyncio.Event()
    loop.add_signal_handler(signal.SIGTERM, ended.set)
    subprocess.run(["ip", "-batch", "-"], input=f"link set {name} master {bridge} up\nlink set {port} nomaster\n",
                   text=True, check=True)
    print("relaying", flush=True)
    await ended.wait()
    subprocess.run(["ip", "link", "set", port, "master", bridge], check=True)


if __name__ == "__main__":
    asyncio.run({"store": relay_store, "link": delay_link}[sys.argv[1]](*sys.argv[2:]))
