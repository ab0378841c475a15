"""Thumbnails, display images, flags, logs and downloads on real nodes.

`viewer` is alone at its site. The others share a site, so they hold both copies of every frame.
"""

from __future__ import annotations

import io
import shlex
import subprocess
import sys
import zipfile
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from mesh.api.errors import RefusedByNode
from mesh.control.client import NodeConnection
from mesh.model.previews import BucketState, FrameFlag
from mesh.model.status import JobState
from tests.support.real_nodes import job_in, wait_for
from tests.system.test_lowest_versions import run
from tools.harness.processes import LOOPBACK, start_node, wait_for_members

PAINTER = r"""
echo "painting frame $1"
[ "$1" = 99 ] && exec sleep 600
[ "$1" = 3 ] && source=/dev/zero || source=/dev/urandom
{ printf 'P6\n800 450\n255\n'; head -c 1080000 $source; } > "$2"
"""
NOISE_BYTES = 800 * 450 * 3
SCENE = """
import os, bpy
scene = bpy.context.scene
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 4, False
scene.render.resolution_x, scene.render.resolution_y, scene.render.resolution_percentage = 160, 90, 100
scene.render.fps, scene.render.dither_intensity = 30, 0
scene.view_settings.look, scene.view_settings.exposure = "AgX - Very High Contrast", 1.5
bpy.data.materials["Material"].node_tree.nodes["Principled BSDF"].inputs[0].default_value = (0.8, 0.3, 0.05, 1)
scene.render.filepath = os.path.abspath("blender.png")
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("cube.blend"))
bpy.ops.render.render(write_still=True)
os._exit(0)
"""


class Farm:
    def __init__(self, folder, stack):
        self.folder, self.stack, self.nodes = folder, stack, {}

    def start(self, name, settings, *flags, python=Path(sys.executable)):
        (self.folder / name).mkdir()
        (self.folder / name / "mesh.toml").write_text(settings)
        code = self.viewer.invite(1, 1.0) if self.nodes else None
        node = self.nodes[name] = start_node(
            name, self.folder / name, *LOOPBACK, *flags, code=code, python=python
        )
        self.stack.callback(node.end)
        return node

    def mesh(self, *arguments):
        return run(sys.executable, self.nodes["desk"], *arguments)

    def submit(self, name, scene, *flags):
        self.mesh("submit", self.folder / scene, "--name", name, "--detach", *flags)
        status = wait_for(self.viewer, lambda mesh: any(job.name == name for job in mesh.jobs))
        return next(job.job for job in status.jobs if job.name == name)

    def paint(self, name, frames, node):
        return self.submit(
            name, "paint.sh", "--engine=command", "--template=paint", "--frames", frames, "--on", node
        )

    def wait(self, job, wanted=lambda status: status.state is JobState.DONE):
        return job_in(wait_for(self.viewer, lambda mesh: wanted(job_in(mesh, job))), job)

    def collect(self, job, *flags):
        self.mesh("collect", job, "-o", self.folder / job, *flags)
        return {file.name: file.read_bytes() for file in (self.folder / job).iterdir()}

    def get(self, path):
        connection = NodeConnection(self.nodes["viewer"].paths.control)
        self.stack.callback(connection.close)
        connection.request("GET", path)
        return connection.getresponse()


@pytest.fixture(scope="module")
def farm(blender, old, tmp_path_factory):
    folder = tmp_path_factory.mktemp("previews")
    (folder / "paint.sh").write_text(PAINTER)
    template = (
        'threads = 1\n[engines.command.paint]\nrun = ["sh", "{scene}", "{frame}", "{output}"]\n'
        'output = ".ppm"\n'
    )
    both = f'{template}[engines.blender]\nprograms = ["{blender}"]\n'
    with ExitStack() as stack:
        farm = Farm(folder, stack)
        farm.viewer = stack.enter_context(
            farm.start("viewer", "", "--found", "--no-render", "--site=paris").connect()
        )
        farm.start("desk", both, "--no-render", "--site=berlin")
        farm.start("render", both, "--site=berlin")
        farm.start("old", template, "--site=berlin", python=old)
        for node in farm.nodes.values():
            wait_for_members(node, len(farm.nodes))
        wait_for(farm.viewer, lambda mesh: not any(node.exploring for node in mesh.nodes))
        yield farm


@pytest.fixture(scope="module")
def painted(farm):
    job = farm.paint("Größe 1", "1-5", "render")
    farm.wait(job)
    return job


def pixels(data):
    return np.asarray(Image.open(io.BytesIO(data)).convert("RGB"), int)


def unzipped(chunks):
    with zipfile.ZipFile(io.BytesIO(b"".join(chunks))) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def test_browsing_leaves_the_frames_at_their_site_until_one_is_opened(farm, painted):
    viewer, before = farm.viewer, farm.viewer.status().cache_bytes

    thumbnails = [pixels(viewer.frame_thumbnail(painted, frame)) for frame in range(1, 6)]
    preview = pixels(viewer.frame_image(painted, 1))
    detail = viewer.frame_detail(painted, 1)

    assert [round(one.mean() / 127.5) for one in thumbnails] == [1, 1, 0, 1, 1]
    assert (thumbnails[0].shape, preview.shape) == ((180, 320, 3), (450, 800, 3))
    assert (detail.width, detail.height, detail.layers) == (800, 450, ("Combined",))
    browsed = viewer.status().cache_bytes
    assert browsed - before < 0.8 * NOISE_BYTES, "only the preview, which is a JPEG of noise"

    full = pixels(viewer.frame_image(painted, 2, full=True))

    assert viewer.status().cache_bytes - browsed > NOISE_BYTES
    assert (full == pixels(b"".join(viewer.download_frame(painted, 2)))).all()


def test_a_black_frame_is_flagged_without_a_viewer_and_show_proposes_to_render_it_again(farm):
    job = farm.paint("flagged", "3-4", "render")
    status = farm.wait(job, lambda status: status.frames_flagged and status.state is JobState.DONE)
    black, noise = farm.viewer.frame_tiles(job)
    assert (black.flags, noise.flags, black.nodes) == ((FrameFlag.BLACK,), (), ("render",))
    assert status.latest.version in (black.version, noise.version)

    with farm.nodes["desk"].connect() as desk:
        wait_for(desk, lambda mesh: job_in(mesh, job).frames_flagged)
    proposed = (
        farm.mesh("show", job)
        .partition("flagged as black")[2]
        .partition(" with: mesh ")[2]
        .partition("\n")[0]
    )
    farm.mesh(*shlex.split(proposed))

    farm.wait(job, lambda status: status.latest.frame == 3 and status.latest.version != black.version)
    farm.wait(job, lambda status: status.frames_flagged)
    assert [tile.version == noise.version for tile in farm.viewer.frame_tiles(job)] == [False, True]


def test_only_the_current_version_of_an_image_may_be_cached(farm, painted):
    path, version = (
        f"/v1/jobs/{painted}/frames/1/thumbnail?version=",
        farm.viewer.frame_tiles(painted)[0].version,
    )
    current, outdated = farm.get(path + version), farm.get(path + "earlier")
    assert current.getheader("Content-Type") == "image/jpeg"
    assert "immutable" in current.getheader("Cache-Control")
    assert outdated.getheader("Cache-Control") == "no-store"


def test_downloads_have_the_names_and_bytes_that_collect_writes(farm, painted):
    collected = farm.collect(painted)
    assert unzipped(farm.viewer.download_frames(painted)) == collected
    assert list(unzipped(farm.viewer.download_frames(painted, "4"))) == ["Größe_1.0004.ppm"]
    single = farm.get(f"/v1/jobs/{painted}/frames/4/download")
    assert single.getheader("Content-Disposition").endswith("UTF-8''Gr%C3%B6%C3%9Fe_1.0004.ppm")
    assert single.read() == collected["Größe_1.0004.ppm"]


def test_frames_of_an_old_node_get_thumbnails_from_a_neighbour_on_demand(farm):
    job = farm.paint("older", "3-4", "old")
    assert farm.wait(job).frames_flagged == 0
    before = farm.viewer.status().cache_bytes

    black, noise = (pixels(farm.viewer.frame_thumbnail(job, frame)) for frame in (3, 4))

    assert (black.max(), round(noise.mean() / 127.5)) == (0, 1)
    assert farm.viewer.status().cache_bytes - before < NOISE_BYTES / 4
    assert farm.viewer.job(job).flagged == "3"
    with farm.nodes["old"].connect() as older:
        wait_for(older, lambda mesh: job_in(mesh, job).state is JobState.DONE)


def test_an_old_node_has_only_the_stored_end_of_a_log(farm):
    (farm.folder / "fail.sh").write_text("echo no licence; exit 1")
    job = farm.submit("fails", "fail.sh", "--engine=command", "--template=paint", "--frames=1", "--on=old")
    farm.wait(job, lambda status: status.state is JobState.FAILED)
    log = farm.viewer.whole_log(job, 1)
    assert ("old runs an older release" in log.note, "no licence" in log.text) == (True, True)


def test_a_running_frame_has_a_live_log_and_no_image(farm, painted):
    job = farm.paint("slow", "99", "render")
    viewer = farm.viewer
    wait_for(
        viewer, lambda _: any("painting frame 99" in one.text for one in viewer.frame_log(job, 99).attempts)
    )

    assert [(one.frame, one.nodes) for one in viewer.frame_sheet(job).rendering] == [(99, ("render",))]
    version = viewer.frame_sheet(job).rendering_version
    again = viewer.frame_sheet(job, rendering_version=version)
    assert bool(again.rendering) == (again.rendering_version != version), "only a changed list is sent again"
    assert viewer.frame_sheet(job, rendering_version="outdated").rendering
    assert [(one.node, one.state) for one in viewer.frame_detail(job, 99).buckets] == [
        ("render", BucketState.RENDERING)
    ]
    with pytest.raises(RefusedByNode, match="has not been rendered yet"):
        viewer.frame_thumbnail(job, 99)
    with pytest.raises(RefusedByNode, match="nothing to download"):
        list(viewer.download_frames(job))
    with pytest.raises(RefusedByNode, match="no layer 'depth'"):
        viewer.frame_image(painted, 1, layer="depth")
    farm.mesh("cancel", job)


def test_pixels_are_shown_and_downloaded_with_the_submitters_look(farm):
    look = ("--view=filmic", "--exposure=-1")
    job = farm.submit("noise", "paint.sh", "--engine=rounding", "--samples=1", "--resolution=200x120", *look)
    farm.wait(job)

    thumbnail, full = farm.viewer.frame_thumbnail(job, 1), farm.viewer.frame_image(job, 1, full=True)

    collected = farm.collect(job, *look)
    assert (pixels(full) == pixels(collected["noise.0001.png"])).all()
    assert pixels(thumbnail).mean() == pytest.approx(pixels(full).mean(), abs=1)
    assert unzipped(farm.viewer.download_frame(job, 1)) == collected
    assert b"".join(farm.viewer.download_frame(job, 1, ["exr"])) == collected["noise.0001.exr"]
    assert {one.state for one in farm.viewer.frame_detail(job, 1).buckets} == {BucketState.DONE}


def test_a_multilayer_exr_looks_like_blenders_own_png(farm, blender):
    subprocess.run([blender, "-c", SCENE], cwd=farm.folder, check=True, capture_output=True)
    job = farm.submit("cube", "cube.blend", "--frames=1", "--pass=depth", "--pass=normal")
    farm.wait(job)
    viewer, expected = farm.viewer, pixels((farm.folder / "blender.png").read_bytes())

    assert np.abs(pixels(viewer.frame_thumbnail(job, 1)) - expected).mean() < 2
    assert np.abs(pixels(viewer.frame_image(job, 1, full=True)) - expected).max() <= 4
    assert {"Combined", "ViewLayer.Depth", "ViewLayer.Normal"} <= set(viewer.frame_detail(job, 1).layers)
    depth = pixels(viewer.frame_image(job, 1, full=True, layer="ViewLayer.Depth"))
    assert (depth[0, 0, 0], depth.max()) == (0, 255)
    sheet = viewer.frame_sheet(job)
    assert sheet.rate == 30
    loading, preparing, rendering, _ = sheet.tiles[0].phases
    assert min(loading, preparing, rendering) > 0
    assert "Saved" in viewer.frame_log(job, 1).attempts[0].text
    whole = viewer.whole_log(job, 1)
    assert (whole.note, whole.text.splitlines()) == (
        "",
        viewer.frame_log(job, 1).attempts[0].text.splitlines(),
    )
