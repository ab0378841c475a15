"""A simulated Windows computer for each file, because several of them use the default data folder."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tools.wine.install import NoWine, check_programs
from tools.wine.machine import WindowsMachine, windows_machine


@pytest.fixture(scope="module")
def windows(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WindowsMachine]:
    try:
        check_programs()
    except NoWine as error:
        pytest.skip(str(error))
    with windows_machine(tmp_path_factory.mktemp("windows") / "pc") as machine:
        yield machine
