"""gofmt, go vet, rustfmt and clippy over the clients and their tests. usage: lint.py WORK SYSTEM/PROCESSOR..."""
import pathlib
import sys

from toolchains import TOP, call, cargo, go

work = pathlib.Path(sys.argv[1])
unformatted = call("gofmt", "-l", TOP / "tools/go", TOP / "tools/bench", TOP / "docs/examples", TOP / "tests/clients")
assert not unformatted, f"run gofmt -w on\n{unformatted}"
go(work, "vet", "-tags", "node", "./...")
for system, processor in (target.split("/") for target in sys.argv[2:]):
    # Go compiles its standard library for each target, and none of that code runs.
    go(work, "vet", "-gcflags=all=-N -l -dwarf=false", "./...", GOOS=system, GOARCH=processor)
go(work, "vet", TOP / "docs/examples/turn/turn.go")
go(work, "vet", TOP / "tools/bench/interfaces/pairs.go")
go(work, "vet", TOP / "tests/clients/worker/worker.go")
cargo(work, "fmt", "--check", "--", TOP / "docs/examples/turn/turn.rs")
cargo(work, "clippy", "--all-targets", "--", "-D", "warnings")
