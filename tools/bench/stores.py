#!/usr/bin/python3
"""What one durable write of a kept lock costs in a single node's file, and in SQLite.

usage: stores.py FOLDER    on the disk to be measured

The file is written with the node's system calls. Both take turns, so that they meet the same disk.
"""

import os
import sqlite3
import statistics
import sys
import tempfile
import time

from markdown_tables import table

RECORD, HEAD, WRITES = bytes(200), bytes(20), 500


def main() -> None:
    with tempfile.TemporaryDirectory(dir=sys.argv[1]) as folder, open(f"{folder}/kept", "wb", buffering=0) as file:
        database = sqlite3.connect(f"{folder}/kept.db", isolation_level=None)
        database.executescript("PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL;"
                               "CREATE TABLE kept (token INTEGER PRIMARY KEY, record BLOB)")

        def append(token: int) -> None:
            for data, offset in (RECORD, len(HEAD) + token * len(RECORD)), (HEAD, 0):
                os.pwrite(file.fileno(), data, offset)
                os.fdatasync(file.fileno())

        def insert(token: int) -> None:
            database.execute("INSERT INTO kept VALUES (?, ?)", (token, RECORD))

        stores = {"the file": append, "SQLite, WAL": insert}
        times: dict[str, list[float]] = {name: [] for name in stores}
        for token in range(WRITES):
            for name, write in stores.items():
                began = time.perf_counter()
                write(token)
                times[name].append((time.perf_counter() - began) * 1e6)
        database.close()
    print(table(["store", "median us"], [[name, f"{statistics.median(each):.0f}"] for name, each in times.items()]))


if __name__ == "__main__":
    main()
