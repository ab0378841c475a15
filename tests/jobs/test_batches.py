"""A batch becomes one ordinary request for each combination, with a name and files of its own."""

import pytest

from mesh.engines.contract import SceneContents
from mesh.engines.registry import engine
from mesh.engines.support.job_names import scene_job_name
from mesh.errors import MeshError
from mesh.jobs.planning.batches import batch_members
from mesh.jobs.spec.json_specs import spec_from_json
from mesh.jobs.spec.options import engine_options

BLENDER = engine("blender")
FILE = (
    SceneContents("Day", True, ("Close", "Close, left", "Wide"), "Wide", ("Fg", "Bg", "Off"), ("Fg", "Bg")),
    SceneContents(
        "Night", False, ("Wide", "all"), "all", ("Fg",), ("Fg",), shares_output=True, shares_folder=True
    ),
    SceneContents("Props", needs_camera=True),
    SceneContents("Edit", shares_folder=True),
)


@pytest.fixture
def expand(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("shot.blend", "other.blend"):
        (tmp_path / name).touch()

    def expand(outline=FILE, **keys):
        spec = spec_from_json({"file": "shot.blend", **keys})
        members = batch_members(spec, BLENDER, spec.scenes, lambda _file: outline, expand.notes.append)
        return {target.name: member for member, target in members}

    expand.notes = []
    return expand


def with_cameras(*names, layers=()):
    return (SceneContents("Day", True, names, layers=layers, own_layers=layers),)


@pytest.mark.parametrize(
    ("keys", "names"),
    [
        ({"cameras": "all"}, "shot-Day-Close shot-Day-Close_left shot-Day-Wide"),
        ({"cameras": "Wide, Close, left,Close,Wide"}, "shot-Day-Wide shot-Day-Close_left shot-Day-Close"),
        ({"cameras": ["Close, left", "Wide"], "name": "v2"}, "v2-Day-Close_left v2-Day-Wide"),
        ({"cameras": "all,", "scene": "Night"}, "shot-Night-all"),
        ({"scenes": "all", "cameras": "all", "outline": with_cameras("Top")}, "shot-Top"),
        ({"scenes": "all", "camera": "Close"}, "shot-Day shot-Edit"),
        ({"scenes": "all"}, "shot-Day shot-Night shot-Edit"),
        ({"scenes": "Night,Day", "cameras": "Wide,Close"}, "shot-Night-Wide shot-Day-Wide shot-Day-Close"),
        ({"each_view_layer": True, "cameras": "Wide"}, "shot-Day-Wide-Fg shot-Day-Wide-Bg"),
        ({"each_view_layer": True, "view_layer": ["Off", "Fg"]}, "shot-Day-Off shot-Day-Fg"),
        ({"file": ["shot.blend", "other.blend"], "cameras": "Wide"}, "shot-Day-Wide other-Day-Wide"),
    ],
)
def test_the_jobs_of_a_batch(expand, keys, names):
    assert list(expand(**keys)) == names.split()


def test_each_job_is_an_ordinary_request(expand):
    spec = expand(scenes="Day", cameras="all", each_view_layer=True, options={"view-layer": ["Fg", "Bg"]})[
        "shot-Day-Close_left-Bg"
    ]
    options = engine_options(BLENDER, spec)
    assert (spec.is_batch, options.scene, options.camera, options.view_layers) == (
        False,
        "Day",
        "Close, left",
        ("Bg",),
    )


def test_a_scene_that_is_left_out_is_named(expand):
    expand(scenes="all", cameras="Close")
    assert [note.text for note in expand.notes] == [
        "the scene 'Night' of shot.blend is left out, because it has none of the chosen cameras",
        "the scene 'Props' of shot.blend is left out, because it has no camera to render",
    ]


@pytest.mark.parametrize(
    ("output", "filled", "subfolder"),
    [
        ("out", "out", "shot-Day-Wide"),
        ("out/{camera}", "out/Wide", None),
        ("{scene}/{layer}/{camera}.####", "Day/Fg+Bg/Wide.####", "shot-Day-Wide"),
        ("{camera}/f.####", "Wide/f.####", None),
    ],
)
def test_file_output_nodes_get_a_subfolder_if_the_jobs_share_a_folder(expand, output, filled, subfolder):
    for cameras in ("all", "Wide"):
        spec = expand(cameras=cameras, output=output)["shot-Day-Wide"]
        assert (spec.output, spec.options.get("file_output_folder")) == (filled, subfolder)


def test_scenes_keep_their_own_output_paths_unless_they_share_one(expand):
    specs = [
        *expand(scenes="all", scene_output=True).values(),
        *expand(cameras="Wide", scene_output=True).values(),
    ]
    assert [(spec.own_folder, spec.options.get("file_output_folder")) for spec in specs] == [
        (False, None),
        (True, None),
        (False, "shot-Edit"),
        (True, None),
    ]


def test_movies_and_packages_get_the_names_that_they_lack(expand):
    spec = expand(cameras="Wide", each_view_layer=True, movie="{layer}/cut.mp4", dcp="dcp/")[
        "shot-Day-Wide-Fg"
    ]
    assert (spec.movie, spec.dcp) == ("Fg/cut-Wide.mp4", "dcp-Wide-Fg")


def test_several_files_share_no_movie_and_no_file_output(expand):
    spec = expand(file=["shot.blend", "other.blend"], cameras="Wide", output="{camera}", movie="cut.mp4")[
        "other-Day-Wide"
    ]
    assert (spec.movie, spec.options["file_output_folder"]) == ("cut-other-Wide.mp4", "other-Day-Wide")


def test_odd_names_stay_apart_and_inside_the_folder(expand):
    names = ("cam", "Cam", "a b", "a/b", "..", "../..", "#", "x.png", "{layer}", "カ" * 80, "カ" * 81)
    jobs = expand(with_cameras(*names), cameras="all", output="out/{camera}", name="n" * 90)
    folders = {spec.output.removeprefix("out/").rstrip("/").lower() for spec in jobs.values()}
    assert len(folders) == len(jobs) == len(names)
    assert all(len(name.encode()) <= 100 for name in jobs)
    assert not any(set(folder) & set("/#{") or folder in ("", "..") for folder in folders)


@pytest.mark.parametrize(
    ("keys", "words"),
    [
        ({"cameras": "Wide,Top"}, "no camera named 'Top'. Available: 'Close', 'Close, left', 'Wide'"),
        ({"cameras": ""}, "no camera named ''"),
        ({"scenes": "Dusk"}, "no scene named 'Dusk'"),
        ({"scenes": "Props"}, "'Props' of shot.blend has no camera"),
        ({"scenes": "Day,Night", "cameras": "Close"}, "'Night' of shot.blend has none of the chosen cameras"),
        ({"cameras": "all", "camera": "Wide"}, "cannot be used together"),
        ({"cameras": "all", "output": "{scene}.####"}, "would both write Day.####.*add {camera}"),
        ({"cameras": "all", "output": "out/{cam}"}, "no placeholder {cam}"),
        ({"cameras": "all", "file": "job.zip"}, "holds one job"),
        ({"cameras": "all", "file": "later.blend"}, "does not exist"),
        ({"cameras": "all", "outline": ()}, "Write a job file"),
        (
            {
                "cameras": "all",
                "each_view_layer": True,
                "outline": with_cameras("a", "a-b", layers=("b-c", "c")),
            },
            "two jobs the name shot-a-b-c",
        ),
        ({"cameras": "all", "outline": with_cameras(*map(str, range(1001)))}, "1,001 jobs"),
    ],
)
def test_refusals(expand, keys, words):
    with pytest.raises(MeshError, match=words):
        expand(**keys)


def test_a_thousand_jobs_are_allowed(expand):
    assert len(expand(with_cameras(*map(str, range(1000))), cameras="all")) == 1000


LINKED = (
    SceneContents(
        "Day",
        True,
        ("Camera", "Camera [set.blend]", "Crane", "Top [old]"),
        "Camera",
        linked_cameras=(("Camera [set.blend]", "Camera [set.blend]"), ("Crane [rig.blend]", "Crane")),
        other_cameras=("Spare [rig.blend]",),
    ),
    SceneContents("Day [set.blend]", False, ("Camera",), full_name="Day [set.blend]"),
    SceneContents("Night", False, ("Camera",), full_name="Night [set.blend]"),
)


@pytest.mark.parametrize(
    ("keys", "names"),
    [
        ({"cameras": "all"}, "Day-Camera Day-Camera_set.blend Day-Crane Day-Top_old_"),
        ({"cameras": "Camera"}, "Day-Camera"),
        ({"cameras": "Crane [rig.blend],Crane,Camera [set.blend]"}, "Day-Crane Day-Camera_set.blend"),
        ({"scenes": "all"}, "Day Day_set.blend Night"),
        ({"scenes": "Night [set.blend],Night"}, "Night"),
        ({"scenes": "all", "camera": "Crane [rig.blend]"}, "Day"),
    ],
)
def test_a_linked_name_has_its_library_only_if_it_has_a_namesake(expand, keys, names):
    assert [name.removeprefix("shot-") for name in expand(LINKED, **keys)] == names.split()


@pytest.mark.parametrize(
    ("outline", "keys", "left_out"),
    [
        (LINKED, {"cameras": "all"}, "'Spare [rig.blend]'"),
        (LINKED, {"cameras": "Crane"}, None),
        (FILE, {"each_view_layer": True}, "'Off'"),
        (FILE, {"each_view_layer": True, "view_layer": ["Fg"]}, None),
    ],
)
def test_a_request_for_all_lists_what_it_leaves_out(expand, outline, keys, left_out):
    expand(outline, **keys)

    assert [left_out in note.text for note in expand.notes] == ([True] if left_out else [])


def test_a_linked_scene_has_one_name_by_both_options(expand):
    assert scene_job_name("shot", "Day [set.blend]") in expand(LINKED, scenes="all")


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("Cam", r"links several cameras of one name. Choose among 'Cam \[a.blend\]', 'Cam \[b.blend\]'"),
        ("Spare [a.blend]", "make it the active one or bind it to a marker"),
    ],
)
def test_a_linked_camera_that_cannot_be_chosen_is_explained(expand, name, message):
    names = ("Cam [a.blend]", "Cam [b.blend]")
    linked = tuple(zip(names, names, strict=True))
    scene = SceneContents("Day", True, names, linked_cameras=linked, other_cameras=("Spare [a.blend]",))

    with pytest.raises(MeshError, match=message):
        expand((scene,), cameras=name)
