"""A scene stays open for the next job where only a camera or a setting has changed. Whether it does or not, the picture is to the
bit that of a Blender which has just opened the file."""

from __future__ import annotations

import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from mesh.engines.blender.builds import BuildLocation
from mesh.engines.blender.session import BlenderSession
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Build, Scene
from mesh.model.tolerance import Tolerance
from mesh.model.traits import Picture
from mesh.render.alike import alike
from tests.system.test_blender import pixels, same
from tests.system.test_blender_pieces import COUNT, FRAME, finish, render, whole

STAYS = "Reusing the open scene"
EDITS = (
    ("", STAYS),
    ("scene.camera = above", "Scene.camera"),
    ("scene.camera = camera", "Scene.camera"),
    ("cycles.samples = 3", STAYS),
    ("cycles.samples = 2", "fewer samples"),
    ("camera.location.x = 6; camera.rotation_euler.z += 0.1", STAYS),
    ("camera.data.lens = 30; camera.data.shift_x = 0.1; camera.data.dof.aperture_fstop = 0.2", STAYS),
    ("camera.data.lens = 50", STAYS),  # as the open file has it
    ("cycles.seed = 7; cycles.max_bounces = 0; cycles.sample_clamp_direct = 0.3", STAYS),
    ("render.resolution_percentage = 50", STAYS),
    ("scene['samples'] = 9", "IDProperty"),
    ("cube.location.z = 0.5", "Cube has moved"),
    ("cube.data.vertices[0].co.z = 0.5", "data of Cube"),
    ("paint(0.1)", "wood.png has changed"),
    ("bpy.data.objects['Light'].parent = camera", "Object.parent"),
    ("camera.location.x = 5", "depends on it"),
    ("cube.driver_add('location', 0)", "added or removed"),
    ("cycles.samples = 4", "drivers"),
    ("sky.links.new(sky.nodes.new('ShaderNodeTexCoord').outputs['Camera'], light)", "added or removed"),
    ("camera.rotation_euler.y = 0.2", "nodes that depend on the camera"),
)
"""One after the other, and what the log says of each."""
DECLARED = Tolerance(apart=1e-4, pixels=0.01, mean=1e-5)
"""In docs/blender.md."""

Job = Callable[..., Scene[Options]]


@pytest.fixture(scope="module")
def versions(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("versions")
    script = Path(__file__).with_name("blender_edits.py")
    subprocess.run([blender, "-I", script, folder, *(edit for edit, _ in EDITS)], check=True)
    return folder


@pytest.fixture
def job(blender: Path, versions: Path, tmp_path: Path) -> Job:
    def job(version: int, **options: object) -> Scene[Options]:
        height, width, _ = pixels(versions / f"{version}.exr")[0].shape
        picture = Picture(width, height, width // 6, tuple("RGBA"), ("*.exr",), has_last_step=True)
        build, folder = Build("4.5", str(BuildLocation(str(blender), ()))), versions / str(version)
        return Scene(
            folder, "shot.blend", (FRAME,), picture, Options(**options), build, 2, tmp_path, tmp_path
        )

    return job


@pytest.fixture
def session(job: Job) -> Iterator[BlenderSession]:
    session = BlenderSession(job(0))
    yield session
    session.close()


@pytest.mark.parametrize("cut", [pytest.param(False, id="whole"), pytest.param(True, id="cut")])
def test_after_each_edit_the_picture_is_that_of_a_file_just_opened(
    versions: Path, job: Job, session: BlenderSession, capsys: pytest.CaptureFixture[str], cut: bool
) -> None:
    edits = list(enumerate(EDITS))
    for version, (edit, said) in edits[:8] + edits[-2:] if cut else edits:
        session.turn_to(job(version))

        files = finish(session, [render(session, 0, COUNT)]) if cut else whole(session)

        assert same(files["*.exr"], versions / f"{version}.exr"), edit
        assert said in capsys.readouterr().err, edit
        if cut:
            render(session, 3, 4)  # the frame is still open where another node does the last step


def test_what_one_job_asked_for_is_forgotten_with_the_next(
    versions: Path, job: Job, session: BlenderSession, capsys: pytest.CaptureFixture[str]
) -> None:
    whole(session)
    for options, as_version in (({"camera": "Above"}, 1), ({}, 0), ({"samples": 3}, 3)):
        session.turn_to(job(0, **options))

        assert same(whole(session)["*.exr"], versions / f"{as_version}.exr")
        assert STAYS in capsys.readouterr().err


@pytest.mark.skipif("avx2" not in Path("/proc/cpuinfo").read_text(), reason="Cycles has one kernel here")
def test_a_processor_that_rounds_otherwise_stays_within_the_tolerance(
    versions: Path, job: Job, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Cycles' older kernel stands in for it, which differs more than another make does."""
    monkeypatch.setenv("CYCLES_CPU_NO_AVX2", "1")
    session = BlenderSession(job(0))
    files = whole(session)["*.exr"], versions / "0.exr"
    session.close()

    assert not same(*files)
    assert alike(*(pixels(file)[0].reshape(96 * 64, -1).astype("f8") for file in files), DECLARED)
