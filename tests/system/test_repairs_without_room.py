"""A repair that does not fit on one machine's disk is no fault of the scene, and leaves nothing behind."""

import subprocess
from pathlib import Path

import pytest

import mesh.engines.blender
from mesh.engines.blender import Blender
from mesh.engines.blender.builds import BuildLocation
from mesh.engines.blender.inside.blend_bytes import plain_size
from mesh.engines.blender.program import BlenderFailed, Program
from mesh.engines.blender.settings import BakeOptions, Options
from mesh.engines.contract import Build, Scene
from mesh.engines.file_map import FileMap
from mesh.engines.support.scene_view import NoRoomForView, SceneView
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.node.storage.free_space import free_floor
from tests.system.test_blender_sampling import Watcher

SAVE = """
import bpy, os, sys
folder = sys.argv[1]
for name, library in (("prop", None), ("set", "prop"), ("shot", "set")):
    bpy.ops.wm.read_factory_settings()
    if library:
        with bpy.data.libraries.load(f"{folder}/{library}.blend", link=True) as (_, wanted):
            wanted.collections = ["Collection"]
        bpy.data.collections["Collection", None].children.link(wanted.collections[0])
    bpy.ops.wm.save_as_mainfile(filepath=f"{folder}/{name}.blend", compress=True, relative_remap=False)
os._exit(0)
"""
REPAIR = """
import errno, os, shutil, sys, bpy
sys.path.append(sys.argv[1])
from inside import relocate
file, root, total, free, quota = *sys.argv[2:4], *map(int, sys.argv[4:])
written, copy_with_paths = [], relocate.copy_with_paths

def copy_within_quota(*arguments):
    copy_with_paths(*arguments)
    written.append(arguments)
    if len(written) > quota:
        raise OSError(errno.EDQUOT, os.strerror(errno.EDQUOT))

shutil.disk_usage = lambda _: (total, total - free, free)
relocate.copy_with_paths = copy_within_quota
try:
    relocate.repair_links(file, root, absolute=True)
except RuntimeError as error:
    print(error)
print("written:", len(written), flush=True)
os._exit(0)
"""
DISK_BYTES = 10**10
BAKE = BakeOptions(("cloth",), 1, 2)


@pytest.fixture(scope="module")
def project(blender, tmp_path_factory):
    """The shot and the set each link a library by an absolute path."""
    folder = tmp_path_factory.mktemp("project")
    subprocess.run((blender, "-I", "-c", SAVE, folder), check=True, capture_output=True)
    return folder


@pytest.mark.parametrize(
    ("lacking", "quota", "printed", "kept"),
    [
        (0, 2, ["written: 2"], ["set.blend", "shot.blend"]),
        (1, 2, ["No space left on device", "written: 0"], []),
        (0, 1, ["quota exceeded", "written: 2"], []),
    ],
)
def test_copies_are_made_only_if_all_fit_and_the_node_can_still_work(
    blender, project, tmp_path, lacking, quota, printed, kept
):
    view = SceneView(project, FileMap(str(project), f"{project}/shot.blend", str(project)), tmp_path)
    copies = plain_size(project / "shot.blend") + plain_size(project / "set.blend")
    free = 2 * copies + free_floor(DISK_BYTES) - lacking  # as much again is left for frames
    arguments = (
        *mesh.engines.blender.__path__,
        view.place(view.map.scene),
        view.root,
        DISK_BYTES,
        free,
        quota,
    )

    done = subprocess.run(
        (blender, "-I", "-c", REPAIR, *map(str, arguments)), check=True, capture_output=True, text=True
    )

    found = [file for file in Path(view.root).rglob("*.blend*") if not file.is_symlink()]
    found = [file for file in found if not file.resolve().is_relative_to(project)]
    assert [text for text in printed if text not in done.stdout] == []
    assert sorted(file.name for file in found) == kept
    assert sum(file.stat().st_size for file in found) == (copies if kept else 0)


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        (Options(), "[Errno 122] Disk quota exceeded"),
        (Options(bake=BAKE), "[Errno 28] No space left on device"),
        (Options(bake=BAKE, bakes_only=True), "[WinError 112] There is not enough space on the disk"),
    ],
    ids=["render", "behind a bake", "bake"],
)
def test_every_kind_of_job_blames_the_machine(blender, project, tmp_path, monkeypatch, options, reason):
    def ask(program, *_arguments, **_keywords):
        program.close()
        raise BlenderFailed(reason=reason)

    monkeypatch.setattr(Program, "ask", ask)
    build = Build("5.3", str(BuildLocation(str(blender), ())))
    scene = Scene(project, "shot.blend", (1, 2), Picture(48, 32), options, build, 1, tmp_path, tmp_path)

    with pytest.raises(NoRoomForView, match="too little disk space"):
        Blender().open(scene).render(Unit(1, 0, 1), Watcher())
