"""Go and Rust as the distribution ships them, without a network."""
import os
import pathlib
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]


def call(*command: object, cwd: pathlib.Path | None = None, **variables: object) -> str:
    ended = subprocess.run([str(word) for word in command], cwd=cwd, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                           env={**os.environ, **{name: str(value) for name, value in variables.items()}}, text=True)
    assert ended.returncode == 0, f"{command} exited {ended.returncode}\n{ended.stdout}"
    return ended.stdout


def go(work: pathlib.Path, *words: object, **variables: object) -> str:
    package = work / "go/src/driftlock"
    package.parent.mkdir(parents=True, exist_ok=True)
    call("ln", "-sfn", TOP / "tools/go", package)
    return call("go", *words, cwd=package, PWD=package, GO111MODULE="off", GOPATH=f"{work}/go:/usr/share/gocode",
                GOCACHE=work / "go/cache", GOGC=800, PATH="/usr/bin", **variables)


def cargo(work: pathlib.Path, *words: object, crate: pathlib.Path = TOP / "tools/rust") -> str:
    return call("cargo", *words, cwd=crate, CARGO_HOME=work / "cargo", CARGO_TARGET_DIR=work / "rust", PATH="/usr/bin",
                CARGO_INCREMENTAL=0, CARGO_PROFILE_DEV_DEBUG=0)
