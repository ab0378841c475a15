"""Scenes that are easy to render wrongly give the frames of Blender alone when they are submitted to a real node.

Each case runs on one Blender. In `make soak` it runs on every version that can build its scene.
"""

from __future__ import annotations

import json
import shutil
import subprocess
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import numpy as np
import pytest

from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.engines.payloads.complete import is_broken_image, is_complete
from mesh.model.features import Feature
from tests.integration.test_commands import mesh_command
from tests.support.soak import few
from tests.system.conftest import blender_or_skip
from tests.system.test_blender import pixels, same
from tools.harness.processes import running_mesh
from tools.harness.system_blender import NEWEST, USUAL, NoPythonForBlender, set_up

SCRIPT = Path(__file__).with_name("blender_cases.py")
DEBIAN = "3.4"
VERSIONS = {
    "plain": (USUAL, DEBIAN, NEWEST),
    "sculpt_mode": (USUAL, DEBIAN, NEWEST),
    "negative": (USUAL, DEBIAN, NEWEST),
    "keyed_samples": (NEWEST, DEBIAN, USUAL),
    "old_movie_format": (USUAL, DEBIAN, NEWEST),
    "movie_over9999": (DEBIAN, USUAL, NEWEST),
    "formats": (NEWEST, DEBIAN, USUAL),
    "removed_nodes": (USUAL, NEWEST),
    "effect_stack": (NEWEST,),
    "output_off": (NEWEST,),
    "texture_cache": (NEWEST,),
    "late_start": (DEBIAN, USUAL, NEWEST),
    "blurred": (USUAL, DEBIAN, NEWEST),
    "late_particles": (USUAL, DEBIAN, NEWEST),
    "blurred_particles": (DEBIAN, USUAL, NEWEST),
}
RIGHT_IN_0_1 = ("plain", "sculpt_mode", "negative", "movie_over9999", "removed_nodes")
"""A renderer of release 0.1.0 needs no correction for these. It must take no part in the others."""


def cases(*names):
    chosen = [(name, version) for name in names for version in few(VERSIONS[name])]
    return pytest.mark.parametrize("case", chosen, indirect=True, ids="-".join)


@dataclass
class Case:
    node: Path
    folder: Path
    version: str
    output: Path

    def run(self, *flags):
        scene = str(self.folder / "shot.blend")
        return mesh_command(self.node, "submit", scene, "--blender", self.version, *flags)

    def submit(self, *flags):
        """Renders into `output`, and returns the notes."""
        done = self.run("-o", f"{self.output}/", *flags)
        assert done.returncode == 0, done.stderr
        with Client.connect(Paths(self.node, self.node)) as client:
            features = client.plan(self.job()).manifest.features
        assert bool(features & Feature.BLENDER_CORRECTIONS) == (self.folder.name not in RIGHT_IN_0_1)
        return done.stderr

    def job(self):
        """The ID of the newest job."""
        with Client.connect(Paths(self.node, self.node)) as client:
            return max(client.status().jobs, key=lambda job: job.submitted_ms).job

    def differences(self, reference="alone"):
        """The files that differ from Blender's own."""
        ours, theirs = (files_in(folder) for folder in (self.output, self.folder / reference))
        assert ours
        assert sorted(ours) == sorted(theirs)
        return sorted(name for name in ours if not same(ours[name], theirs[name]))


def files_in(folder):
    return {str(file.relative_to(folder)): file for file in folder.rglob("*") if file.is_file()}


@pytest.fixture(scope="module")
def node(blender, tmp_path_factory):
    """The home of a node that has every Blender."""
    try:
        programs = [str(blender), str(set_up(NEWEST))]
    except NoPythonForBlender:
        programs = [str(blender)]
    folder = tmp_path_factory.mktemp("mesh")
    (folder / "ada").mkdir()
    (folder / "ada" / "mesh.toml").write_text(f"[engines.blender]\nprograms = {json.dumps(programs)}\n")
    with running_mesh(folder, ("ada",)):
        yield folder / "ada"


@pytest.fixture(scope="module")
def scenes(tmp_path_factory):
    """Builds all scenes of a version in one Blender process, when the first is needed."""

    @cache
    def of(version):
        if version != DEBIAN:
            start = (blender_or_skip(version), "-I")
        elif shutil.which("blender"):
            start = ("blender", "-b", "--factory-startup", "--python-exit-code", "1", "-P")
        else:
            pytest.skip("blender missing: `make test-system` as root installs Debian's")
        folder = tmp_path_factory.mktemp("cases")
        names = [name for name, versions in VERSIONS.items() if version in few(versions)]
        done = subprocess.run(
            [*start, SCRIPT, "--", folder, *names], capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout[-1000:] + done.stderr
        return folder

    return of


@pytest.fixture
def case(request, scenes, node, tmp_path):
    name, version = request.param
    return Case(node, scenes(version) / name, version, tmp_path / "take#2")


@cases("texture_cache")
def test_a_generated_texture_cache_gives_the_picture_of_blender_alone(case):
    """With the cache, two renders by Blender alone differ by about 2e-5, which rounds a few values the other way."""
    notes = case.submit()

    ((ours,), (theirs,)) = (
        pixels(folder / "shot.0001.png") for folder in (case.output, case.folder / "alone")
    )
    difference = np.abs(ours.astype(int) - theirs)
    assert difference.max() <= 1
    assert difference.mean() < 0.002
    assert "single node" not in notes


@cases("sculpt_mode", "effect_stack")
def test_the_files_are_those_of_blender_alone(case):
    notes = case.submit()

    assert not case.differences()
    assert "single node" not in notes


@cases("plain")
def test_skip_existing_renders_empty_and_truncated_frames_again_and_their_logs_are_kept(case):
    shutil.copytree(case.folder / "alone", case.output)
    kept, empty, cut = sorted(case.output.iterdir())
    whole = kept.read_bytes()
    empty.write_bytes(b"")
    cut.write_bytes(cut.read_bytes()[:-100])

    case.submit("--skip-existing", "--allow-scripts")

    assert not case.differences()
    assert kept.read_bytes() == whole
    for frame, other in ((2, 3), (3, 2)):
        log = mesh_command(case.node, "logs", case.job(), str(frame), "--lines", "0").stdout
        assert f"frame {frame} rendered by ada" in log
        assert f"Hello from {frame}" in log
        assert f"Hello from {other}" not in log


@cases("plain")
def test_frames_beyond_blenders_last_are_refused(case):
    done = case.run("--frames", "1048574,2000000", "--allow-scripts", "--detach")

    assert done.returncode == 2
    assert "blender renders only the frames from -1048574 to 1048574" in done.stderr


@cases("negative")
def test_negative_frames_are_those_of_f12(case):
    case.submit("--frames", "-2-0")

    assert not case.differences()
    assert mesh_command(case.node, "logs", case.job(), "-1").stdout.startswith("frame -1 rendered by ada")
    assert "take#2/light-0002.exr" in case.run("--frames=-2", "-o", f"{case.output}/other.####").stderr


@cases("keyed_samples")
def test_the_samples_option_wins_against_keyframes_drivers_and_view_layers(case):
    case.submit("--samples", "1")

    assert not case.differences()
    assert len(case.differences("as saved")) == 2


@cases("late_start", "blurred", "late_particles", "blurred_particles")
def test_an_unbaked_simulation_looks_like_its_bake(case):
    assert "is not baked" in case.submit("--max-nodes=1")  # or the node starts a Blender early, in vain
    assert not case.differences()
    assert not same(case.output / "shot.0012.png", case.output / "shot.0014.png")


@cases("old_movie_format", "removed_nodes", "output_off")
def test_what_cannot_be_as_the_file_says_is_noted(case):
    note = {
        "old_movie_format": "the frames are",
        "removed_nodes": "from an add-on or from another Blender version",
        "output_off": "its main output turned off",
    }

    assert note[case.folder.name] in case.submit()
    assert not case.differences()


@pytest.mark.needs("ffmpeg")
@cases("movie_over9999")
def test_the_printed_command_encodes_the_frames_in_order(case):
    # An unlisted job gets no movie from the farm. The add-on names a movie's frames like this.
    notes = case.submit("--unlisted", "-o", str(case.output / "cut.mp4.####"))
    command = notes.partition("in their folder with: ")[2].splitlines()[0].rstrip(".")

    subprocess.run(command, shell=True, cwd=case.output, check=True, capture_output=True)

    movie = (case.output / "cut.mp4").rename(case.output.with_name("cut.mp4"))
    for frame in list(case.output.glob("*.png")):
        frame.rename(frame.with_name(frame.name.replace("cut.mp4", "shot")))
    assert not case.differences()
    subprocess.run(
        ["ffmpeg", "-i", movie, "decoded.%d.png"], cwd=case.output, check=True, capture_output=True
    )
    colors = [pixels(file)[0][24, 32, :3] for file in sorted(case.output.glob("decoded.*"))]
    assert np.round(np.array(colors) / 255).tolist() == [[1, 0, 0], [0, 1, 0], [0, 0, 1], [1, 1, 0]]


@cases("formats")
def test_a_truncated_image_is_recognised_in_every_format_that_blender_writes(case, tmp_path):
    files = sorted((case.folder / "alone").iterdir())
    assert len(files) >= 13
    for file in files:
        data, cut = file.read_bytes(), tmp_path / file.name
        assert is_complete(file) and not is_broken_image(file), file.name
        for size in (0, 1, 11, 200, len(data) // 2, len(data) - 600):  # a Targa is whole without its footer
            cut.write_bytes(data[: max(0, min(size, len(data) - 30))])
            assert not is_complete(cut), (file.name, size)
