"""A node gets only the caches and sequences that its frames read, and scenes from other systems find their files."""

from __future__ import annotations

import re
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import pytest

from mesh.blocks.split import FRAMES_FILE, is_placeholder
from mesh.blocks.store import BlockStore
from mesh.blocks.tree import TreeEntry
from mesh.engines.blender import Blender
from mesh.engines.blender.file_monitor import PlaceholderRead
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Wish
from mesh.jobs.submission import JobWish, prepare
from mesh.model.scene_parts import SceneParts
from tests.support.store_lab import ROOMY
from tests.system.test_blender import opened, planned, render, same
from tests.system.test_blender_missing import Farm
from tools.harness.processes import running_mesh

SCRIPT = Path(__file__).with_name("blender_parts.py")
VOLUME = """
[[paths]]
name = "projects"
windows = ['P:\\', '\\\\nas\\projects']
macos = "/Volumes/projects"
"""


@pytest.fixture(scope="module")
def farm(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Farm]:
    """Only `desk` knows the volume. It submits, and `grace` renders."""
    cases, folder = tmp_path_factory.mktemp("cases"), tmp_path_factory.mktemp("mesh")
    built = subprocess.run([blender, "-I", SCRIPT, "--", cases], capture_output=True, text=True, check=False)
    assert built.returncode == 0, built.stdout[-2000:] + built.stderr
    for name, settings in (("grace", ""), ("desk", f'slots = 0\n{VOLUME}linux = "{cases}"\n')):
        (folder / name).mkdir()
        (folder / name / "mesh.toml").write_text(f'{settings}[engines.blender]\nprograms = ["{blender}"]\n')
    with running_mesh(folder, ("grace", "desk")) as nodes:
        yield Farm(cases, nodes["desk"], nodes["grace"])


@contextmanager
def open_with_files_of(frames: Sequence[int], scene: Path, blender: Path, folder: Path):
    """Open a scene as a node does that has fetched only the parts of these frames. Yields the session and its real files."""
    prepared = prepare(
        JobWish(Blender(), Wish(scene, Options(), tuple(frames), settings={"programs": [str(blender)]}))
    )
    with BlockStore(folder / "store", ROOMY) as store:
        root = store.put_tree(
            TreeEntry(one.tree_path, *store.put_blob([one.local.read_bytes()])) for one in prepared.files
        )
        parts, unpacked = SceneParts(store.split(root).ranges), folder / "scene"
        for frame in frames:
            store.materialise(root, unpacked, parts=parts.read_by(frame))
    session = opened(
        blender,
        unpacked / prepared.files[0].tree_path,
        folder / "work",
        prepared.plan.options,
        (64, 48),
        unpacked,
    )
    try:
        yield (
            session,
            [file for file in unpacked.rglob("*") if file.is_file() and not is_placeholder(str(file))],
        )
    finally:
        session.close()


def test_frames_need_only_their_own_files_and_those_that_motion_blur_reads(
    farm: Farm, blender: Path, tmp_path: Path
) -> None:
    with open_with_files_of((14, 15), farm.scene("caches"), blender, tmp_path) as (session, files):
        for frame in (15, 14):
            assert same(render(session, frame)["*.png"], farm.cases / f"caches/alone.{frame:04d}.png")

    for suffix, first in ((".bphys", 13), (".blob", 13), (".vdb", 13), (".png", 11)):
        numbers = {
            int(re.findall(r"(?:^|[._])(0\d+)", file.name)[0]) for file in files if file.suffix == suffix
        }
        assert numbers - {0, 1, 2} == set(range(first, first + 4)), suffix


def test_a_frame_that_opens_another_frame_s_file_is_never_returned(
    farm: Farm, blender: Path, tmp_path: Path
) -> None:
    with (
        open_with_files_of((14,), farm.scene("driven"), blender, tmp_path) as (session, _),
        pytest.raises(PlaceholderRead),
    ):
        render(session, 14)


def test_the_farm_renders_that_frame_with_all_files_and_needs_no_new_release(
    farm: Farm, tmp_path: Path
) -> None:
    _, job = farm.render("driven", tmp_path, "--frames", "14-15")

    assert (farm.reports(job.job), job.warnings) == ([], ())
    with farm.desk.connect() as client:
        plan = client.plan(job.job)
    assert FRAMES_FILE in [file.path for file in plan.generated]
    assert plan.manifest.features == 0


def test_a_missing_file_of_any_kind_of_cache_is_refused(farm: Farm, blender: Path, tmp_path: Path) -> None:
    scene = shutil.copytree(farm.scene("caches").parent, tmp_path / "film") / "shot.blend"
    lost = [
        *scene.parent.rglob("*_000014_00.bphys"),
        scene.with_name("smoke.0014.vdb"),
        *scene.parent.rglob("00014*.blob"),
    ]
    for file in lost:
        file.unlink()

    (problem,) = map(str, planned(blender, scene, frames=(14,)).problems)

    assert "4 files are missing" in problem
    assert all(str(file) in problem for file in lost)


def test_windows_and_macos_paths_resolve_for_inputs_and_for_the_output(farm: Farm) -> None:
    done = farm.run("submit", r"P:\foreign\film\shots\010\shot.blend", "--frames", "14-15", "--scene-output")

    assert done.returncode == 0, done.stdout + done.stderr
    farm.compare("foreign", farm.cases / "foreign/out")
