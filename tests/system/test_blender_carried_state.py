"""State that Blender carries from frame to frame gives Blender's frames in any order, or a note before rendering."""

import subprocess
from contextlib import closing
from pathlib import Path

import pytest

import mesh.engines.blender
from mesh.engines.blender.baking.planning import bake_for
from mesh.engines.blender.inspection import inspecting
from mesh.engines.blender.settings import Options
from mesh.model.units import Unit
from tests.support.soak import few
from tests.system.conftest import blender_or_skip
from tests.system.test_blender import same
from tests.system.test_blender_sampling import Watcher, opened, planned
from tools.harness.system_blender import BETWEEN, NEWEST, USUAL

SCRIPT = Path(__file__).with_name("blender_carried_state.py")
MAY_DIFFER = "may differ from Blender's own animation because of "
FREES_DATA = """
import os, sys, bpy
sys.path.append(sys.argv[1])
from inside.frame_start import FrameStart
bpy.ops.wm.open_mainfile(filepath=sys.argv[2])
bpy.context.scene.render.use_persistent_data = True
start = FrameStart(bpy.context.scene, None)
with start.rendering(1):
    bpy.ops.render.render()
print("frees data:", start.has_failed_driver, flush=True)
os._exit(0)
"""


@pytest.fixture(scope="module", params=few((USUAL, NEWEST, *BETWEEN)))
def blender(request):
    return blender_or_skip(request.param)


@pytest.fixture(scope="module")
def folder(blender, tmp_path_factory):
    folder = tmp_path_factory.mktemp("carried")
    done = subprocess.run([blender, "-I", SCRIPT, folder], check=False, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr
    with inspecting():  # all plans share one Blender
        yield folder


def picture(session, frame):
    (file,) = session.render(Unit(frame, 0, 1), Watcher()).files
    return Path(file.content)


@pytest.mark.parametrize(
    "name",
    [
        "defocus",
        "defocus_with_steps",
        "defocus_of_other_scene",
        "exposure",
        "exposure_through_object",
        "failing_driver",
    ],
)
def test_frames_are_those_of_blenders_animation_in_any_order_and_from_any_playhead(
    blender, folder, tmp_path, name
):
    scene = folder / f"{name}_scrubbed.blend"
    plan = planned(blender, scene)

    assert plan.options.corrected_scene
    with closing(opened(blender, scene, plan, tmp_path)) as session:
        for frame in (*plan.frames[1::2], *reversed(plan.frames[::2])):
            assert same(picture(session, frame), folder / name / f"{frame:04}.png"), frame


def test_a_driver_that_fails_during_a_bake_still_works_in_the_other_frames(blender, folder, tmp_path):
    scene, watcher = folder / "failing_driver_in_bake.blend", Watcher()
    plan = planned(blender, scene, Options(play_simulations=True))

    assert plan.options.simulates
    with closing(opened(blender, scene, plan, tmp_path)) as session:
        (file,) = session.render(Unit(3, 0, 1), watcher).files
        assert same(Path(file.content), folder / "failing_driver_in_bake/0003.png")

    assert any("2 / (frame - 2)" in warning for warning in watcher.warnings)


@pytest.mark.parametrize("name", ["squash", "wheel"])
def test_a_driver_that_reads_its_own_bone_or_object_gives_blenders_frames(blender, folder, tmp_path, name):
    scene = folder / f"{name}.blend"
    plan = planned(blender, scene)

    assert plan.notes == ()
    with closing(opened(blender, scene, plan, tmp_path)) as session:
        for frame in (4, 2, 3):
            assert same(picture(session, frame), folder / f"{name}/{frame:04}.png"), frame


def test_a_driver_that_always_fails_does_not_cost_the_kept_data(blender, folder):
    scene = folder / "broken_driver.blend"
    script = [blender, "-I", "-c", FREES_DATA, Path(mesh.engines.blender.__file__).parent, scene]

    done = subprocess.run(script, check=True, capture_output=True, text=True)

    assert "frees data: False" in done.stdout


def test_the_key_for_reuse_has_the_focus_that_a_defocus_node_reads(blender, folder, tmp_path):
    scene = folder / "focus_pull.blend"
    with closing(opened(blender, scene, planned(blender, scene), tmp_path)) as session:
        first, held, pulled = (session._ask("probe", frame=frame)["parts"] for frame in (1, 2, 3))

    assert first == held != pulled


def test_a_still_on_a_cut_has_its_own_camera_as_after_f12(blender, folder, tmp_path):
    scene = folder / "defocus.blend"
    plan = planned(blender, scene, frames=(2,))

    assert plan.options.corrected_scene
    with closing(opened(blender, scene, plan, tmp_path)) as session:
        assert same(picture(session, 2), folder / "defocus/still.png")  # frame 3, from the same camera


@pytest.mark.parametrize(
    ("frames", "is_noted", "lag"), [((2,), True, 0), ((3,), False, 1), ((2, 4), False, 1)]
)
def test_a_single_frame_that_differs_from_the_animation_gets_a_note(blender, folder, frames, is_noted, lag):
    plan = planned(blender, folder / "exposure.blend", frames=frames)

    assert any("is rendered as a still" in note for note in plan.notes) == is_noted
    assert plan.options.camera_lag == lag


def test_frames_that_see_the_previous_camera_get_no_key_for_reuse(blender, folder, tmp_path):
    scene = folder / "exposure.blend"
    with closing(opened(blender, scene, planned(blender, scene), tmp_path)) as session:
        for frame, is_late in ((2, True), (3, False)):
            described = session._ask("describe_frame", frame=frame, actions=[], sees_all_times=False)
            for answer in (described, session._ask("probe", frame=frame)):
                assert ("one frame late" in answer.get("obstacle", "")) == is_late


@pytest.mark.parametrize(
    ("name", "note", "frees_data"),
    [
        ("exposure", "to the driver of view_settings.exposure in 'Shot' one frame late", False),
        ("exposure_scrubbed", "although Blender would use the one at the playhead", False),
        ("itasc", None, True),
        ("itasc_with_kept_data", f"{MAY_DIFFER}the iTaSC simulation of 'Rig'", True),
        ("cycle", f"{MAY_DIFFER}a dependency cycle", True),
        ("cycle_in_other_scene", f"{MAY_DIFFER}a dependency cycle", True),
        ("cycle_in_hidden_instance", f"{MAY_DIFFER}a dependency cycle", True),
        ("cycle_of_hidden_modifiers", f"{MAY_DIFFER}a dependency cycle", True),
        ("cycle_through_collection", f"{MAY_DIFFER}a dependency cycle", True),
        ("accumulating_bone", f"{MAY_DIFFER}a driver in 'Rig' that reads its own bone", True),
        ("accumulating_object", f"{MAY_DIFFER}a driver in 'Subject' that reads its own object", True),
        ("drivers_out_of_order", "which reads a value of the previous frame", False),
        ("failing_scene_driver", "which Blender disables for the following frames", False),
        ("python_driver", "which Blender disables for the following frames", False),
        ("random_strokes", f"{MAY_DIFFER}the random noise of the line style", False),
        ("feedback", f"{MAY_DIFFER}the image sequence '0001.png'", False),
        ("handler", "a script runs at every frame", False),
        ("ordinary", None, False),
    ],
)
def test_what_cannot_be_repeated_is_named_before_rendering(blender, folder, name, note, frees_data):
    options = Options(scene="Shot", allow_scripts=name in ("handler", "python_driver"))

    plan = planned(blender, folder / f"{name}.blend", options)

    assert [note in given for given in plan.notes] == ([True] if note else [])
    assert plan.options.no_persistent_data == frees_data


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("ordinary", Options()),
        ("defocus", Options(camera="Side")),
        ("defocus_without_depth", Options()),
        ("infallible_drivers", Options()),
    ],
)
def test_older_nodes_take_part_if_nothing_reads_a_switched_camera(blender, folder, name, options):
    plan = planned(blender, folder / f"{name}.blend", options)

    assert (plan.options.corrected_scene, plan.options.camera_lag, plan.notes) == (False, None, ())


@pytest.mark.parametrize("name", ["python_driver", "driver_with_equal_edges"])
def test_older_nodes_stay_off_any_driver_that_can_fail(blender, folder, name):
    assert planned(blender, folder / f"{name}.blend", Options(allow_scripts=True)).options.corrected_scene


def test_a_still_and_the_animation_share_a_bake_in_spite_of_camera_cuts(blender, folder):
    options = Options(allow_scripts=True)
    plans = [
        planned(blender, folder / "cloth_with_cuts.blend", options, frames=frames) for frames in ((4,), None)
    ]

    assert [plan.options.camera_lag for plan in plans] == [0, 1]
    still, animation = (bake_for(plan.options, plan.options.bake, (4,), ()).options for plan in plans)
    assert still == animation
    assert still.camera_lag is None
