"""Real Blender scenes that are unsaved, in a watched folder, or in an archive."""

from __future__ import annotations

import shutil
import subprocess
import zipfile
from types import SimpleNamespace

import pytest

from mesh.services.watching.status import WatchState
from tests.integration.test_commands import mesh_command
from tests.security.test_job_sources import reaches
from tests.system.test_addon import HERE, addon, channels, press
from tools.harness.processes import running_mesh

LINKING = """
import bpy, sys
bpy.ops.wm.read_factory_settings()
with bpy.data.libraries.load(sys.argv[1], link=True) as (_, linked):
    linked.materials = ["Material"]
bpy.data.objects["Cube"].active_material = linked.materials[0]
bpy.ops.wm.save_as_mainfile(filepath=sys.argv[2])
"""


@pytest.fixture(scope="module")
def unsaved(blender, tmp_path_factory):
    """A node that watches `share`, and has rendered a scene whose texture was added after it was saved."""
    folder = tmp_path_factory.mktemp("sources")
    home = folder / "ada"
    for name in ("ada", "share"):
        (folder / name).mkdir()
    (home / "mesh.toml").write_text(
        f'[engines.blender]\nprograms = ["{blender}"]\n[[watch]]\nfolder = "{folder}/share"\nsettle_seconds = 0.2\n'
    )
    with running_mesh(folder, ("ada",)) as nodes, nodes["ada"].connect() as client:
        said = press([blender, HERE / "addon_unsaved.py", addon(home, folder)], folder, {})
        yield SimpleNamespace(folder=folder, home=home, client=client, said=said)


def test_the_add_on_sends_unsaved_work_with_its_relative_paths_and_caches(unsaved):
    said, folder = unsaved.said, unsaved.folder
    assert said["trouble"] == ""
    assert (said["untouched"], said["counts as saved"], said["snapshot left"]) == (True, False, False)
    paths = {file.path for file in unsaved.client.plan(said["job"]).files}
    assert {"red.png", "shots/shot.blend"} < paths
    assert any(path.startswith("shots/blendcache_shot/") for path in paths)
    assert channels(folder / "farm/0006.png") == channels(folder / "local.png")


def test_an_archive_is_verified_and_renders_the_same_picture(unsaved):
    folder, home = unsaved.folder, unsaved.home
    archive = str(folder / "shot.zip")
    assert mesh_command(home, "archive", unsaved.said["job"], archive).returncode == 0
    assert "is intact: shot with frames 6" in mesh_command(home, "verify", archive).stdout
    with zipfile.ZipFile(archive) as opened:
        assert opened.read("frames/shot.0006.png") == (folder / "farm/0006.png").read_bytes()
        assert b"on ada: took" in opened.read("logs/0006.log")
    again = mesh_command(home, "submit", archive, "-o", str(folder / "again"))
    assert again.returncode == 0, again.stderr
    assert channels(folder / "again/shot.0006.png") == channels(folder / "local.png")


def test_a_watched_scene_reaches_no_library_or_output_outside(unsaved, blender):
    folder, share = unsaved.folder, unsaved.folder / "share"
    subprocess.run(
        [blender, "-c", LINKING, folder / "film/shots/shot.blend", share / "links.blend"], check=True
    )
    shutil.copytree(folder / "film", share / "film")
    jobs = ('file = "links.blend"', 'file = "film/shots/shot.blend"\nscene-output = true')
    (share / "farm").symlink_to(folder / "farm")
    (share / "job.toml").write_text("".join(f"[[job]]\n{keys}\n" for keys in jobs))
    library, output = reaches(unsaved, share / "job.toml", WatchState.REFUSED).errors
    assert "a file elsewhere: //../film/shots/shot.blend" in library
    assert "leads outside" in output
