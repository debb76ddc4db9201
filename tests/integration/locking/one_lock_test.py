"""One lock excludes whoever asks: four threads of one client, four asyncio tasks of another, four processes, threads of
the C library, and the command, all under loss. Each adds one to a number in a file without any care.

usage: one_lock_test.py DRIFTLOCKD DRIFTLOCK THREAD_TURNS [TURNS]
"""

import asyncio
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tools" / "python"))

import driftlock  # noqa: E402
from harness import Site  # noqa: E402
from relay import relay  # noqa: E402

THREAD_TURNS = sys.argv[3]
TURNS = int(sys.argv[4]) if len(sys.argv) > 4 else 25
EACH = 4
CLOCK_SLACK_US = 200  # between two readings the estimate of the time may be corrected

COMMAND = sys.argv[2]


def add_one(path):
    number = int(pathlib.Path(path).read_text())
    pathlib.Path(path).write_text(f"{number + 1}\n")


def by_threads(client, path, turns):
    def work():
        for _ in range(turns):
            with client.lock("counter", wait=None):
                add_one(path)
    threads = [threading.Thread(target=work) for _ in range(EACH)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def by_tasks(client, path, turns):
    async def work():
        for _ in range(turns):
            async with client.lock_async("counter", wait=None):
                before = int(pathlib.Path(path).read_text())
                await asyncio.sleep(0)  # other tasks run while this one has the lock
                pathlib.Path(path).write_text(f"{before + 1}\n")

    async def all_of_them():
        await asyncio.gather(*(work() for _ in range(EACH)))
    asyncio.run(all_of_them())


def as_program(kind, server, keys, path):
    with driftlock.Client(server, key_file=keys) as client:
        {"threads": by_threads, "tasks": by_tasks}[kind](client, path, TURNS)


def by_command(path):
    script = f'read -r number <"{path}"; echo $((number + 1)) >"{path}"'
    for _ in range(TURNS):
        subprocess.run([COMMAND, "run", "--wait", "600", "counter", "--", "bash", "-c", script], check=True)


def check_order(log):
    """By the audit log each was granted the lock after all who had asked for it before."""
    asked = [int(at_ns) // 1000 - int(waited_us) for at_ns, waited_us in
             re.findall(r"event=granted .*key=counter .*tai_ns=(\d+) waited_us=(\d+)", log)]
    assert len(asked) >= (4 * EACH + 1) * TURNS, len(asked)
    early = [after - before for before, after in zip(asked, asked[1:]) if after < before - CLOCK_SLACK_US]
    assert not early, f"{len(early)} of {len(asked)} came before others who had asked earlier, by {early[:5]} us"


def start(*arguments):
    return subprocess.Popen([sys.executable, __file__, *sys.argv[1:4], str(TURNS), *arguments])


def main():
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        with open(bench.config, "a", encoding="utf-8") as settings:
            settings.write("[log]\ngrants = true\n")
        path = os.path.join(directory, "number")
        pathlib.Path(path).write_text("0\n")
        with bench.daemon() as node, relay(bench.server, (5, 5, 5)) as lossy:
            server, keys = lossy.server, str(bench.keys)
            os.environ.update(bench.environment, DRIFTLOCK_SERVER=server)
            node.wait_for("ready:")
            programs = [start(kind, server, keys, path) for kind in ("threads", "tasks")]
            programs += [start("command", server, keys, path)]
            programs += [subprocess.Popen([THREAD_TURNS, server, keys, path, "1", str(TURNS)]) for _ in range(EACH)]
            programs += [subprocess.Popen([THREAD_TURNS, server, keys, path, str(EACH), str(TURNS)])]
            codes = [program.wait(timeout=1500) for program in programs]
            assert codes == [0] * len(codes), codes
            turns = (4 * EACH + 1) * TURNS
            counted = int(pathlib.Path(path).read_text())
            assert counted == turns, f"{turns} turns, {counted} counted: two were inside"
            node.send_signal(signal.SIGTERM)  # the log is whole then
            node.wait()
            check_order(node.output)
    print(f"ok: {turns} turns, none of them beside another, in the order in which they were asked for")


if __name__ == "__main__":
    if len(sys.argv) <= 5:
        main()
    elif sys.argv[5] == "command":
        by_command(sys.argv[8])
    else:
        as_program(*sys.argv[5:])
