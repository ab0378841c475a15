"""The extension for Windows, in Blender for Windows."""

import os
import sys
from pathlib import Path

import OpenImageIO

from mesh.bundling.platforms import AddonPlatform
from mesh.config.paths import Paths
from tests.system.extensions import LOCAL, as_version, build, for_wine, until
from tests.system.test_addon import printed_json
from tools.harness.processes import running_mesh
from tools.wine.machine import blender_python
from tools.wine.nodes import WindowsClient

SCRIPT = Path(__file__).parents[1] / "addon_extension.py"


def test_an_artist_agrees_renders_and_upgrades(windows, tmp_path):
    archive = for_wine(build(sys.executable, AddonPlatform.WINDOWS, tmp_path), tmp_path / "wine.zip")
    (user,) = windows.drive_c.glob("users/*/AppData/Local")
    home, project = user / "mesh", windows.drive_c / "Änne's shots"
    for folder in (home, project):
        folder.mkdir(mode=0o700)  # Wine derives access lists from the mode
    (home / "mesh.toml").write_text(LOCAL)

    def in_blender(*arguments):
        done = windows.run(blender_python(), SCRIPT, *arguments, environment={"MESH_HOME": ""}, timeout=900)
        return printed_json(done)

    with running_mesh(tmp_path, ("ada",), {"ada": ("--no-render",)}) as nodes:
        with nodes["ada"].connect() as admin:
            code, address = admin.invite(1, 1.0), admin.status().nodes[0].address

        said = in_blender("join", archive, project, code, address)
        later = in_blender("upgrade", as_version(archive, "99.0.0", tmp_path / "newer.zip"), archive)

        assert said["asked"]
        assert OpenImageIO.ImageBuf(str(project / "frame.exr")).get_pixels().max() > 0.1
        assert [program["version"] for program in later["programs"]] == ["99.0.0", "99.0.0"]
        assert later["removed"]
        with WindowsClient(Paths(home, home)) as client:
            client.free()
            until(lambda: client.job(said["animation"]).status.frames_delivered == 2)
        assert sorted(os.listdir(project / "out")) == ["0001.png", "0002.png"]
