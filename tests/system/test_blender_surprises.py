"""What would come out of a real Blender otherwise than people expect is mended, or told at submit."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Plan, Wish
from tests.system.test_blender import opened, pixels, render

SCRIPT = Path(__file__).with_name("blender_surprises.py")


@pytest.fixture(scope="module")
def scenes(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("surprises")
    subprocess.run([blender, "-I", SCRIPT, folder], check=True)
    return folder


def planned(
    blender: Path, scene: Path, size: tuple[int, int] | None = None, **asked: object
) -> Plan[Options]:
    options = Options(**asked)  # type: ignore[arg-type]
    return Blender().plan(Wish(scene, options, size=size, settings={"programs": [str(blender)]}))


@pytest.mark.needs("blender")
def test_style_modules_of_freestyle_are_scripts_like_any_other(tmp_path: Path) -> None:
    """Debian's Blender runs them whatever it is told of scripts."""
    debians, scene = Path(shutil.which("blender") or ""), tmp_path / "styled.blend"
    subprocess.run([debians, "-b", "--python", SCRIPT, "--", tmp_path], check=True, capture_output=True)

    for allowed in (False, True):
        session = opened(debians, scene, tmp_path / "work", Options(allow_scripts=allowed), (64, 48))
        render(session, 1)
        session.close()
        assert (tmp_path / "ran").exists() is allowed

    (problem,) = planned(debians, scene).problems
    assert "the Freestyle module style.py. Allow it" in str(problem)


def test_strips_are_scaled_with_the_picture(blender: Path, scenes: Path, tmp_path: Path) -> None:
    session = opened(blender, scenes / "edit.blend", tmp_path / "work", size=(64, 48))
    (half,), (whole,) = pixels(render(session, 1)["*.png"]), pixels(scenes / "grid.png")
    session.close()

    assert abs(half - whole.reshape(48, 2, 64, 2, 4).mean(axis=(1, 3))).mean() < 15, "cropped, it is 36"


def test_a_size_to_which_strips_cannot_be_scaled_is_refused_with_sizes_that_do(
    blender: Path, scenes: Path
) -> None:
    (problem,) = planned(blender, scenes / "edit.blend", (50, 37)).problems

    assert "--resolution 49x37 or 51x38" in str(problem)
    assert not planned(blender, scenes / "edit.blend", (49, 37)).problems
    assert not planned(blender, scenes / "layers.blend", (50, 37)).problems


def test_it_is_told_where_the_compositor_reads_a_view_layer_that_is_left_out(
    blender: Path, scenes: Path
) -> None:
    scene = scenes / "layers.blend"

    (problem,) = planned(blender, scene, view_layers=("Second",)).problems
    with_layers = planned(blender, scene, view_layers=("Second",), passes=("depth",))
    fitting = planned(blender, scene, view_layers=("ViewLayer",))

    assert "Add --view-layer ViewLayer" in str(problem)
    assert not with_layers.problems, "the layer that is asked for is in these files"
    assert "compositor reads the view layer ViewLayer" in with_layers.notes[0]
    assert not (fitting.problems or fitting.notes)


def test_it_is_told_that_a_stamp_shows_the_path_on_the_node(blender: Path, scenes: Path) -> None:
    (note,) = planned(blender, scenes / "stamped.blend").notes

    assert "stamp" in note
