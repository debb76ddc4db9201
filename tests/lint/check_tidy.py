#!/usr/bin/env python3
"""clang-tidy over the pure rooms, one file per core. usage: check_tidy.py TOP BUILD [--new | --new-deep | folder...]

The checks are in .clang-tidy. Folders named after BUILD (hw, src/node) replace the pure rooms; --new
takes every file that old_files.txt does not name, without DEEP_CHECKS, which take most
of the time, and those of one family as one; --new-deep takes those of one unity file as one, with all checks.
A file is checked again only when it, the configuration or a header that it includes has changed
since it passed: what passed is remembered in BUILD. Python 3, standard library only.
"""
import concurrent.futures
import fcntl
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time

from included_files import included_by
from new_files import list_new

PURE = ("src/base", "src/clock", "src/lock", "src/predict", "src/cluster", "src/client",
        "src/wire", "src/datapath", "src/gossip", "src/agent")
# Folders whose files compile as one. The longest runs come first.
FAMILIES = (("tests/unit",), ("src/node",), ("src/command",), ("tests", "tools/eval"), ("src",), ("src/lock",),
            ("src/client", "src/api", "hw", "bpf", "tools"), ("docs", "tests/clients"))
# Left to --new-deep: the analyzer, and slow checks for style or for faults that GCC's warnings find too.
# Assertions are never compiled out.
DEEP_CHECKS = ("clang-analyzer-*", "bugprone-stringview-nullptr", "bugprone-multiple-statement-macro",
               "bugprone-suspicious-semicolon", "bugprone-assert-side-effect", "misc-unused-using-decls",
               "modernize-use-nullptr", "readability-container-size-empty")
QUICK = ["--checks=-" + ",-".join(DEEP_CHECKS)]
ENTRY_POINT = re.compile(rb"(?<=int )(main|LLVMFuzzerTestOneInput)(?=\()")
XXHASH_ASSERTS = "-DXXH_DEBUGLEVEL=1"  # xxHash's assertions tell the analyzer that a null input has no bytes
# The analyzer assumes that no function of a system header frees memory; libbpf's do.
LIBBPF_FREES = "--no-system-header-prefix=bpf/libbpf.h"
ALLOWS_EMBED = "-Wno-c23-extensions"
SKIPPED = 77


def digest(paths):
    value = hashlib.sha256()
    for path in paths:
        value.update(path.read_bytes())
    return value.hexdigest()


def commands_of(build, top, folders):
    """The file to check -> how it is compiled; one entry for a file that is compiled twice."""
    chosen, wanted = {}, {top / name for name in folders}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        unit = pathlib.Path(entry["directory"]) / entry["file"]
        names = re.findall(r"<(.*)>", unit.read_text()) if "-unity" in unit.name else [unit]
        for path in ((build / name).resolve() for name in names):
            if path.suffix == ".cpp" and wanted & {path, *path.parents}:
                chosen[path] = entry["command"]
    return chosen


@functools.cache
def gcc_library():
    """The option that makes clang read the C++ library of the GCC on the PATH."""
    libgcc = subprocess.check_output(["c++", "-print-libgcc-file-name"], text=True).strip()
    return f"--gcc-install-dir={os.path.dirname(libgcc)}"


def flags_of(command):
    """The compiler's arguments, without those that name the file or its target, or that tune GCC."""
    words = [word for word in shlex.split(command.partition(" -MD ")[0]) if not word.startswith("--param=")]
    first = next(i for i, word in enumerate(words) if word.startswith("-"))
    return [*words[first:], XXHASH_ASSERTS, LIBBPF_FREES, ALLOWS_EMBED, gcc_library()]


def groups_of(paths, key):
    return [[path for path in paths if key(path) == each] for each in sorted(set(map(key, paths)))]


def family_of(path, top):
    """Most of clang-tidy's time goes into headers, so files with the same headers are checked as one."""
    return max((len(folder), number) for number, family in enumerate(FAMILIES) for folder in family
               if path.is_relative_to(top / folder))[1]


def run_tidy(tidy, build, path, flags, more):
    started = time.monotonic()
    # Compiled by gcc: clang is not told of flags that it does not know.
    done = subprocess.run([tidy, "--quiet", "--extra-arg=-Wno-unknown-warning-option", *more, str(path), "--", *flags],
                          cwd=build, capture_output=True, text=True)
    return path, done.returncode, done.stdout, time.monotonic() - started


def run_joined(tidy, top, build, commands, more):
    """What run_tidy says of each. If they have a finding together, or do not compile so, they are checked in parts."""
    paths, started = list(commands), time.monotonic()
    flags = [flag for command in dict.fromkeys(commands.values()) for flag in flags_of(command)]
    if len(paths) == 1:
        return [run_tidy(tidy, build, paths[0], flags, more)]
    folders = dict.fromkeys(path.parent for path in paths)
    flags += [f"{option}{folder}" for folder in folders for option in ("-iquote", "--embed-dir=")]
    with tempfile.NamedTemporaryFile(suffix=".cpp", buffering=0) as joined:
        joined.write(b"".join(ENTRY_POINT.sub(b"entry_%d" % i, path.read_bytes()) for i, path in enumerate(paths)))
        done = subprocess.run([tidy, f"--config-file={top / '.clang-tidy'}", "--quiet", *more, joined.name, "--",
                               *flags, "-Wno-unknown-warning-option", "-Wno-return-type"],  # main() needs no return
                              cwd=build, capture_output=True, text=True)
    if done.returncode == 0:
        return [(path, 0, "", (time.monotonic() - started) / len(paths)) for path in paths]
    print(f"{len(paths)} files are checked in parts:", *re.findall(r"error: (.*)", done.stdout)[:3], flush=True)
    parts = groups_of(paths, commands.get if len(set(commands.values())) > 1 else str)
    return [each for part in parts
            for each in run_joined(tidy, top, build, {path: commands[path] for path in part}, more)]


def remember(passed, memory):
    """Whole or not at all: a run that is cut off goes on where it was."""
    memory.with_suffix(".new").write_text(json.dumps(passed))
    memory.with_suffix(".new").replace(memory)


def main():
    top, build = (pathlib.Path(argument).resolve() for argument in sys.argv[1:3])
    new = sys.argv[3:] in (["--new"], ["--new-deep"])
    more = QUICK if sys.argv[3:] == ["--new"] else []
    folders = list_new(top, ".cpp") if new else sys.argv[3:] or PURE
    tidy = shutil.which("clang-tidy-22")
    if tidy is None:
        print("skipped: clang-tidy-22 is not installed (sudo ./tools/install)")
        return SKIPPED
    chosen = commands_of(build, top, folders)
    memory = build / ("tidy-passed.json" if more else "tidy-passed-deep.json")
    one_run_at_a_time = open(memory.with_suffix(".lock"), "w", encoding="utf-8")
    fcntl.flock(one_run_at_a_time, fcntl.LOCK_EX)
    passed = json.loads(memory.read_text()) if memory.exists() else {}
    states = {path: digest([top / ".clang-tidy", *included_by(path, command, build)]) + command
              for path, command in chosen.items()}
    todo = [path for path in chosen if passed.get(str(path)) != states[path]]
    key = (lambda path: family_of(path, top)) if more else chosen.get
    groups = [{path: chosen[path] for path in group} for group in groups_of(todo, key)]
    failures = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        checked = pool.map(lambda some: run_joined(tidy, top, build, some, more), groups)
        for path, code, output, seconds in (each for group in checked for each in group):
            print(f"{seconds:6.1f} s  {path.relative_to(top)}", flush=True)
            if code != 0:
                failures += 1
                print(output, flush=True)
            else:
                passed[str(path)] = states[path]
                remember(passed, memory)
    print(f"{len(chosen)} files, {len(todo)} of them checked now, {failures} with findings")
    return 1 if failures or not chosen else 0


if __name__ == "__main__":
    sys.exit(main())
