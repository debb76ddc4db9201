"""A job of outages.py that is slow to freeze. It records its writes like the usual job of outage_lab.py.

usage: outage_job.py blocks|threads HOST FILE"""

import mmap
import os
import sys
import threading
import time

BLOCK_BYTES, THREADS = 256 << 20, 2000


def record(file: int, host: str, pause_s: float) -> None:
    while True:
        os.write(file, f"{host} {os.environ['DRIFTLOCK_TOKEN']} {time.time()}\n".encode())
        time.sleep(pause_s)


def write_blocks(path: str) -> None:
    block, file = mmap.mmap(-1, BLOCK_BYTES, mmap.MAP_PRIVATE, mmap.PROT_READ), os.open(path, os.O_WRONLY | os.O_CREAT)
    while True:
        os.ftruncate(file, 0)
        os.pwrite(file, block, 0)


def main(kind: str, host: str, path: str) -> None:
    file = os.open(path, os.O_WRONLY | os.O_APPEND)
    if kind == "blocks":
        threading.Thread(target=write_blocks, args=(f"{path}.{host}",)).start()
    for _ in range(THREADS if kind == "threads" else 0):
        threading.Thread(target=record, args=(file, host, 1.0)).start()
    record(file, host, 0.005)


if __name__ == "__main__":
    main(*sys.argv[1:])
