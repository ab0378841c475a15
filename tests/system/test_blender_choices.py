"""A job gets the camera, scene and view layer that the user means, and its compositor follows or is reported.

The generated batches compare the pictures with Blender alone. These tests cover the notes, refusals and older nodes.
"""

import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.program import Program
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Wish
from mesh.errors import MeshError
from mesh.model.extensible import features_of
from mesh.model.features import Feature
from mesh.model.status import JobState
from tests.support.real_nodes import job_in, wait_for
from tests.system.conftest import blender_or_skip
from tests.system.test_addon import addon, press
from tests.system.test_blender import opened, render, same
from tests.system.test_blender_upgrade import NEW, Farm
from tools.harness.processes import wait_for_members
from tools.harness.system_blender import NEWEST, wait_for_blender
from tools.releases.install import BEFORE_NAMESAKES, has_history, install_previous

SCRIPT = Path(__file__).with_name("blender_choices.py")


def wish(blender, file, **options):
    return Wish(file, Options(**options), settings={"programs": [str(blender)]})


def make_scenes(blender, tmp_path_factory):
    folder = tmp_path_factory.mktemp("choices")
    subprocess.run([blender, "-I", SCRIPT, folder], check=True, stdout=subprocess.DEVNULL)
    return folder


@pytest.fixture(scope="module")
def scenes(blender, tmp_path_factory):
    return make_scenes(blender, tmp_path_factory)


@pytest.fixture(scope="module", params=["4.5", NEWEST])
def plan(request, blender, scenes, tmp_path_factory):
    """Plans a file with options, in one Blender for all tests."""
    if request.param == NEWEST:
        blender = blender_or_skip(NEWEST)
        scenes = make_scenes(blender, tmp_path_factory)

    def plan(name, **options):
        return Blender().plan(wish(blender, scenes / f"{name}.blend", **options))

    plan.is_newest = request.param == NEWEST
    with Blender().inspecting():
        yield plan


def layer(name):
    return Blender().batch_options("", name, "") | {"view_layers": (name,)}


def camera(name):
    return Blender().batch_options(name, "", "")


def needs_upgrade(plan):
    return bool(features_of(plan.options) & Feature.BATCH_CORRECTIONS)


def test_the_outline_names_namesakes_and_rigs(blender, scenes):
    def outline(name):
        return Blender().outline(wish(blender, scenes / name))

    (own, linked), (rigged,) = outline("namesakes.blend"), outline("rigged.blend")

    assert (own.name, own.is_default, own.own_camera) == ("Scene", True, "Camera")
    assert own.cameras == ("Camera", "Camera [set.blend]")
    assert (linked.name, linked.is_default, linked.cameras) == (
        "Scene [set.blend]",
        False,
        ("Camera", "Spare"),
    )
    assert linked.camera_called("Spare [set.blend]") == "Spare"
    assert rigged.cameras == ("Camera [rig.blend]", "Camera [set.blend]")
    assert (rigged.own_camera, rigged.other_cameras) == ("Camera [rig.blend]", ("Spare [rig.blend]",))


def test_a_name_that_fits_two_linked_cameras_is_refused_with_names_that_work(plan):
    with pytest.raises(MeshError, match=r"Choose 'Camera \[rig.blend\]' or 'Camera \[set.blend\]'"):
        plan("rigged", camera="Camera")

    assert not plan("rigged", camera="Camera [rig.blend]").problems


def test_simulations_of_one_name_are_told_apart(plan):
    assert any("simulation of Cube, Cube [rig.blend] is not baked" in note for note in plan("rigged").notes)


def test_the_scene_that_was_open_is_implied_whichever_is_chosen(plan):
    """`--update` takes a request that names it for one that names no scene."""
    for chosen in ({}, {"scene": "Scene [set.blend]"}):
        assert plan("namesakes", **chosen).implied_options["scene"] == "Scene"


def test_a_linked_scene_is_rendered_although_the_file_has_its_own_of_that_name(blender, scenes, tmp_path):
    session = opened(
        blender, scenes / "namesakes.blend", tmp_path, Options(scene="Scene [set.blend]"), (64, 48)
    )
    picture = render(session, 1)["*.png"]

    assert same(picture, scenes / "set-alone.png")
    assert not same(picture, scenes / "namesakes-alone.png")
    session.close()


@pytest.mark.parametrize(
    ("file", "options", "is_needed"),
    [
        ("namesakes", {}, False),
        ("namesakes", camera("Camera [set.blend]"), True),
        ("namesakes", {"scene": "Scene"}, False),
        ("namesakes", {"scene": "Scene [set.blend]"}, True),
        ("driven", camera("Side"), False),
        ("backdrops", camera("Camera"), False),
        ("backdrops", camera("Side"), True),
        ("backdrops", {"camera": "Side"}, False),
        ("graded", layer("Set"), False),
        ("graded", layer("Set") | {"passes": ("depth",)}, True),
        ("mist", layer("Hero"), False),
        ("mist", layer("Set"), True),
        ("combined", layer("Set"), False),
        ("grouped", layer("Set"), True),
    ],
)
def test_only_a_job_that_0_4_renders_wrongly_needs_upgraded_nodes(plan, file, options, is_needed):
    assert needs_upgrade(plan(file, **options)) is is_needed


def test_a_layer_gets_only_the_passes_that_the_compositor_reads(plan):
    assert plan("mist", **layer("Set")).notes == (
        "the compositor gets the job's view layer in place of 'Hero'",
        "the job's view layer also renders 'Mist', which the compositor needs",
    )


def test_render_single_layer_is_reported_unless_the_job_names_its_layer(plan):
    (note,) = plan("single").notes

    assert note.startswith("Render Single Layer has no effect") and "--view-layer" in note
    assert plan("single", view_layers=("Set",)).notes == ()


def test_an_input_that_a_group_ignores_does_not_count(plan):
    assert plan("grouped", **layer("Hero")).notes == ()
    assert "would be empty. Add --view-layer Hero," in str(*plan("grouped", view_layers=("Set",)).problems)


def test_layers_that_are_combined_are_reported_by_what_the_job_still_writes(plan):
    in_frame, in_file, unused = (plan("combined", **layer(name)) for name in ("Hero", "Masks", "Preview"))

    assert not (in_frame.problems or in_file.problems)
    assert any("node 'Set'" in note and note.endswith("that input is empty") for note in in_frame.notes)
    assert not any("frames" in note for note in in_frame.notes)
    assert "only File Output nodes get 'Masks', so the frames themselves will be empty" in in_file.notes[-1]
    assert "so the frames of 'Preview' would be empty" in str(*unused.problems)
    with_layers = plan("combined", **layer("Preview"), passes=("depth",))
    assert not with_layers.problems
    assert "their Composite layer will be empty" in with_layers.notes[-1]


def test_without_a_main_output_only_blender_5_writes_empty_frames(plan):
    notes = plan("files-only", **layer("Set")).notes

    assert any("frames themselves will be empty" in note for note in notes) is plan.is_newest


def test_a_scene_that_keeps_its_camera_is_named(plan):
    batch, single = plan("backdrops", **camera("Side")).notes, plan("backdrops", camera="Side").notes

    assert batch[0] == "the scene 'Backdrop', which the compositor shows, gets the job's camera too"
    assert batch[1].endswith("uses the scene 'Overlay', which keeps its own camera")
    assert (
        "'Backdrop', which keeps its own camera. To give it the job's camera too, add --composite-camera"
        in single[0]
    )
    assert single[1:] == batch[1:]


def test_a_scene_that_only_a_matte_reads_is_a_second_scene(blender, scenes, tmp_path):
    """A Blender that stayed open for the next camera would keep the last one in that scene."""
    wishes = Options(**camera("Side")).wishes(None)
    with Program(str(blender), "inspect", tmp_path) as program:
        facts = program.ask("look", file=str(scenes / "matted.blend"), wishes=wishes)

    assert facts["choices"]["follows_camera"]
    assert list(facts["renderers"]) == ["Scene", "Scene.001"]


@pytest.mark.parametrize("file", ["switched", "spare-output"])
def test_a_layer_that_the_frame_never_shows_does_not_keep_it_from_following(plan, file):
    assert plan(file, **layer("Set")).notes == (
        "the compositor gets the job's view layer in place of 'Hero'",
    )


def test_a_compositor_without_a_connected_output_is_refused(plan):
    assert "Nothing is connected to its compositor's output" in str(
        *plan("unconnected", **layer("Set")).problems
    )


@pytest.mark.parametrize(("file", "node"), [("driven", "Exposure"), ("grouped", "Group")])
def test_a_node_that_is_driven_by_the_saved_camera_is_named(plan, file, node):
    (note,) = plan(file, **camera("Side")).notes

    assert note.startswith(f"the compositor node {node!r}")
    assert "still refers to the camera 'Camera'" in note
    assert plan(file, **camera("Camera")).notes == ()


def test_the_panel_tells_namesakes_apart(blender, scenes, tmp_path):
    script = Path(__file__).with_name("addon_namesakes.py")

    report = press(
        [blender, script, scenes / "namesakes.blend", addon(tmp_path / "home", tmp_path)], tmp_path, {}
    )

    assert report == {
        "scenes": ["Scene", "Scene [set.blend]"],
        "cameras": ["Camera", "Camera [set.blend]"],
        "words": ["--cameras=Camera [set.blend]"],
        "chosen": ["Scene [set.blend]"],
        "words with the scene": ["--scenes=Scene [set.blend]"],
        "take": [[0, "Camera [set.blend]"]],
    }


def test_a_node_of_0_4_renders_only_the_jobs_of_a_batch_that_it_gets_right(blender, scenes, tmp_path):
    if not has_history(BEFORE_NAMESAKES):
        pytest.skip(f"this checkout does not have commit {BEFORE_NAMESAKES}: run `git fetch --unshallow`")
    with ExitStack() as stack:
        farm = Farm(tmp_path, blender, stack)
        farm.start("new", NEW, "--create")
        with farm.nodes["new"].connect() as client:
            farm.start("old", install_previous(BEFORE_NAMESAKES), code=client.invite(1, 1.0))
            wait_for_members(farm.nodes["new"], 2)
            wait_for_blender(farm.nodes["new"])
            farm.run("new", "busy")
            farm.run(
                "new",
                "submit",
                scenes / "mist.blend",
                "--each-view-layer",
                "-o",
                tmp_path / "out",
                "--detach",
            )
            jobs = {job.name: job.job for job in client.status().jobs}

            def wait_until_done(name):
                status = wait_for(client, lambda status: job_in(status, jobs[name]).state is JobState.DONE)
                return [share.name for share in job_in(status, jobs[name]).shares]

            assert wait_until_done("mist-Hero") == ["old"]
            unable = job_in(client.status(), jobs["mist-Set"]).machines.unable
            assert ("features", ("old",)) in [(group.reason, group.names) for group in unable]
            farm.run("new", "free")
            assert wait_until_done("mist-Set") == ["new"]
