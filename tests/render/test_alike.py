"""Which tolerance an engine declares, and what it lets pass: measured from renderings that are honest."""

from __future__ import annotations

import random
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from mesh.engines.contract import Wish
from mesh.engines.rounding import TOLERANCE, Options, Rounding
from mesh.model.tolerance import EXACT, Tolerance
from mesh.model.units import Unit
from mesh.render.alike import Values, alike, measured
from mesh.render.pixels import same_piece
from tools.tolerances import rendered as payload_of
from tools.tolerances import values_of

OPTIONS = Options(samples=16)
PLAN = Rounding().plan(Wish(Path("none"), OPTIONS))
LARGE = replace(PLAN, picture=replace(PLAN.picture, width=100, bucket=64))
UNIT = Unit(1, 0, 2)


@pytest.fixture(autouse=True)
def _seeded_rounding(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each session still rounds differently, but does so in the same way in every run."""
    real = np.random.default_rng
    monkeypatch.setattr(
        np.random, "default_rng", lambda seed=None: real(random.getrandbits(64) if seed is None else seed)
    )


def rendered(options: Options = OPTIONS) -> bytes:
    return payload_of(Rounding(), Path(), replace(LARGE, options=options), UNIT, 1)


@pytest.mark.parametrize(
    ("options", "honest"),
    [
        pytest.param(OPTIONS, True, id="another run"),
        pytest.param(replace(OPTIONS, samples=15), False, id="one sample too few"),
        pytest.param(replace(OPTIONS, seed=1), False, id="other noise"),
    ],
)
def test_what_an_inexact_engine_renders_again_is_within_what_it_declares(
    options: Options, honest: bool
) -> None:
    said, again = rendered(), rendered(options)
    assert not same_piece(said, UNIT, again, UNIT), "the very same bits"
    assert same_piece(said, UNIT, again, UNIT, TOLERANCE) is honest


def test_what_is_measured_lets_honest_renderings_pass_and_no_false_one() -> None:
    tolerance = measured([values_of(rendered()) for _ in range(4)])
    declared = TOLERANCE
    assert 0 < tolerance.apart <= declared.apart
    assert tolerance.pixels > 0
    honest, later, false = (
        values_of(rendered(options)) for options in (OPTIONS, OPTIONS, replace(OPTIONS, seed=1))
    )
    for said, again, lie in zip(honest, later, false, strict=True):
        assert alike(said, again, tolerance)
        assert not alike(said, lie, tolerance)


def test_renderings_that_never_differ_need_no_tolerance() -> None:
    one = [np.ones((64, 3))]
    assert measured([one, one, one]) == EXACT


def test_an_engine_whose_honest_pixels_are_anything_cannot_be_audited() -> None:
    rng = np.random.default_rng(1)
    renderings: list[list[Values]] = [[rng.random((64, 3))] for _ in range(2)]
    with pytest.raises(ValueError, match="a false one would not be known"):
        measured(renderings)


def test_a_small_bucket_may_have_one_outlier_more_than_its_part() -> None:
    # Given four pixels, of which the expected part is none
    tolerance = Tolerance(apart=1e-6, pixels=0.01, mean=1e-6)
    said = np.full((4, 3), 0.5)
    for outliers, honest in ((1, True), (2, False), (4, False)):
        again = said.copy()
        again[:outliers] = 2.0
        assert alike(said, again, tolerance) is honest
