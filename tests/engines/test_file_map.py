"""A job's file map, the view of its files that Blender gets, and what follows when Blender does not find a file."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from dataclasses import asdict, replace
from pathlib import Path

import pytest

from mesh.blocks.tree import TreeEntry, check_tree
from mesh.config.paths import Paths
from mesh.engines import file_map as file_maps
from mesh.engines.blender.file_monitor import FileMonitor
from mesh.engines.blender.inside.disk import Spellings, image_number, numbered_like
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Build, FailedHere, Scene
from mesh.engines.file_map import (
    MAP_FILE,
    BadFileMap,
    FileMap,
    FilesNotUploaded,
    TreeNames,
    decode_map,
    take_inventory,
)
from mesh.engines.sandbox.gpu_cache import JOB_CACHE
from mesh.engines.sandbox.launch import node_environment
from mesh.engines.support.scene_view import SceneView
from mesh.model.traits import Picture
from mesh.scenes.folder import NotOfScene
from mesh.system import processes

FILM = FileMap(
    "/film/shot",
    "/film/shot/a.blend",
    "/film",
    absent=["/film/shot/gone.png", "/film/plate_#.jp2"],
    probed=["/film/shot/blendcache_a"],
)


class Warnings(list):
    warn = list.append


def monitored(
    tmp_path: Path, file_map: FileMap | None = FILM, *, is_loading=True, **options
) -> tuple[FileMonitor, SceneView]:
    """A monitor whose Blender has begun to open a scene with one texture."""
    folder, work = tmp_path / "scene", tmp_path / "work"
    (folder / "tex").mkdir(parents=True)
    work.mkdir()
    for name in ("a.blend", "tex/wood.png"):
        (folder / name).write_text(name)
    if file_map:
        (folder / MAP_FILE).write_bytes(file_map.encode())
    monitor = FileMonitor(work)
    view = monitor.open(
        Scene(folder, "a.blend", (1,), Picture(1, 1), Options(**options), Build(""), 1, work, work)
    )
    if is_loading:
        monitor.accessed(view.place(view.map.scene), named="/", opens=True)
    return monitor, view


def outcome(monitor: FileMonitor) -> str:
    warnings = Warnings()
    try:
        with monitor.judging(warnings):
            pass
    except FilesNotUploaded as error:
        return f"waits for {' '.join(error.paths)}"
    return "reported" if warnings else "harmless"


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("VIEW/film/shot/tex/wood.png", "harmless"),
        ("/film/shot/tex/wood.png", "harmless"),
        ("VIEW/film/shot/track.csv", "waits for /film/shot/track.csv"),
        ("VIEW/film/shot/../data/track.csv", "waits for /film/data/track.csv"),
        ("SCENE/track.csv", "waits for /film/shot/track.csv"),
        ("/mnt/assets/tree.obj", "waits for /mnt/assets/tree.obj"),
        ("VIEW/film/shot/a\x1b[2J", "waits for /film/shot/a?[2J"),
        ("VIEW/film/shot/gone.png", "reported"),
        ("VIEW/film/plate_0007.jp2", "reported"),
        ("VIEW/film/shot/blendcache_a/cloth_000009_00.bphys", "harmless"),
        ("VIEW/film/shot/blendcache_a/notes.csv", "waits for /film/shot/blendcache_a/notes.csv"),
        ("VIEW/film/.blender_project", "harmless"),
        ("/usr/share/no-such-driver/settings.json", "harmless"),
        ("/home/ada/.config/no-such-settings", "harmless"),
        ("/somewhere/libcuda.so.1", "harmless"),
        ("/home/builder/build_linux/deps_x64/Release/libheif/lib/libheif", "harmless"),
        ("/home/builder/film/tree.obj", "waits for /home/builder/film/tree.obj"),
    ],
)
def test_what_follows_from_looking_for_a_file(tmp_path: Path, path: str, expected: str) -> None:
    monitor, view = monitored(tmp_path)
    path = path.replace("VIEW", view.root).replace("SCENE", view.folder)

    monitor.accessed(path, named=path, opens=True)

    assert outcome(monitor) == expected


@pytest.mark.parametrize("home", ["/srv/mesh", "/film/farm"])
def test_the_nodes_caches_are_no_files_of_the_scene(tmp_path, monkeypatch, home):
    for name, value in node_environment(Paths(Path(home), Path(home)), {}).items():
        monkeypatch.setenv(name, value)
    monitor, _ = monitored(tmp_path)

    for name in ("mesa/index", "cuda/0/1", "optix/optix7cache.db", "cycles/kernels/a.cubin"):
        path = f"{home}/engines/gpu-cache/5f3a/{name}"
        monitor.accessed(path, named=path, opens=True)
    monitor.accessed(f"{home}/assets/tree.obj", named="/", opens=True)

    assert outcome(monitor) == f"waits for {home}/assets/tree.obj"


@pytest.mark.parametrize(
    ("path", "is_drivers"),
    [
        ("/studio/lib/cl.cfg", True),
        ("/studio/lib/../clbltfnshared.rtl", True),
        ("/studio/etc/driver.conf", True),
        ("/studio/rocm/amdgcn/bitcode/ocml.bc", True),
        ("/studio/wood.png", False),
        ("/studio/library/tree.obj", False),
    ],
)
def test_a_drivers_files_are_no_files_of_the_scene(tmp_path, monkeypatch, path, is_drivers):
    monkeypatch.setenv("LD_LIBRARY_PATH", "/studio/lib:/")
    monkeypatch.setenv("ROCM_PATH", "/studio/rocm")
    monitor, _ = monitored(tmp_path)

    monitor.accessed(path, named=path, opens=True)

    assert outcome(monitor) == ("harmless" if is_drivers else f"waits for {path}")


def test_a_cache_is_recognised_by_its_real_path_too(tmp_path, monkeypatch):
    (tmp_path / "home").symlink_to("/data/mesh")
    monkeypatch.setenv(JOB_CACHE, str(tmp_path / "home/cache"))
    monitor, _ = monitored(tmp_path)

    monitor.accessed("/data/mesh/cache/mesa/index", named="/", opens=True)

    assert outcome(monitor) == "harmless"


def test_later_frames_wait_too_because_blender_looks_only_once(tmp_path: Path) -> None:
    monitor, _ = monitored(tmp_path)
    monitor.accessed("/film/x.obj", named="/film/x.obj", opens=True)

    assert [outcome(monitor), outcome(monitor)] == ["waits for /film/x.obj"] * 2
    with pytest.raises(FilesNotUploaded), monitor.judging(Warnings()):
        raise FailedHere(reason="Blender crashed")


def test_a_job_from_the_last_release_never_waits_because_its_submitter_would_not_answer(
    tmp_path: Path,
) -> None:
    monitor, _ = monitored(tmp_path, None)

    monitor.accessed("/film/x.obj", named="/film/x.obj", opens=True)

    assert [outcome(monitor), outcome(monitor)] == ["reported", "harmless"]


def test_a_job_that_needs_its_map_is_not_rendered_without_it(tmp_path: Path) -> None:
    with pytest.raises(BadFileMap):
        monitored(tmp_path, None, needs_file_map=True)


def test_a_script_that_lists_a_partly_uploaded_folder_is_reported(tmp_path: Path) -> None:
    home = tmp_path / "home"
    (home / "tex").mkdir(parents=True)
    for name in ("a.blend", "tex/wood.png", "tex/stone.png"):
        (home / name).touch()
    inventory = take_inventory([str(home)])
    monitor, view = monitored(tmp_path, FileMap(str(home), f"{home}/a.blend", str(home), inventory=inventory))

    monitor.hear("listed", view.place(str(home)))
    assert outcome(monitor) == "harmless"
    monitor.hear("listed", view.place(f"{home}/tex"))
    assert outcome(monitor) == "reported"


def test_an_inventory_leaves_the_content_of_a_mount_to_the_submitter(tmp_path, monkeypatch) -> None:
    for name in ("film/nas", "film/tex"):
        (tmp_path / name).mkdir(parents=True)
    (tmp_path / "link").symlink_to(tmp_path / "film")
    monkeypatch.setattr(
        "mesh.system.real_paths.resources.mount_points", lambda: ["/", f"{tmp_path}/film/nas"]
    )

    file_map = replace(FILM, inventory=take_inventory([f"{tmp_path}/link"]))

    assert [file_map.lacks(f"{tmp_path}/link/{name}/a.png") for name in ("nas", "tex")] == [False, True]


def run_watched(monitor: FileMonitor, code: str, *before: str) -> str:
    with monitor.new_watch().starting() as (prefix, inherited):
        command = (*before, *prefix, sys.executable, "-I", "-S", "-c", code)
        child = processes.start(command, stdout=subprocess.PIPE, inherit=inherited)
    return child.communicate()[0].decode()


def test_a_real_program_is_served_uploaded_files_and_nothing_else(tmp_path: Path) -> None:
    monitor, view = monitored(tmp_path, is_loading=False)  # Python misses files of its own while it starts
    (tmp_path / "private").write_text("secret")
    os.symlink(tmp_path / "private", view.place("/film/planted"))
    code = f"""if True:
        import os
        open({view.place(view.map.scene)!r})
        wood = "/film/shot/tex/wood.png"
        print(open(wood).read(), os.path.getsize(wood), os.access(wood, os.R_OK), os.listdir("/film/shot/tex"))
        print(os.path.exists("/film/planted"), os.path.exists("/film/track.csv"))
    """

    printed = run_watched(monitor, code)

    assert printed == "tex/wood.png 12 True ['wood.png']\nFalse False\n"
    assert outcome(monitor) == "waits for /film/track.csv"


def test_without_a_listener_the_program_runs_and_the_user_is_told(tmp_path: Path) -> None:
    """A process can have only one listener, as in some containers."""
    monitor, _ = monitored(tmp_path)
    code = f"""if True:
        import sys; sys.path[:0] = {sys.path!r}
        from mesh.system import file_access, processes
        watch = file_access.watch(None)
        with watch.starting() as (prefix, inherited):
            child = processes.start((*prefix, "true"), inherit=inherited)
        print(child.wait(), watch.problem)
    """
    assert run_watched(monitor, code).startswith("0 the system refuses a seccomp listener (")

    monitor, _ = monitored(tmp_path / "second")
    monitor.new_watch().problem = "the system refuses a seccomp listener"
    assert outcome(monitor) == "reported"


def test_names_that_a_tree_cannot_have_are_replaced_and_shown_again_in_the_view(tmp_path: Path) -> None:
    paths = [
        f"/film/{name}" for name in ("a.blend", "12:30.png", "t.png", "T.png", "t.PNG/b", "end.", MAP_FILE)
    ]
    paths.append("/elsewhere/c")
    tree = TreeNames("/film")
    names = [tree.add(path) for path in paths]
    for path, name in zip(paths, names, strict=True):
        (tmp_path / "scene" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "scene" / name).write_text(path)

    view = SceneView(tmp_path / "scene", FileMap("/film", paths[0], "/film", tree.stored), tmp_path)

    assert check_tree(TreeEntry(name, bytes(32), 1) for name in (*names, MAP_FILE))
    assert [name for name in names if not name.startswith(".")] == ["a.blend", "t.png"]
    assert [Path(view.place(path)).read_text() for path in paths] == paths


def test_a_map_cannot_name_files_outside_the_scene(tmp_path: Path) -> None:
    with pytest.raises(NotOfScene):
        monitored(tmp_path, replace(FILM, stored={"/film/key": "../../key"}))


@pytest.mark.parametrize(
    "change",
    [
        {"home": "film"},
        {"scene": "/../a"},
        {"stored": []},
        {"absent": "abc"},
        {"probed": [1]},
        {"aliases": {"/a": "\0"}},
    ],
    ids=str,
)
def test_a_malformed_map_is_refused(change: dict) -> None:
    assert decode_map(json.dumps(asdict(FILM) | {"later": 1}).encode()) == FILM
    with pytest.raises(BadFileMap):
        decode_map(json.dumps(asdict(FILM) | change).encode())


def test_an_inventory_knows_what_is_absent_only_in_folders_that_it_lists_whole(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(file_maps, "MAX_LISTED", 4)
    (tmp_path / "large").mkdir()
    for name in ("Track.csv", "large/1", "large/2", "large/3"):
        (tmp_path / name).touch()

    file_map = replace(FILM, inventory=take_inventory([str(tmp_path)]))

    asked = ("track.CSV", "other.csv", "none/deep/x", "large/9", "../x")
    lacks = [file_map.lacks(os.path.normpath(tmp_path / name)) for name in asked]
    assert lacks == [False, True, True, False, False]
    assert b"Track" not in file_map.encode()


def test_another_spelling_is_used_only_if_it_is_the_only_one(tmp_path: Path) -> None:
    for name in ("gr\u00fcn.png", "twin.png", "Twin.png"):
        (tmp_path / name).touch()
    spellings = Spellings()

    found = [spellings.resolve(f"{tmp_path}/{name}") for name in ("GRU\u0308N.png", "TWIN.png", "Twin.png")]

    assert [os.path.basename(path) for path in found] == ["gr\u00fcn.png", "TWIN.png", "Twin.png"]
    assert spellings.aliases == {f"{tmp_path}/GRU\u0308N.png": "gr\u00fcn.png"}


def test_a_sequence_is_numbered_before_its_extension(tmp_path: Path) -> None:
    for name in ("v2_001.jp2", "v2_002.jp2", "v2_005.jp2", "v3_003.jp2", "v2_004.jp3"):
        (tmp_path / name).touch()

    sequence = numbered_like(f"{tmp_path}/v2_001.jp2", Spellings())

    assert ([number for number, _ in sequence.files], sequence.gaps()) == ([1, 2, 5], [(3, 4)])


@pytest.mark.parametrize(("cyclic", "numbers"), [(False, [10, 10, 11, 12, 12]), (True, [11, 12, 11, 12, 11])])
def test_the_image_that_a_frame_shows(cyclic: bool, numbers: list[int]) -> None:
    assert [image_number(frame, 3, 2, 10, cyclic) for frame in range(1, 6)] == numbers
