"""Download everything that the manual's installation commands need, so that system tests can run them offline."""

from __future__ import annotations

import functools
import hashlib
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import platformdirs

import mesh
from mesh.bundling.downloads import WheelCache
from mesh.bundling.platforms import AddonPlatform
from mesh.bundling.targets import PYTHONS, WheelTarget
from mesh.bundling.wheels import requirements
from tools.harness.system_blender import USUAL

ROOT = Path(mesh.__file__).parent.parent
_PIPX = ("pip", "setuptools", "wheel", "build")
"""What pipx installs for itself, and the tool that builds our wheel."""
_BLENDER = (f"bpy=={USUAL}.*", "numpy<2")
"""What `mesh engines install blender` asks for. It has its own environment, and another numpy than ours."""


def prepare() -> Path:
    """Return a folder of wheels for `PIP_FIND_LINKS`. This needs the network only if the requirements have changed."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    constraints = ROOT / "constraints.txt"
    extras = project["project"]["optional-dependencies"]
    ours = (*project["project"]["dependencies"], *extras["denoise"], *extras["movie"], *extras["schemas"])
    tools = (*project["build-system"]["requires"], *_PIPX)
    key = hashlib.sha256(repr((ours, tools, _BLENDER, constraints.read_bytes())).encode()).hexdigest()

    folder = platformdirs.user_cache_path("mesh-tests") / "wheels"
    stamp = f"{key}.complete"
    if not (folder / stamp).exists():
        fresh = folder.with_name("wheels.unfinished")  # a failed download must not cost the old wheels
        download = (sys.executable, "-m", "pip", "download", "--quiet", "--dest", str(fresh))
        subprocess.run((*download, "--constraint", str(constraints), *ours, *tools), check=True)
        subprocess.run((*download, *_BLENDER), check=True)
        (fresh / stamp).touch()
        shutil.rmtree(folder, ignore_errors=True)
        fresh.rename(folder)
    return folder


@functools.cache
def prepare_extension() -> Path:
    """Return a folder with the wheels of the Blender extension for all platforms. It needs the network only for new ones."""
    folder = platformdirs.user_cache_path("mesh-tests") / "extension-wheels"
    cache = WheelCache(folder, print)
    for platform in AddonPlatform:
        for python in PYTHONS:
            cache.resolve(requirements(), WheelTarget(platform, python))
    return folder
