"""`driftlock-eval memory` replays traces as the node would judge them, and refuses what it cannot read.

usage: memory_traces_test.py DRIFTLOCK_EVAL
"""
import csv
import subprocess
import sys
import tempfile

HEAD = "Program,Run,limit_mib,second,used_mib\n"


def replay(text):
    with tempfile.NamedTemporaryFile("w", suffix=".csv") as file:
        file.write(text)
        file.flush()
        return subprocess.run([sys.argv[1], "memory", file.name], capture_output=True, text=True)


def run(name, peak, program="loader"):
    return "".join(f"{program},{name},1000,{second},{peak * second / 1000}\n" for second in range(0, 1001, 2))


said = replay(HEAD + run("low", 800) + run('"a, b"', 1000) + run("other", 990, "cache") + run("again", 990, "cache"))
rows = {row["run"]: row for row in csv.DictReader(said.stdout.splitlines())}
assert [rows[name]["alert_second"] + rows[name]["step_down_second"] for name in ("low", "again")] == ["", ""], rows
assert float(rows["a, b"]["alert_second"]) < float(rows["a, b"]["step_down_second"]) < 995, rows
assert rows["other"]["alert_second"], rows

for text, why in [("program,run,second\na,b,1\na,b,2\n", "limit_mib"),
                  (HEAD + run("a", 1) + "x,a,9,1001,1\n", "changes"),
                  (HEAD + run("a", 1) + "loader,a,9,5,1\n", "goes back"), (HEAD + run("a", 1) + "x,b,9,5,-1\n", "-1")]:
    said = replay(text)
    assert said.returncode == 1 and why in said.stderr, said
