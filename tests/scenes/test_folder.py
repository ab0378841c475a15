"""A job may name only files that came with its scene, whatever its submitter writes there."""

from __future__ import annotations

import io
import json
from collections.abc import Callable
from pathlib import Path

import pytest

from mesh.config.paths import Paths
from mesh.engines.builtin.frame import BuiltinRenderer
from mesh.engines.builtin.settings import RenderSettings
from mesh.engines.protocol import Open, OpenRefused, Unframer
from mesh.engines.sandbox.launch import CACHE
from mesh.engines.worker.child import RendererChild
from mesh.scenes import open_scene
from mesh.scenes.errors import MissingFiles
from mesh.scenes.folder import NotOfScene, scene_file
from tests.support.gltf_builder import triangle
from tools.harness.jobs import traced_job

PRIVATE = "private"


@pytest.fixture
def scene(tmp_path: Path) -> Path:
    """An unpacked scene, and somebody's private files beside it."""
    folder = tmp_path / "scene"
    (folder / "maps").mkdir(parents=True)
    (folder / "triangle.glb").write_bytes(triangle().glb())
    (folder / "maps" / "wood.png").write_bytes(b"wood")
    (tmp_path / f"{PRIVATE}.glb").write_bytes(triangle().glb())
    (tmp_path / f"{PRIVATE}.hdr").write_bytes(b"#?RADIANCE\nFORMAT=32-bit_rle_rgbe\n\n-Y 1 +X 2\n" + bytes(8))
    (folder / "out").symlink_to(tmp_path, target_is_directory=True)
    (folder / "link.glb").symlink_to(folder / "triangle.glb")
    (folder / "round").symlink_to(folder / "round")
    return folder


@pytest.mark.parametrize("name", ["triangle.glb", "maps/wood.png"])
def test_files_of_the_scene_are_found(scene: Path, name: str) -> None:
    assert scene_file(scene, name).samefile(scene / name)


@pytest.mark.parametrize(
    "name",
    [
        "../private.hdr",
        "maps/../../private.hdr",
        "maps/../triangle.glb",
        "out/private.hdr",
        "link.glb",
        "round",
        "maps",
        "",
        ".",
        "gone.png",
        "a\0b",
        "x" * 5000,
    ],
)
def test_nothing_else_is(scene: Path, name: str) -> None:
    with pytest.raises(NotOfScene, match="was not submitted with the scene"):
        scene_file(scene, name)


def test_no_whole_path_is_even_to_a_file_inside(scene: Path) -> None:
    for path in (scene.parent / "private.hdr", Path("/etc/passwd")):
        with pytest.raises(NotOfScene):
            scene_file(scene, str(path))


def test_a_scene_opens_no_buffer_through_a_link(scene: Path) -> None:
    (scene.parent / "private.bin").write_bytes(bytes(36))
    (scene / "triangle.bin").symlink_to(scene.parent / "private.bin")
    gltf = triangle()
    gltf.json["buffers"] = [{"uri": "triangle.bin", "byteLength": 36}]
    (scene / "triangle.gltf").write_text(json.dumps(gltf.json))
    with pytest.raises(MissingFiles, match=r"triangle\.bin"):
        open_scene(scene / "triangle.gltf")


def up(file: Path) -> str:
    return f"../{file.name}"


@pytest.mark.parametrize("named", [up, str, lambda file: f"out/{file.name}"], ids=["up", "whole", "link"])
@pytest.mark.parametrize("what", ["entry", "environment"])
def test_a_renderer_opens_no_private_file_for_anybody(
    scene: Path, what: str, named: Callable[[Path], str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(scene.parent)  # where a renderer works
    monkeypatch.setenv(CACHE, str(Paths.locate({}).kernels))
    private = named(scene.parent / f"{PRIVATE}.{'glb' if what == 'entry' else 'hdr'}")
    entry = private if what == "entry" else "triangle.glb"
    settings = RenderSettings(environment="" if what == "entry" else private)
    job = Open(traced_job(entry, settings), str(scene), "", (), 1)
    child = RendererChild(job, io.BytesIO(), answers := io.BytesIO())

    child.open()
    child.flush()

    *_, said = Unframer().feed(answers.getvalue())
    assert isinstance(said, OpenRefused)
    assert said.reason.startswith(f"{private!r} was not submitted with the scene")
    assert not said.needs, "it is refused everywhere"


def test_nor_does_the_path_tracer_whoever_opens_it(scene: Path) -> None:
    with pytest.raises(NotOfScene):
        BuiltinRenderer(scene, f"../{PRIVATE}.glb", RenderSettings(), (1,), 1)
