"""The exactness contract: one picture, however it is cut and whoever renders it; `tests/system/test_processors.py` has other processors."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from mesh.engines.builtin.frame import BuiltinRenderer
from mesh.engines.builtin.settings import RenderSettings
from mesh.model.units import Grid, Rect, Unit
from mesh.render.layers import Layer
from mesh.render.output import assemble, write_frame
from tests.support.render_scenes import build, render, sky, still_life
from tests.support.shared_scenes import shared_scene

SETTINGS = RenderSettings(width=24, height=20, samples=20, max_depth=6, seed=5, layers=tuple(Layer))


@pytest.mark.parametrize("size", [1, 7, 16])
def test_buckets_of_any_size_make_the_same_picture(size: int) -> None:
    world = build(still_life(), SETTINGS, sky())
    whole = render(world, Rect(0, 0, 24, 20), SETTINGS.layers)
    grid = Grid(24, 20, size)

    patched = np.zeros_like(whole)
    for index in reversed(range(grid.count)):
        rect = grid.rect(index)
        patched[rect.y0 : rect.y1, rect.x0 : rect.x1] = render(world, rect, SETTINGS.layers)

    assert patched.tobytes() == whole.tobytes()


@pytest.fixture
def duck() -> Path:
    return shared_scene("Duck.glb").parent


@pytest.mark.parametrize("threads", [1, 3])
@pytest.mark.parametrize(("bucket", "shutter"), [(16, 0.0), (64, 0.0), (16, 0.5)])
def test_threads_units_and_buckets_do_not_show(
    duck: Path, threads: int, bucket: int, shutter: float, tmp_path: Path
) -> None:
    reference = _duck_frame(duck, tmp_path, 2, 32, [1.0], shutter)
    assert _duck_frame(duck, tmp_path, threads, bucket, [0.3, 0.4, 1.0], shutter) == reference


def _duck_frame(
    place: Path, out: Path, threads: int, bucket: int, cuts: list[float], shutter: float
) -> bytes:
    """The EXR's bytes, every layer and attribute of it."""
    settings = RenderSettings(
        width=48, height=40, bucket=bucket, samples=8, layers=tuple(Layer), shutter=shutter, turn=9
    )
    renderer = BuiltinRenderer(place, "Duck.glb", settings, (1,), threads)
    grid = Grid(48, 40, bucket)
    payloads = []
    start = 0
    for stop in (max(1, round(share * grid.count)) for share in cuts):
        if stop > start:
            payloads.append(renderer.render(Unit(1, start, stop), lambda _share: None, lambda: grid.count))
            start = stop
    renderer.close()
    write_frame(assemble(payloads), out / "whole.exr")
    return (out / "whole.exr").read_bytes()


def test_buckets_beyond_the_limit_are_left_to_others(duck: Path) -> None:
    settings = RenderSettings(width=48, height=40, bucket=16, samples=4)
    renderer = BuiltinRenderer(duck, "Duck.glb", settings, (1,), 2)

    some = renderer.render(Unit(1, 0, 9), lambda _share: None, lambda: 4)
    nothing = renderer.render(Unit(1, 0, 9), lambda _share: None, lambda: 0)
    renderer.close()

    assert (some.unit, len(some.buckets)) == (Unit(1, 0, 4), 4)
    assert (nothing.unit.size, nothing.buckets) == (0, ())
