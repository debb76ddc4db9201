"""One small program in each language: `actor NAME HOLD_MAX_MS` prints `asks`, waits for the lock, and prints `granted`.
It answers each line of input with `state HELD ASKED_TO_STEP_DOWN HAS_FORECAST`; the line `extend` extends its hold.
`progress` reports progress, to be repeated within a second, and `usage SHARE` reports the resource `heap`."""
import functools
import pathlib
import sys

from toolchains import TOP, cargo, go

LANGUAGES = "c", "python", "pure-python", "go", "rust"


def compiled(work: pathlib.Path, language: str, name: str) -> pathlib.Path:
    """Builds the Go or Rust test program of that name."""
    if language == "rust":
        cargo(work, "build", "--example", name)
        return work / "rust/debug/examples" / name
    own = work / f"{name}_go_{pathlib.Path(sys.argv[0]).stem}"  # tests run beside each other
    go(work, "build", "-o", own, TOP / f"tests/clients/{name}/{name}.go")
    return own


@functools.cache
def actor(work: pathlib.Path, language: str) -> list[object]:
    """Its command. `work` is the folder tests/clients of a build."""
    if language in ("go", "rust"):
        return [compiled(work, language, "actor")]
    if language != "c":
        library = work.parents[1] / "hw/libdriftlock.so" if language == "python" else "none"
        return ["env", f"PYTHONPATH={TOP}/tools/python", f"DRIFTLOCK_LIBRARY={library}", sys.executable,
                TOP / "tests/clients/actor/actor.py"]
    return [work / f"actor_{language}"]
