"""feed.py redis|memcached|lines BYTES SECONDS: writes values at an even pace, to the socket `s` or to standard output.
A cache gets them for ever, at a tenth of the pace after the first BYTES."""

import os
import socket
import sys
import time
from collections.abc import Callable

VALUE = b"v" * 8000


def connect() -> socket.socket:
    while not os.path.exists("s"):
        time.sleep(0.05)
    cache = socket.socket(socket.AF_UNIX)
    cache.connect("s")
    return cache


def main() -> None:
    kind, total, seconds = sys.argv[1], int(sys.argv[2]) // len(VALUE), float(sys.argv[3])
    send: Callable[[bytes], object] = sys.stdout.buffer.write
    if kind != "lines":
        send = connect().sendall
    if kind == "redis":
        send(b"CLIENT REPLY OFF\r\n")
    form = {"redis": b"SET k%d %b\r\n", "memcached": b"set k%d 0 0 8000 noreply\r\n%b\r\n", "lines": b"%d%b\n"}[kind]
    began_s, sent, serves = time.monotonic(), 0, False
    while kind != "lines" or sent < total:
        part = (time.monotonic() - began_s) / seconds
        due = round(total * min(part, 1 + (part - 1) / 10))
        for first in range(sent, due, 32):  # a feeder that is late must not fill the limit itself
            send(b"".join(form % (number, VALUE) for number in range(first, min(first + 32, due))))
        sent = due
        if not serves and kind != "lines" and (part - 1) * seconds > 8:
            print("serves", flush=True)
            serves = True
        time.sleep(0.1)


if __name__ == "__main__":
    main()
