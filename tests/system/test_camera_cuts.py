"""`--update` keeps a frame of a scene with camera cuts only if the scene's animation has the same pixels."""

import subprocess
from pathlib import Path

import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.inspection import inspecting
from mesh.engines.earlier_faults import FaultCondition
from tests.system.test_blender_sampling import planned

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
