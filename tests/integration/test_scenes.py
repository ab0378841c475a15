"""Scenes as people have them, on a real node: each gives a picture that one can look at, or a sentence whose advice works."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from mesh.errors import ExitCode
from tests.engines.test_meter import lamp_over_floor
from tests.integration.test_commands import mesh_command
from tests.support.gltf_builder import Gltf, triangle
from tools.harness.processes import running_mesh


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Of a node that runs all the time."""
    with running_mesh(tmp_path_factory.mktemp("node"), ("ada",)) as nodes:
        yield nodes["ada"].home


def submit(home: Path, gltf: Gltf, folder: Path, *more: str):  # type: ignore[no-untyped-def]
    (folder / "scene.glb").write_bytes(gltf.glb())
    size = ("--resolution", "32x20", "--samples", "16", "-o", str(folder / "out"))
    return mesh_command(home, "submit", str(folder / "scene.glb"), *size, *more)


def tones(folder: Path) -> tuple[int, int]:
    """The darkest and the brightest byte of the picture's middle."""
    with Image.open(folder / "out" / "scene.0001.png") as picture:
        middle = np.asarray(picture)[8:12, 12:20]
    return int(middle.min()), int(middle.max())


def test_lamps_in_lux_give_a_picture_and_whoever_has_it_white_is_told_the_way_back(
    home: Path, tmp_path: Path
) -> None:
    done = submit(home, lamp_over_floor(2048.0), tmp_path)
    assert re.search(r"the PNGs of this job are darkened by 11\.\d stops", done.stdout), done.stdout
    shown = tones(tmp_path)
    assert 60 < shown[0] <= shown[1] < 200
    exr = (tmp_path / "out" / "scene.0001.exr").read_bytes()

    done = submit(home, lamp_over_floor(2048.0), tmp_path, "--exposure", "0", "--overwrite")
    assert tones(tmp_path) == (255, 255)
    assert (tmp_path / "out" / "scene.0001.exr").read_bytes() == exr
    command = re.search(
        r"frame 1 is white at this exposure; .* automatically with: mesh (collect .*)", done.stdout
    )
    assert command is not None, done.stdout
    assert mesh_command(home, *shlex.split(command[1])).returncode == 0
    assert tones(tmp_path) == shown


def test_a_scene_that_no_light_reaches_is_black_and_says_so(home: Path, tmp_path: Path) -> None:
    done = submit(home, lamp_over_floor(0.0), tmp_path, "--json")
    assert done.returncode == 0, done.stderr
    assert tones(tmp_path) == (0, 0)
    assert "frame 1 is black: no light reaches the surfaces that the camera sees" in done.stdout
    # what is open to the outside is lit by the sky, as the sentence says
    done = submit(home, lamp_over_floor(0.0), tmp_path, "--environment", "sky", "--overwrite")
    assert "is black" not in done.stdout
    assert tones(tmp_path)[0] > 60


def test_a_texture_that_cannot_be_read_is_a_choice(home: Path, tmp_path: Path) -> None:
    gltf = triangle(material=0)
    gltf.add("textures", {"source": gltf.add("images", {"uri": "wood.png"})})
    gltf.add("materials", {"pbrMetallicRoughness": {"baseColorTexture": {"index": 0}}})
    done = submit(home, gltf, tmp_path)
    assert done.returncode == ExitCode.REFUSED
    assert "wood.png is missing" in done.stderr
    assert "--allow-missing" in done.stderr
    assert submit(home, gltf, tmp_path, "--allow-missing").returncode == 0
    # and so is one that a link leads to
    Image.new("RGB", (1, 1), (200, 0, 0)).save(tmp_path / "elsewhere.png")
    (tmp_path / "scene").mkdir()
    (tmp_path / "scene" / "wood.png").symlink_to(tmp_path / "elsewhere.png")
    done = submit(home, gltf, tmp_path / "scene")
    assert done.returncode == ExitCode.REFUSED
    assert f"wood.png (a link to {tmp_path / 'elsewhere.png'})" in done.stderr
    assert submit(home, gltf, tmp_path / "scene", "--allow-outside").returncode == 0
