"""What a node does with another system's file names if its own system refuses them, as Windows does."""

from __future__ import annotations

import errno
import os
import shutil
import zipfile
from pathlib import Path

import pytest

from mesh.blocks.errors import NameRefused
from mesh.blocks.store import BlockStore
from mesh.blocks.tree import TreeEntry
from mesh.engines.blender.snapshot import in_place_of, with_real_paths
from mesh.engines.contract import FailedHere, File, NoBuild
from mesh.engines.file_map import FileMap
from mesh.engines.jpeg2000 import Jpeg2000
from mesh.engines.payloads import finished
from mesh.engines.protocol import Existing
from mesh.engines.support.scene_view import PathRefused, SceneView
from mesh.jobs.results.outputs import BadOutput, parse_output
from mesh.node.storage.volumes.mounts import resolve_inside
from mesh.services.projects.archives import extract
from mesh.services.projects.errors import BadArchive
from mesh.system import locations, paths
from mesh.system.windows.path_rules import name_problem


@pytest.fixture(autouse=True)
def like_windows(monkeypatch):
    def copy(target, place):
        target = os.path.join(os.path.dirname(place), target)
        (shutil.copytree if os.path.isdir(target) else shutil.copy)(target, place)

    monkeypatch.setattr(paths, "problem", lambda _folder, name: name_problem(name))
    monkeypatch.setattr(paths, "link", copy)
    monkeypatch.setattr(paths, "HAS_SYMLINKS", False)


def view_of(tmp_path: Path, files: dict[str, str], home: str = "/film", **more) -> SceneView:
    for name, text in {"a.blend": "", **files}.items():
        (tmp_path / "scene" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "scene" / name).write_text(text)
    return SceneView(tmp_path / "scene", FileMap(home, f"{home}/a.blend", home, **more), tmp_path)


def test_a_scene_with_a_devices_name_is_not_unpacked(tmp_path):
    entry = TreeEntry("tex/aux.png", bytes(32), 0)
    with (
        BlockStore(tmp_path / "blocks", 1 << 20) as store,
        pytest.raises(NameRefused, match=r"'tex/aux\.png'.*name AUX"),
    ):
        store.unpacker().unpack([entry], tmp_path / "scenes/one", link=False, earlier=lambda: None)
    assert list((tmp_path / "scenes").iterdir()) == []


def test_no_file_of_a_frame_is_written_if_one_has_such_a_name(tmp_path):
    payload = tmp_path / "payload"
    payload.write_bytes(b"".join(finished.pack([File("*.png", b"a"), File("con/0001.png", b"b")])))
    with pytest.raises(finished.BadFiles, match=r"'con/0001\.png' cannot be written.*name CON"):
        finished.unpack([payload], tmp_path / "out/shot.0001", Existing.REFUSE)
    assert not (tmp_path / "out").exists()


def test_an_output_with_such_a_name_is_refused_and_a_default_one_is_changed():
    with pytest.raises(BadOutput, match="does not allow ':'"):
        parse_output("/renders/12:30/a.####", "shot", (), 2)
    assert parse_output("renders", "con", (), 2).stem == "_con.####"


def test_an_uploaded_zip_with_such_a_name_is_refused(tmp_path):
    with zipfile.ZipFile(tmp_path / "film.zip", "w") as archive:
        archive.writestr("film/a.blend.", "x")
    with pytest.raises(BadArchive, match="ends in a dot"):
        extract(tmp_path / "film.zip", tmp_path / "files", 1 << 20)


def test_such_a_name_on_a_volume_is_refused(tmp_path):
    with pytest.raises(OSError, match="name NUL"):
        resolve_inside(tmp_path, "out/nul")


def test_a_view_needs_no_symbolic_links(tmp_path):
    files = {"tex/wood.png": "wood", ".mesh-files/1": "logo"}
    aliases = {"/C$/film/tex/Wood.PNG": "wood.png", "/C$/film/Gone.png": "gone.png"}
    view = view_of(tmp_path, files, "/C$/film", stored={"/D$/logo.png": ".mesh-files/1"}, aliases=aliases)
    shown = [Path(view.place(path)).read_text() for path in ("/C$/film/tex/Wood.PNG", "/D$/logo.png")]
    assert shown == ["wood", "logo"]


@pytest.mark.parametrize("path", ["/film/12:30.png", "/film/nul/a.png", "/film/..\\..\\..\\a.png"])
def test_a_view_refuses_a_path_that_would_lead_elsewhere(tmp_path, path):
    with pytest.raises(PathRefused, match="Windows"):
        view_of(tmp_path, {".mesh-files/1": ""}, stored={path: ".mesh-files/1"})


@pytest.mark.parametrize("other", ["same", "different"])
def test_two_files_share_a_place_only_if_they_are_equal(tmp_path, other):
    files, stored = {"b.png": "same", ".mesh-files/1": other}, {"/film/b.png": ".mesh-files/1"}
    if other == "same":
        assert Path(view_of(tmp_path, files, stored=stored).place("/film/b.png")).read_text() == "same"
    else:
        with pytest.raises(PathRefused, match="letter case"):
            view_of(tmp_path, files, stored=stored)


def test_a_view_refuses_a_file_whose_path_is_too_long_there(tmp_path, monkeypatch):
    """Blender has this limit even if Windows allows long paths."""
    files = {"textures/old/wood.png": ""}
    longest = len(view_of(tmp_path, files).place("/film/textures/old/wood.png"))
    monkeypatch.setattr(paths, "MAX_PROGRAM_PATH", longest)
    view_of(tmp_path, files)
    monkeypatch.setattr(paths, "MAX_PROGRAM_PATH", longest - 1)
    with pytest.raises(PathRefused, match=r"/film/textures/old/wood\.png: Blender opens paths of up to"):
        view_of(tmp_path, files)


def test_a_view_that_does_not_fit_on_the_disk_fails_only_on_this_machine(tmp_path, monkeypatch):
    def full(_target, _place):
        raise OSError(errno.ENOSPC, "no room for a copy")

    monkeypatch.setattr(paths, "link", full)
    with pytest.raises(FailedHere, match="no room for a copy"):
        view_of(tmp_path, {})


def test_a_snapshot_is_opened_beside_its_original_and_reported_as_that(tmp_path):
    scene, snapshot = tmp_path / "shot.blend", tmp_path / "unsaved"
    snapshot.write_text("new")
    opened = in_place_of(scene, snapshot)
    assert (opened.parent, opened.read_text(), scene.exists()) == (tmp_path, "new", False)
    facts = {"output": f"/out/{opened.stem}_####", "files": [str(opened)]}
    assert with_real_paths(facts, opened, scene) == {"output": "/out/shot_####", "files": [str(scene)]}


def test_the_users_own_folder_may_have_a_name_of_more_than_255_bytes(monkeypatch):
    """Windows and macOS count characters."""
    for question in ("is_dir", "is_file"):
        monkeypatch.setattr(Path, question, lambda _: False)
    folder = Path("/", "木" * 100)
    finished._check_place(folder / "shot.0001.png", folder)
    with pytest.raises(finished.FileNameRefused, match="the name is too long"):
        finished._check_place(folder / ("x" * 256), folder)


def test_a_system_that_cannot_call_openjpeg_does_not_offer_to_encode_packages(monkeypatch):
    assert len(Jpeg2000().builds({})) == 1 and Jpeg2000().choose(None, ["1"]) == "1"
    monkeypatch.setattr(locations, "can_load_linked", lambda name: False)
    assert Jpeg2000().builds({}) == ()
    with pytest.raises(NoBuild, match="needs OpenJPEG"):
        Jpeg2000().choose(None, ())
