"""The extension for Windows, in Blender for Windows. Its Python has the old C++ runtime of Blender 4.2."""

import io
import os
import re
import struct
import sys
import zipfile
from pathlib import Path

import OpenImageIO
import pytest

from mesh.bundling.platforms import AddonPlatform
from mesh.config.paths import Paths
from tests.system.extensions import LOCAL, as_version, build, for_wine, until
from tests.system.test_addon import printed_json
from tools.harness.processes import running_mesh
from tools.wine.machine import blender_python
from tools.wine.nodes import WindowsClient

SCRIPT = Path(__file__).parents[1] / "addon_extension.py"
CPP_LIBRARY = re.compile(rb"(?:msvcp|concrt|vcomp)140\w*\.dll")


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    return build(sys.executable, AddonPlatform.WINDOWS, tmp_path_factory.mktemp("extension"))


def binaries_in(extension):
    for wheel_name in (name for name in extension.namelist() if name.endswith(".whl")):
        with zipfile.ZipFile(io.BytesIO(extension.read(wheel_name))) as wheel:
            yield from (
                (name, wheel.read(name)) for name in wheel.namelist() if name.endswith((".dll", ".pyd"))
            )


def linker_version(binary):
    (header,) = struct.unpack_from("<I", binary, 0x3C)
    return struct.unpack_from("BB", binary, header + 26)


def test_the_cpp_runtime_suits_every_library_that_needs_one(built):
    with zipfile.ZipFile(built) as extension:
        runtime, binaries = extension.read("crt/msvcp140.dll"), dict(binaries_in(extension))
    minor, major = struct.unpack_from("<HH", runtime.partition(b"\xbd\x04\xef\xfe")[2], 4)
    needs = {name: set(CPP_LIBRARY.findall(binary.lower())) for name, binary in binaries.items()}

    assert set().union(*needs.values()) == {b"msvcp140.dll"}
    assert max(linker_version(binaries[name]) for name in needs if needs[name]) <= (major, minor)


def test_an_artist_agrees_denoises_renders_and_upgrades(windows, built, tmp_path):
    archive = for_wine(built, tmp_path / "wine.zip")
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

        said = in_blender("join", archive, project, code, address, "denoised")
        later = in_blender("upgrade", as_version(archive, "99.0.0", tmp_path / "newer.zip"), archive)

        assert said["asked"]
        assert OpenImageIO.ImageBuf(str(project / "frame.exr")).get_pixels().max() > 0.1
        assert [program["version"] for program in later["programs"]] == ["99.0.0", "99.0.0"]
        assert later["removed"]
        with WindowsClient(Paths(home, home)) as client:
            client.free()
            until(lambda: client.job(said["animation"]).status.frames_delivered == 2)
        assert sorted(os.listdir(project / "out")) == ["0001.png", "0002.png"]
