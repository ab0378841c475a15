"""What a template's program is shown of its job, and which of its files belong to which frame."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from mesh.config.paths import Paths
from mesh.engines.command import Command, Options
from mesh.engines.command.process import frame_number
from mesh.engines.command.scene_files import JobPlaces, ProgramObserver
from mesh.engines.command.templates import read_templates, write_template
from mesh.engines.contract import Build, Scene
from mesh.engines.file_map import MAP_FILE, FileMap, FilesNotUploaded
from mesh.errors import MeshError
from mesh.jobs.results.recipes import Input, JobRecipe, Records
from mesh.model.traits import Picture
from mesh.system import file_access, paths

(TEMPLATE,) = read_templates({"a": {"run": ["povray", '+I"{scene}"'], "output": ".png"}}).values()


@pytest.fixture
def scene_with(tmp_path):
    """Returns a function for the scene of a job that has had a late upload from above its folder."""

    def make(home="/film/shot", name="a.pov"):
        for folder in ("tree/.mesh-files", "work"):
            (tmp_path / folder).mkdir(parents=True)
        tree, late = tmp_path / "tree", ".mesh-files/late"
        (tree / "a.pov").touch()
        (tree / late).touch()
        (tree / MAP_FILE).write_bytes(FileMap(home, f"{home}/{name}", "/film", {"/film/late": late}).encode())
        build, picture = Build("a", write_template(TEMPLATE)), Picture(8, 8, files=("*.png",))
        return Scene(tree, "a.pov", (1,), picture, Options("a"), build, 1, tmp_path / "work", tmp_path)

    return make


@pytest.mark.skipif(not file_access.CAN_WATCH, reason="this system cannot watch programs")
@pytest.mark.parametrize("home", ["/film/Küche", '/film/a" +Ob'])
def test_a_late_upload_does_not_give_the_scene_a_path_that_programs_cannot_take(scene_with, home):
    scene = scene_with(home)

    assert JobPlaces(scene, TEMPLATE).scene == str(scene.folder / "a.pov")


@pytest.mark.parametrize(
    ("home", "name", "words"),
    [('/film/a" +Ob', "a.pov", "cannot show"), ("/film/shot", "b.pov", "another scene")],
)
def test_a_file_map_cannot_change_the_command(scene_with, home, name, words):
    with pytest.raises(MeshError, match=words):
        JobPlaces(scene_with(home, name), replace(TEMPLATE, watch=False))


@pytest.mark.skipif(not file_access.CAN_WATCH, reason="this system cannot watch programs")
@pytest.mark.parametrize(
    ("library", "words"), [('a" +Ob', "cannot show"), ("../../etc", "not among"), ("a\0", "not among")]
)
def test_a_library_cannot_change_the_command_or_leave_the_job(scene_with, library, words):
    scene = scene_with("/film/Küche")
    inside = replace(scene, options=Options("a", libraries=("maps",)))
    assert JobPlaces(inside, TEMPLATE).libraries == (str(scene.folder / "maps"),)

    with pytest.raises(MeshError, match=words):
        JobPlaces(replace(scene, options=Options("a", libraries=(library,))), TEMPLATE)


def test_a_system_without_a_watcher_does_not_try_to_watch(scene_with, monkeypatch):
    monkeypatch.setattr(file_access, "CAN_WATCH", False)

    assert not JobPlaces(scene_with(), TEMPLATE).is_watched


@pytest.mark.skipif(not file_access.CAN_WATCH, reason="this system cannot watch programs")
def test_a_file_in_a_granted_folder_is_not_missed(scene_with, tmp_path):
    template = replace(
        TEMPLATE, grants=replace(TEMPLATE.grants, read=("/film/maps",), write=("/film/cache/",))
    )
    observer = ProgramObserver(JobPlaces(scene_with(), template), tmp_path / "work", template)
    for path in ("/film/maps/a", "/film/cache/b", "/film/cache2/c"):
        observer.accessed(path, named=path, opens=True)

    with pytest.raises(FilesNotUploaded) as error:
        observer.check()
    assert error.value.paths == ("/film/cache2/c",)


def test_only_absent_files_of_the_project_become_inputs(tmp_path):
    film, job = tmp_path / "film", "a" * 64
    records = Records(Paths(tmp_path, tmp_path / "data"))
    left_out = Input("", str(film / "left-out"), "mark")
    records.save(job, JobRecipe("a", inputs=(left_out,), scan={"probed_folder": str(film)}))

    names = ("tint.inc", "left-out", "../outside", "a\0b")
    records.add_absent(job, [f"{paths.portable(str(film))}/{name}" for name in names])

    first, second = Records(Paths(tmp_path, tmp_path / "data")).recipe(job).inputs
    assert (first, second.link, second.exists) == (left_out, str(film / "tint.inc"), False)


def test_a_node_does_not_run_the_shipped_template_in_place_of_an_owners(scene_with):
    scene = scene_with()
    with pytest.raises(MeshError, match="own template a"):
        Command().open(replace(scene, build=replace(scene.build, name="a shipped")))


@pytest.mark.parametrize(
    "name", ["frame007", "frame.0007.light2", "frame.light2.0007", "frame_3d_7", "frame.z7", "light2_7"]
)
def test_the_frame_is_found_among_the_numbers_in_a_name(name):
    assert int(frame_number(Path(f"{name}.exr"))[1]) == 7
