"""A private node for a program's own tests. It needs the programs `driftlock` and `driftlockd`."""

import contextlib
import os
import pathlib
import subprocess
from collections.abc import Iterator, Mapping

from .errors import DriftlockError

_VARIABLES = "DRIFTLOCK_SERVER", "DRIFTLOCK_KEY_FILE", "DRIFTLOCK_CONFIG"


@contextlib.contextmanager
def private_node(*options: str) -> Iterator[dict[str, str]]:
    """Runs a node for the length of the block, and gives the environment variables that lead clients to it.
    `options` are the node's, such as "lease.term_default_ms=1000"."""
    command = ["driftlock", "--config", "/dev/null", "dev", *(f"--set={option}" for option in options), "--",
               "sh", "-c", f"printenv {' '.join(_VARIABLES)}; read -r _"]  # the node ends with that input
    try:
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    except OSError as error:
        raise DriftlockError(f"a private node needs the program `driftlock` in PATH: {error}") from None
    with process:
        assert process.stdin and process.stdout
        values = [process.stdout.readline().removesuffix("\n") for _ in _VARIABLES]
        if not all(values):
            raise DriftlockError("the private node does not start; the standard error has the cause")
        try:
            yield dict(zip(_VARIABLES, values, strict=True))
        finally:
            with contextlib.suppress(BrokenPipeError):
                process.stdin.write("\n")  # a forked child may keep the pipe open


def lose_lock(name: str, namespace: int = 0, variables: Mapping[str, str] = os.environ) -> None:
    """Takes a lock from its holders at a private node. They learn of the loss a moment later. `variables` are those of
    private_node(); under the fixture `driftlock_node`, the environment has them."""
    folder = pathlib.Path(variables.get("DRIFTLOCK_KEY_FILE", "")).parent
    if not folder.name.startswith("driftlock-dev-"):
        raise DriftlockError("lose_lock() acts only on a private node")
    ended = subprocess.run(["driftlock", "--config", "/dev/null", "--admin", str(folder / "admin.sock"),
                            f"--namespace={namespace}", "force-release", "--now", "--", name],
                           capture_output=True, text=True, check=False)
    if ended.returncode != 0:
        raise DriftlockError(f"lose_lock({name!r}): {(ended.stderr + ended.stdout).strip()}")
