"""How the built-in renderer shares a unit out among its threads, and what it leaves for later."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.engines.builtin.frame import BuiltinRenderer
from mesh.engines.builtin.settings import RenderSettings
from mesh.engines.builtin.strips import Strips, cut
from mesh.model.units import Grid, Rect, Unit
from tests.support.gltf_builder import little_room


@given(st.integers(1, 200), st.integers(1, 50), st.sampled_from([1, 64, 1000, 1 << 20]))
def test_every_pixel_is_in_one_strip_of_few_samples(width: int, height: int, samples: int) -> None:
    strips = list(cut(Rect(5, 7, 5 + width, 7 + height), samples))
    pixels = Counter((x, y) for at in strips for x in range(at.x0, at.x1) for y in range(at.y0, at.y1))
    assert pixels == Counter((x, y) for x in range(5, 5 + width) for y in range(7, 7 + height))
    assert all(at.width * at.height * samples <= max(samples, 32768) for at in strips)


def test_buckets_from_the_limit_on_are_left_out() -> None:
    limit = 4
    strips = Strips(Unit(1, 1, 4), Grid(32, 8, 8), 64, lambda: limit)
    # given that the first two buckets are rendered
    for _ in range(2):
        strip = strips.take()
        assert strip is not None
        strips.put(strip)
    # when the third is taken away
    limit = 3
    # then that is all
    assert strips.take() is None
    assert [strips.done(bucket) for bucket in (1, 2, 3)] == [True, True, False]
    assert strips.progress == pytest.approx(2 / 3)


def test_a_unit_too_large_for_the_memory_is_rendered_in_parts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "room.glb").write_bytes(little_room().glb())
    settings = RenderSettings(width=12, height=7, bucket=8, samples=16, max_depth=2)
    renderer = BuiltinRenderer(tmp_path, "room.glb", settings, (2,), 2)
    shares: list[float] = []
    whole = renderer.render(Unit(2, 0, 2), shares.append, lambda: 99)
    assert shares[-1] == 1.0
    # given memory for a bucket and no more
    monkeypatch.setattr("mesh.engines.builtin.frame._MAX_PIXEL_BYTES", 1)
    # when two are asked for
    first = renderer.render(Unit(2, 0, 2), shares.append, lambda: 99)
    rest = renderer.render(Unit(2, first.unit.stop, 2), lambda _: None, lambda: 99)
    renderer.close()
    # then each comes by itself, half of what was asked for, and of the same pixels
    assert (first.unit, rest.unit) == (Unit(2, 0, 1), Unit(2, 1, 2))
    assert shares[-1] == 0.5
    for bucket, part in zip(whole.buckets, (first, rest), strict=True):
        np.testing.assert_array_equal(part.buckets[0], bucket)
