"""Runs the simulator with the core of the Python or the Go client under every second program.

usage: cores.py SIMULATOR python|go ARGUMENT...      the arguments are the simulator's
       cores.py SIMULATOR python|go --mutations      each of core_mutations.py must be caught
"""
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile

from core_mutations import MUTATIONS

TOP = pathlib.Path(__file__).resolve().parents[2]
SOURCES = {"python": TOP / "tools/python/driftlock", "go": TOP / "tools/go"}


def prepare(language, folder, cache, change=None):
    """Copies the client into `folder`. Returns the command of its cores, and those of its unit tests."""
    package = shutil.copytree(SOURCES[language], folder / "src/driftlock")
    (folder / "docs").symlink_to(TOP / "docs")
    if change:
        name, right, wrong = change
        text = (package / name).read_text()
        assert text.count(right) == 1, f"{name} has {right!r} {text.count(right)} times"
        (package / name).write_text(text.replace(right, wrong))
    if language == "python":
        python = ["env", f"PYTHONPATH={package.parent}", sys.executable]
        return [*python, f"{TOP}/tests/sim/python_core.py"], [
            [*python, TOP / "tests/protocol/check_leases.py", TOP / "docs/lease-vectors.json"],
            [*python, TOP / "tests/unit/python/python_core_test.py", "Moves", "Signatures"]]
    subprocess.run(["go", "test", "-c", "-vet=off", "-o", "tests"], cwd=package, check=True, env={
        **os.environ, "PATH": "/usr/bin", "GO111MODULE": "off", "GOPATH": f"{folder}:/usr/share/gocode",
        "GOCACHE": cache, "GOGC": "800"})
    return [f"{package}/tests", "core"], [["env", "-C", package, "./tests"]]


def passes(simulator, language, arguments, change=None):
    """Without arguments: the unit tests."""
    with tempfile.TemporaryDirectory() as folder:
        core, tests = prepare(language, pathlib.Path(folder), simulator.parents[2] / "tests/clients/go/cache", change)
        runs = [["--seed", str(seed)] for seed in range(1, 21)] if change else [[]]  # until a mutant is caught
        commands = [[simulator, "--core", shlex.join(core), *arguments, *each] for each in runs] if arguments else tests
        return all(subprocess.run(each, capture_output=bool(change), check=False).returncode == 0 for each in commands)


def main():
    simulator, language, arguments = pathlib.Path(sys.argv[1]).resolve(), sys.argv[2], sys.argv[3:]
    if arguments != ["--mutations"]:
        return passes(simulator, language, arguments)
    assert passes(simulator, language, None), "the unit tests fail without a mutation"
    missed = [name for name, (search, changes) in MUTATIONS.items()
              if passes(simulator, language, search and search.split(), changes[language])]
    print(f"{len(MUTATIONS) - len(missed)} of {len(MUTATIONS)} caught", *missed)
    return not missed


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
