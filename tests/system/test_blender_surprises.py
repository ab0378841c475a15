"""What would come out of a real Blender otherwise than people expect is mended, or told at submit."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.program import Program
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Plan, Wish
from mesh.jobs.results.outputs import OutputPattern
from tests.integration.test_commands import mesh_command
from tests.system.conftest import blender_or_skip
from tests.system.test_blender import opened, pixels, render
from tests.system.test_blender_submit import submit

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


@pytest.fixture(scope="module")
def debians() -> Path:
    return blender_or_skip("debian")


@pytest.fixture(scope="module")
def old_scenes(debians: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("debian")
    subprocess.run([debians, "-b", "--python", SCRIPT, "--", folder], check=True, capture_output=True)
    return folder


@pytest.mark.needs("blender")
def test_style_modules_of_freestyle_are_scripts_like_any_other(
    debians: Path, old_scenes: Path, tmp_path: Path
) -> None:
    """Debian's Blender runs them whatever it is told of scripts."""
    scene = old_scenes / "styled.blend"

    for allowed in (False, True):
        session = opened(debians, scene, tmp_path / "work", Options(allow_scripts=allowed), (64, 48))
        render(session, 1)
        session.close()
        assert (old_scenes / "ran").exists() is allowed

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
    assert "node 'Render Layers' reads the view layer 'ViewLayer'" in with_layers.notes[0]
    assert not (fitting.problems or fitting.notes)


def test_it_is_told_that_a_stamp_shows_the_path_on_the_node(blender: Path, scenes: Path) -> None:
    (note,) = planned(blender, scenes / "stamped.blend").notes

    assert "stamp" in note


@pytest.mark.needs("blender")
def test_a_version_is_blamed_for_whole_frames_only_where_another_would_cut_them(
    debians: Path, old_scenes: Path, tmp_path: Path
) -> None:
    with Program(str(debians), "inspect", tmp_path) as program:
        for name, why in (("eevee", "a renderer other than Cycles"), ("stamped", "needs at least 4.2")):
            assert why in program.ask("look", file=str(old_scenes / f"{name}.blend"), wishes={})["whole"][0]


def test_the_files_of_nodes_are_foreseen_as_blender_writes_them(blender: Path, tmp_path: Path) -> None:
    subprocess.run([blender, "-I", SCRIPT, tmp_path], check=True)
    frames = OutputPattern(Path(), "####", (".png",))

    beside = planned(blender, tmp_path / "files.blend").beside

    session = opened(blender, tmp_path / "files.blend", tmp_path / "work", size=(64, 48))
    written = set(render(session, 7)) - {"*.png", "unforeseen/d_7.png"}
    session.close()
    assert {str(frames.beside(file).files(7)[0]) for file in beside} == written
    assert len(written) == 4


def test_files_of_nodes_count_like_frames_and_nothing_is_lost_where_one_is_in_the_way(
    node: Path, scenes: Path, tmp_path: Path
) -> None:
    scene, mask = scenes / "files.blend", tmp_path / "masks" / "a0001.png"
    submit(node, scene, tmp_path)

    mask.unlink()
    (tmp_path / "files.0001.png").write_bytes(b"retouched")
    submit(node, scene, tmp_path, "--skip-existing")
    assert mask.exists()
    assert (tmp_path / "files.0001.png").read_bytes() == b"retouched"

    early = mesh_command(node, "submit", str(scene), "-o", str(tmp_path / "other.####"))
    assert re.search(r"masks/a0001\.png.* would be overwritten", early.stderr)

    (tmp_path / "late").mkdir()
    (tmp_path / "unforeseen").rename(tmp_path / "late" / "unforeseen")
    late = mesh_command(node, "submit", str(scene), "-o", str(tmp_path / "late"))
    elsewhere, replacing = re.findall("`mesh (.*?)`", late.stderr.replace("FOLDER", str(tmp_path / "new")))
    for command, folder in ((elsewhere, "new"), (replacing, "late")):
        assert mesh_command(node, *command.split()).returncode == 0
        assert (tmp_path / folder / "files.0001.png").exists()
