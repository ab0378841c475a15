"""Whatever a renderer would find wrong with a scene is known at submit, before anything is sent."""

from __future__ import annotations

import signal
import sys
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from mesh.engines.builtin import examine
from mesh.engines.builtin.checker_client import CheckerDied, SceneRefused, look_through
from mesh.engines.builtin.examine import UnreadableImages
from mesh.engines.builtin.settings import Options
from mesh.engines.options import pack
from mesh.engines.protocol import CheckScene
from mesh.engines.support.one_shot import ask
from mesh.errors import MeshError
from mesh.jobs.files.outside import FilesOutside
from mesh.jobs.submission import JobWish, prepare
from mesh.scenes import open_scene
from mesh.scenes.errors import MissingFiles
from tests.support.checking import look_through_here
from tests.support.gltf_builder import Gltf, triangle
from tools.harness.jobs import job_wish


@pytest.fixture(autouse=True)
def in_this_process(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(examine, "look_through", look_through_here)


def wish(gltf: Gltf, folder: Path, environment: str = "", **more: object) -> JobWish:
    (folder / "scene.glb").write_bytes(gltf.glb())
    job = job_wish(folder / "scene.glb", (1, 2, 3), (96, 54), environment=environment)
    return replace(job, wish=replace(job.wish, **more))  # type: ignore[arg-type]


def textured(*uris: str) -> Gltf:
    """A triangle with as many materials as images, of which it shows the first."""
    gltf = triangle(material=0)
    for uri in uris:
        texture = gltf.add("textures", {"source": gltf.add("images", {"uri": uri})})
        gltf.add("materials", {"pbrMetallicRoughness": {"metallicRoughnessTexture": {"index": texture}}})
    return gltf


def infinite() -> Gltf:
    """A vertex that is nowhere."""
    gltf = Gltf()
    gltf.node(mesh=gltf.mesh({"POSITION": gltf.accessor([[0, 0, 0], [np.inf, 0, 0], [0, 1, 0]])}))
    return gltf


def test_what_a_renderer_refuses_is_refused_with_its_words(tmp_path: Path) -> None:
    asked = wish(infinite(), tmp_path)
    with pytest.raises(MeshError) as rendering:
        open_scene(asked.wish.scene)
    with pytest.raises(SceneRefused) as submitting:
        prepare(asked)
    assert str(submitting.value) == str(rendering.value)
    assert "POSITION has coordinates that are infinite" in str(submitting.value)


def test_images_that_cannot_be_read_are_all_told_by_name_with_the_choice(tmp_path: Path) -> None:
    (tmp_path / "damaged.png").write_bytes(b"\x89PNG\r\n\x1a\n and no more")
    gltf = textured("damaged.png")
    pbr = gltf.json["materials"][0]["pbrMetallicRoughness"]
    for key, uri in (("baseColorTexture", "lost.png"), ("normalTexture", "C:/wood.png")):
        texture = gltf.add("textures", {"source": gltf.add("images", {"uri": uri})})
        (gltf.json["materials"][0] if key == "normalTexture" else pbr)[key] = {"index": texture}
    with pytest.raises(UnreadableImages) as caught:
        prepare(wish(gltf, tmp_path))
    assert str(caught.value).startswith(
        "scene.glb uses 3 images that cannot be read: damaged.png is damaged or is not a PNG, JPEG or WebP image,"
        " lost.png is missing, C:/wood.png refers to 'C:/wood.png', which is not a path relative to the scene."
    )
    assert str(caught.value).endswith("or use --allow-missing to render without them.")


def test_with_allow_missing_every_renderer_goes_on_without_them(tmp_path: Path) -> None:
    asked = wish(textured("lost.png"), tmp_path, allow_missing=True)
    prepared = prepare(asked)
    assert prepared.plan.options.without == ("images[0]",)
    assert prepared.warnings == ("it is rendered without an image: lost.png is missing",)
    scene = open_scene(asked.wish.scene, without=prepared.plan.options.without)
    assert (scene.images, scene.materials[0].metallic_roughness_texture) == ((), None)
    # and without it none does
    with pytest.raises(MeshError, match=r"lost\.png"):
        open_scene(asked.wish.scene)


def test_an_image_that_nothing_shows_keeps_nobody_from_rendering(tmp_path: Path) -> None:
    Image.new("RGB", (1, 1)).save(tmp_path / "there.png")
    prepared = prepare(wish(textured("there.png", "lost.png"), tmp_path))
    assert prepared.plan.options.without == ()
    assert prepared.warnings == ("some unused images cannot be read: lost.png is missing",)


def test_an_image_that_ends_early_is_found_out(tmp_path: Path) -> None:
    Image.effect_noise((64, 64), 50).save(tmp_path / "whole.png")
    (tmp_path / "half.png").write_bytes((tmp_path / "whole.png").read_bytes()[:900])
    with pytest.raises(UnreadableImages, match=r"half\.png is a damaged image"):
        prepare(wish(textured("half.png"), tmp_path))
    with pytest.raises(SceneRefused, match=r"half\.png cannot be used as an environment"):
        prepare(wish(triangle(), tmp_path, environment=str(tmp_path / "half.png")))


def test_links_out_of_the_folder_are_followed_where_somebody_says_so(tmp_path: Path) -> None:
    (tmp_path / "scene").mkdir()
    Image.new("RGB", (1, 1)).save(tmp_path / "private.png")
    (tmp_path / "scene" / "wood.png").symlink_to(tmp_path / "private.png")
    asked = wish(textured("wood.png"), tmp_path / "scene")
    with pytest.raises(FilesOutside) as caught:
        prepare(asked)
    assert f"wood.png (a link to {tmp_path / 'private.png'}). To upload them, add --allow-outside" in str(
        caught.value
    )
    assert [file.tree_path for file in prepare(replace(asked, allow_outside=True)).files] == [
        "scene.glb",
        "wood.png",
    ]


def test_a_scene_too_large_for_this_machine_is_left_to_others(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(examine, "look_through", lambda _request: None)
    asked = wish(textured(), tmp_path)
    assert prepare(asked).plan.options == asked.wish.options
    with pytest.raises(MissingFiles, match=r"lost\.png"):
        prepare(wish(textured("lost.png"), tmp_path, allow_missing=True))


def test_ctrl_c_is_for_who_asked_and_ends_the_process_that_looks() -> None:
    """Else a terminal shows the child's traceback below the command's words."""
    interrupts = "os.kill(os.getppid(), signal.SIGINT); time.sleep(600)"
    alone = f"import os, signal, time\nif os.getpgrp() == os.getpid(): {interrupts}"
    # Tests that a shell runs in the background have this signal ignored.
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            ask((sys.executable, "-c", alone), CheckScene("", (), b"", (1,)))
    finally:
        signal.signal(signal.SIGINT, before)


def test_a_process_of_its_own_looks(tmp_path: Path) -> None:
    asked = wish(infinite(), tmp_path)
    request = CheckScene("scene.glb", (("scene.glb", str(asked.wish.scene)),), pack(Options()), (1,))
    with pytest.raises(SceneRefused, match="coordinates that are infinite"):
        look_through(request)
    asked.wish.scene.write_bytes(triangle().glb())
    assert look_through(request) is not None
    # and where a file ends it, that is told
    with pytest.raises(CheckerDied, match=r"reads gone\.glb exited unexpectedly"):
        look_through(replace(request, entry="gone.glb"))
