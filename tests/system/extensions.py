"""Builds extensions for the tests, without a network."""

import io
import json
import os
import shutil
import subprocess
import sys
import zipfile

import mesh
from mesh.bundling.addon_files import write_zip
from mesh.bundling.platforms import AddonPlatform
from mesh.config.extension import builds_folder
from mesh.system import locks
from tests.support.real_nodes import PATIENCE
from tools.harness.netns_mesh import wait_until
from tools.wheelhouse import prepare_extension

LOCAL = "threads = 1\n[listen]\nhost = '127.0.0.1'\nport = 0\n[discovery]\nenabled = false\n"


def until(reached):
    wait_until(reached, PATIENCE, 0.1, lambda: "timed out")


def build(python, platform, folder):
    """pip uses the wheels that were downloaded beforehand as its index. Each run of pip takes a second, so only one is left to it."""
    cache = builds_folder(folder / "home") / "wheels"
    if not cache.exists():
        shutil.copytree(prepare_extension(), cache, ignore=shutil.ignore_patterns("blake3-*-cp314-*"))
    index = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(prepare_extension())}
    command = (python, "-P", "-m", "mesh.cli", "addon", "--standalone", "--platform", platform)
    subprocess.run(
        command, cwd=folder, env={**os.environ, **index, "MESH_HOME": str(folder / "home")}, check=True
    )
    return folder / platform.file_name


def linux_extension(tmp_path_factory):
    """Build it once for all workers of a run."""
    base = tmp_path_factory.getbasetemp()
    folder = (base.parent if "PYTEST_XDIST_WORKER" in os.environ else base) / "linux-extension"
    folder.mkdir(exist_ok=True)
    with (folder / "lock").open("w") as lock:
        locks.acquire(lock.fileno())
        archive = folder / AddonPlatform.LINUX.file_name
        return archive if archive.exists() else build(sys.executable, AddonPlatform.LINUX, folder)


def check_archive(blender, archive):
    validate(blender, archive)
    assert any("cp314" in name for name in zipfile.ZipFile(archive).namelist())
    assert archive.stat().st_size < 45e6


def validate(blender, archive):
    (tool,) = blender.parents[1].glob(
        "lib/*/site-packages/bpy/*/scripts/addons_core/bl_pkg/cli/blender_ext.py"
    )
    done = subprocess.run((blender, tool, "validate", archive), capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "Success" in done.stdout, done.stdout + done.stderr


def _members(file):
    with zipfile.ZipFile(file) as opened:
        return {name: opened.read(name) for name in opened.namelist()}


def _edited(wheel, name, old, new):
    files, edited = _members(io.BytesIO(wheel)), io.BytesIO()
    assert old in files[name]
    write_zip(edited, {**files, name: files[name].replace(old, new)})
    return edited.getvalue()


def as_version(archive, version, output):
    """Write the same extension as a later release."""
    files, own = _members(archive), f"wheels/render_mesh-{mesh.__version__}-py3-none-any.whl"
    old, new = f'"{mesh.__version__}"'.encode(), f'"{version}"'.encode()
    files[own] = _edited(files[own], "mesh/__init__.py", old, new)
    files["blender_manifest.toml"] = files["blender_manifest.toml"].replace(old, new)
    files["bundle.json"] = json.dumps(
        {**json.loads(files["bundle.json"]), "version": version, "build": "later"}
    ).encode()
    write_zip(output, files)
    return output


def for_wine(archive, output):
    """Write the extension with the change to trio that `tools/wine/install.py` explains."""
    files = _members(archive)
    (trio,) = (name for name in files if name.startswith("wheels/trio-"))
    change = b"WSAIoctls.SIO_BSP_HANDLE_SELECT", b"WSAIoctls.SIO_BASE_HANDLE"
    write_zip(output, {**files, trio: _edited(files[trio], "trio/_core/_io_windows.py", *change)})
    return output
