"""The extension that carries the node, in a Blender that has no `mesh` on its PATH."""

from __future__ import annotations

import os
import subprocess
import sys
import zipfile
from contextlib import suppress

import OpenImageIO
import pytest

from mesh.api.errors import NoNode
from mesh.bundling.platforms import AddonPlatform
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.node.storage.folder_lock import occupant
from tests.integration.test_commands import mesh_command
from tests.support.soak import few
from tests.system.conftest import blender_or_skip
from tests.system.extensions import LOCAL, as_version, build, until
from tests.system.test_addon import HERE, press
from tools.harness.processes import running_mesh
from tools.harness.system_blender import NEWEST, USUAL


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    with running_mesh(tmp_path_factory.mktemp("farm"), ("ada",), {"ada": ("--no-render",)}) as nodes:
        yield nodes["ada"]


@pytest.fixture(scope="module")
def archive(tmp_path_factory):
    folder = tmp_path_factory.mktemp("build")
    return build(sys.executable, AddonPlatform.LINUX, folder)


@pytest.fixture
def home(tmp_path):
    """The artist's data folder. The node that the extension starts there is stopped afterwards."""
    paths = Paths.locate({"MESH_HOME": str(tmp_path / "Änne's data")})
    paths.home.mkdir()
    paths.config_file.write_text(LOCAL)
    yield paths
    with suppress(NoNode), Client.connect(paths) as client:
        client.leave()
    until(lambda: occupant(paths.home) is None)


def validate(blender, archive):
    (tool,) = blender.parents[1].glob(
        "lib/*/site-packages/bpy/*/scripts/addons_core/bl_pkg/cli/blender_ext.py"
    )
    done = subprocess.run((blender, tool, "validate", archive), capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "Success" in done.stdout, done.stdout + done.stderr


def in_blender(blender, folder, home, *arguments):
    folder.mkdir()
    environment = {"MESH_HOME": str(home.home), "PATH": str(folder), "HOME": str(folder)}
    return press([blender, HERE / "addon_extension.py", *arguments], folder, environment)


def test_blender_validates_it(archive):
    for version in (USUAL, NEWEST):
        validate(blender_or_skip(version), archive)


def test_a_second_build_needs_no_index_and_writes_the_same_file(archive, tmp_path):
    again = mesh_command(archive.parent / "home", "addon", "--standalone", "-o", str(tmp_path / "again.zip"))

    assert (again.returncode, again.stderr) == (0, "")
    assert (tmp_path / "again.zip").read_bytes() == archive.read_bytes()


@pytest.mark.parametrize("upgraded_in", few([USUAL, NEWEST], 1))
def test_an_artist_joins_and_renders_and_neither_an_upgrade_nor_removal_loses_a_job(
    archive, admin, blender, home, tmp_path, upgraded_in
):
    with admin.connect() as client:
        code, address = client.invite(1, 1.0), next(one.address for one in client.status().nodes if one.is_me)

    said = in_blender(blender, tmp_path / "first", home, "join", archive, tmp_path, code, address)

    assert ["“Allow Online Access”" in refusal for refusal in said["offline"]] == [True, True]
    assert "invite code" in said["wrong code"]
    assert (said["on path"], said["visible"], said["asked"]) == (None, [], False)
    assert OpenImageIO.ImageBuf(str(tmp_path / "frame.exr")).get_pixels().max() > 0.1
    with Client.connect(home) as client:  # Blender has ended
        before = client.program()
        (me,) = (node for node in client.status().nodes if node.is_me)
        offers = {name: has for name, _, has in me.builds}
        assert "builtin" not in offers and "unsandboxed" not in offers["blender"]
        assert client.job(said["animation"]).status.frames_done == 0

    newer = as_version(archive, "99.0.0", tmp_path / "newer.zip")
    later = in_blender(blender_or_skip(upgraded_in), tmp_path / "later", home, "upgrade", newer, archive)

    upgraded, after_older_extension = later["programs"]
    assert (upgraded["version"], later["removed"]) == ("99.0.0", True)
    assert upgraded["pid"] != before.pid
    assert after_older_extension == upgraded
    with Client.connect(home) as client:
        client.free()
        until(lambda: client.job(said["animation"]).status.frames_delivered == 2)
        assert client.frame_thumbnail(said["animation"], 1).startswith(b"\xff\xd8")
    assert sorted(os.listdir(tmp_path / "out")) == ["0001.png", "0002.png"]


def test_a_runtime_builds_the_same_extension_and_those_of_other_platforms(archive, blender, tmp_path):
    zipfile.ZipFile(archive).extractall(tmp_path / "extension")
    unpack = (blender, "-I", tmp_path / "extension/unpack.py", tmp_path / "extension", tmp_path / "runtime")
    subprocess.run(unpack, check=True)

    for platform in AddonPlatform:
        built = build(tmp_path / "runtime/bin/python", platform, tmp_path)

        validate(blender, built)
        assert built.stat().st_size < 35e6
    assert (tmp_path / AddonPlatform.LINUX.file_name).read_bytes() == archive.read_bytes()
