"""A progressive Cycles still on a real node."""

from __future__ import annotations

import io
import subprocess
from pathlib import Path

import numpy as np
import OpenImageIO
from PIL import Image

from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.model.status import JobState

_SCENE = """
import bpy, os, sys
scene = bpy.context.scene
scene.render.engine, scene.cycles.use_adaptive_sampling, scene.cycles.use_denoising = "CYCLES", False, False
scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 64, 48, 1
scene.view_settings.exposure = 1.5
bpy.ops.wm.save_as_mainfile(filepath=sys.argv[1])
os._exit(0)
"""


def test_it_equals_a_plain_render_and_is_shown_in_the_scenes_view(
    blender: Path, node: Path, tmp_path: Path
) -> None:
    scene = tmp_path / "cube.blend"
    subprocess.run([blender, "-I", "-c", _SCENE, scene], check=True, stdout=subprocess.DEVNULL)
    with Client.connect(Paths.locate({"MESH_HOME": str(node)})) as client:

        def render(file_format: str, terms: dict[str, object]) -> str:
            job = client.submit_scene(scene, options={"samples": 24, "file_format": file_format}, terms=terms)
            assert (status := client.wait(job, 120)).state is JobState.DONE, status.failures
            return job

        refined, plain, png = (
            render("exr", {"progressive": {}}),
            render("exr", {}),
            render("png", {"progressive": {}}),
        )
        for job in refined, plain:
            (tmp_path / f"{job}.exr").write_bytes(b"".join(client.download_frame(job, 1)))
        shown, written = (
            Image.open(io.BytesIO(one)) for one in (client.still_image(png), client.frame_image(png, 1))
        )
    ours, theirs = (
        OpenImageIO.ImageBuf(str(tmp_path / f"{job}.exr")).get_pixels() for job in (refined, plain)
    )
    assert theirs[..., :3].std() > 0.01
    np.testing.assert_allclose(ours, theirs, rtol=1e-5, atol=1e-5)
    assert np.abs(np.asarray(shown, float) - np.asarray(written, float)).mean() < 2
