"""The fixture `driftlock_node`, which pytest finds once this package is installed."""

from collections.abc import Iterator

import pytest

from .testing import private_node


@pytest.fixture
def driftlock_node(monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    """A private node for one test. Clients without arguments, and child processes, use it. Gives its address."""
    with private_node() as variables:
        monkeypatch.delenv("DRIFTLOCK_CLIENT_ID", raising=False)
        for name, value in variables.items():
            monkeypatch.setenv(name, value)
        yield variables["DRIFTLOCK_SERVER"]
