"""The planted bugs of tools/mutants: all still fit the code, and a few are tried.

`python -m tools.mutants.run` tries them all.
"""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.support.soak import few
from tools.mutants.run import MUTANTS, ROOT, Fate, run

CLASSICS = (
    # Dask's two classics: a steal answered after its time, and a worker that comes back under its name.
    "stale-steal-reply",
    "reborn-worker-unnoticed",
    # And those of SWIM: the same of members, and a suspicion that they have answered already.
    "stale-reply-of-another-life",
    "reborn-node-ignored",
    "ignored-incarnation",
)


def test_no_two_are_of_one_name() -> None:
    assert len({mutant.name for mutant in MUTANTS}) == len(MUTANTS)


def test_every_mutant_still_fits_the_code(tmp_path: Path) -> None:
    for mutant in MUTANTS:
        copy = tmp_path / mutant.file
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / mutant.file, copy)
        mutant.apply(tmp_path)
        assert copy.read_text() != (ROOT / mutant.file).read_text(), mutant.name
        compile(copy.read_text(), mutant.name, "exec")


@pytest.mark.parametrize("name", few(CLASSICS))
def test_the_classics_are_caught(name: str) -> None:
    (mutant,) = (mutant for mutant in MUTANTS if mutant.name == name)
    assert run(mutant) is Fate.CAUGHT


def test_every_mutant_names_tests_that_exist() -> None:
    named = {
        word.partition("::")[0]
        for mutant in MUTANTS
        for word in mutant.tests.split()
        if word.startswith("tests/")
    }
    assert named
    assert [path for path in sorted(named) if not (ROOT / path).exists()] == []
