"""The example programs against a real driftlockd: they do what they say.

usage: examples_test.py DRIFTLOCKD DRIFTLOCK HOLD POLL GUARD SHORT...
"""

import os
import pathlib
import subprocess
import sys
import tempfile

from harness import Site

_, DAEMON, COMMAND, HOLD, POLL, GUARD, *SHORT = sys.argv
TOP = pathlib.Path(__file__).resolve().parents[3]
LINES_MAX = 14


def call(*command, code=0):
    ended = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert ended.returncode == code, (command, ended.returncode, ended.stdout, ended.stderr)
    return ended.stdout


def short_programs(bench):
    """Those of docs/examples/short, in every language. The leaders have a test of their own."""
    said = {"job": "the job runs\n", "workers": "one of three works\n", "deadline": "it is mine\n"}
    environment = {**os.environ, **bench.environment, "PYTHONPATH": str(TOP / "tools" / "python")}
    sources = sorted((TOP / "docs" / "examples" / "short").iterdir())
    assert len(sources) == 12, sources
    for source in sources:
        assert len(source.read_text(encoding="utf-8").splitlines()) <= LINES_MAX, source
    commands = {pathlib.Path(each).name: [each] for each in SHORT}
    commands |= {f"{each.stem}_py": [sys.executable, str(each)] for each in sources if each.suffix == ".py"}
    for name, command in commands.items():
        what = name.rpartition("_")[0]
        if what == "leader":
            continue
        ended = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False, env=environment)
        assert (ended.returncode, ended.stdout) == (0, said[what]), (name, ended)
        if what == "deadline":
            with bench.client("lock", "printer") as holder:
                holder.wait_for("locked")
                ended = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False, env=environment)
                assert ended.stdout == "timeout\n", (name, ended)


def main():
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        server = bench.environment["DRIFTLOCK_SERVER"]
        keys = bench.environment["DRIFTLOCK_KEY_FILE"]
        with bench.daemon() as node:
            node.wait_for("ready:")
            held = call(HOLD, server, keys, "demo")
            assert "step 3" in held and "released: ok" in held, held
            polled = call(POLL, server, keys, "a", "b", "c")
            assert polled.count(": ok, token ") == 3, polled
            guarded = call(GUARD, server, keys, "demo")
            assert guarded.count("admitted") == 2 and "again: refused" in guarded, guarded
            short_programs(bench)
            call(HOLD, server, os.path.join(directory, "none"), "demo", code=1)
    symbols = subprocess.run(["nm", "-D", "--defined-only", os.path.join(
        os.path.dirname(HOLD), "../../hw/libdriftlock.so")], capture_output=True, text=True, check=False)
    if symbols.returncode == 0:
        names = [line.split()[-1] for line in symbols.stdout.splitlines()]
        assert all(name.startswith(("driftlock_", "DRIFTLOCK_1")) for name in names), names
        assert "driftlock_acquire@@DRIFTLOCK_1" in names, names
    print("ok")


if __name__ == "__main__":
    main()
