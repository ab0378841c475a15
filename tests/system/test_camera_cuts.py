"""`--update` keeps a frame of a scene with camera cuts only if the scene's animation has the same pixels."""

import json
import shutil
import subprocess
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.inspection import inspecting
from mesh.engines.earlier_faults import FaultCondition
from mesh.model.units import Unit
from tests.support.real_nodes import PATIENCE, wait_for
from tests.system.test_blender import same
from tests.system.test_blender_sampling import Watcher, opened, planned
from tests.system.test_blender_upgrade import NEW, Farm
from tools.harness.system_blender import wait_for_blender

SCRIPT = Path(__file__).with_name("blender_cuts.py")


@pytest.fixture(scope="module")
def folder(blender, tmp_path_factory):
    folder = tmp_path_factory.mktemp("cuts")
    subprocess.run([blender, "-I", SCRIPT, folder], check=True, capture_output=True)
    with inspecting():  # all plans share one Blender
        yield folder


@pytest.mark.parametrize(
    ("name", "frames", "conditions"),
    [
        ("cuts", None, [FaultCondition.ALWAYS]),
        ("cuts", (1,), [FaultCondition.ALWAYS]),
        ("one_camera", None, [FaultCondition.RESAVED]),
        ("one_camera", (3, 4, 5), [FaultCondition.ALWAYS]),
        ("playhead_outside", None, [FaultCondition.ALWAYS]),
        ("no_markers", None, []),
    ],
)
def test_earlier_releases_were_wrong_unless_every_frame_has_the_playheads_camera(
    blender, folder, name, frames, conditions
):
    plan = planned(blender, folder / f"{name}.blend", frames=frames)

    reason = "an earlier release may have given the wrong camera to the compositor node 'Defocus'"
    assert plan.earlier_faults == dict.fromkeys(conditions, reason)


@pytest.mark.parametrize(
    ("name", "frames", "is_alike"),
    [
        ("cuts", (2,), False),
        ("cuts", (3,), True),
        ("cuts", (2, 4), True),
        ("one_camera", (2,), True),
        ("one_camera", (4,), False),
        ("steps", (3,), False),
        ("steps", (2, 3), False),
        ("steps", (6, 7), True),
        ("stretched", (4,), True),
        ("stretched", (5,), False),
    ],
)
def test_frames_count_for_the_animation_only_if_they_see_its_cameras(blender, folder, name, frames, is_alike):
    part, whole = (
        planned(blender, folder / f"{name}.blend", frames=chosen).options for chosen in (frames, None)
    )

    assert (Blender().result_options(part) == Blender().result_options(whole)) == is_alike
    assert (part.camera_lag == whole.camera_lag) == is_alike


@pytest.mark.parametrize(
    ("name", "frames", "is_alike"),
    [("trimmed", None, True), ("trimmed_to_cut", None, False), ("trimmed_to_cut", (1, 2), True)],
)
def test_another_start_frame_counts_only_if_it_is_on_a_cut(blender, folder, name, frames, is_alike):
    part = planned(blender, folder / f"{name}.blend", frames=frames).options
    whole = planned(blender, folder / "cuts.blend").options

    assert (Blender().result_options(part) == Blender().result_options(whole)) == is_alike


@pytest.mark.parametrize(
    ("name", "submitted", "resubmitted"),
    [
        ("trimmed_to_cut", (1, 2), None),
        ("trimmed_to_cut", None, (1, 2)),
        ("cuts", (4,), (1, 2)),
        ("cuts", None, (2,)),
        ("steps", None, (2, 3)),
    ],
)
def test_other_frames_than_the_scenes_are_those_of_blenders_animation(
    blender, folder, tmp_path, name, submitted, resubmitted
):
    scene = folder / f"{name}.blend"
    plan = planned(blender, scene, frames=submitted)
    if resubmitted:
        plan = replace(plan, frames=resubmitted, options=Blender().for_frames(plan.options, resubmitted))

    with closing(opened(blender, scene, plan, tmp_path)) as session:
        (file,) = session.render(Unit(plan.frames[-1], 0, 1), Watcher()).files
        assert same(Path(file.content), folder / f"cuts/{plan.frames[-1]:04}.png")


def test_an_update_follows_resubmissions_and_a_changed_start_frame(blender, folder, tmp_path):
    scene, output = tmp_path / "shot.blend", tmp_path / "out"
    assert not same(folder / "cuts/0002.png", folder / "trimmed_to_cut/0002.png")

    def update(frames):
        printed = farm.run(
            "ada", "submit", scene, "--update", "--frames", frames, "-o", output / "####", "--json"
        )
        (shot,) = (event for event in map(json.loads, printed.splitlines()) if event["event"] == "shot")
        return shot["reason"]

    def is_from(name):
        return same(output / "0002.png", folder / name / "0002.png")

    with ExitStack() as stack:
        farm = Farm(tmp_path, blender, stack)
        farm.start("ada", NEW, "--create")
        wait_for_blender(farm.nodes["ada"])

        # given a still on a cut
        shutil.copyfile(folder / "cuts.blend", scene)
        update("2")
        assert is_from("trimmed_to_cut")

        # when it is resubmitted as an animation, then it counts as that
        farm.run("ada", "resubmit", "shot", "--frames", "1-2")
        with farm.nodes["ada"].connect() as client:
            wait_for(
                client,
                lambda mesh: any(job.frames == "1-2" and job.delivery == "delivered" for job in mesh.jobs),
                PATIENCE,
            )
        assert is_from("cuts")
        assert update("1-2") == "up to date"

        # when the shot is trimmed to start on the cut, then that frame is replaced
        shutil.copyfile(folder / "trimmed_to_cut.blend", scene)
        assert "the camera at a cut changed" in update("2-3")
        assert is_from("trimmed_to_cut")
