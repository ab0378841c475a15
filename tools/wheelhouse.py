"""Download everything that the manual's installation commands need, so that system tests can run them offline."""

from __future__ import annotations

import functools
import hashlib
import shutil
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterable, Mapping
from pathlib import Path
from urllib.parse import unquote

import platformdirs
from packaging.requirements import Requirement
from packaging.utils import parse_wheel_filename

import mesh
from mesh.bundling.cpp_runtime import source_wheel
from mesh.bundling.downloads import LEFT_OUT, WheelCache
from mesh.bundling.platforms import AddonPlatform
from mesh.bundling.targets import PYTHONS, WheelTarget
from mesh.bundling.wheels import requirements
from tools.harness.system_blender import USUAL

ROOT = Path(mesh.__file__).parent.parent
_CONSTRAINTS = ROOT / "constraints.txt"
_DOWNLOAD = (sys.executable, "-m", "pip", "download", "--quiet", "--dest")
_PIPX = ("pip", "setuptools", "wheel", "build")
"""What pipx installs for itself, and the tool that builds our wheel."""
_BLENDER = (f"bpy=={USUAL}.*", "numpy<2")
"""What `mesh engines install blender` asks for. It has its own environment, and another numpy than ours."""


def prepare() -> Path:
    """Return a folder of wheels for `PIP_FIND_LINKS`. This needs the network only if the requirements have changed."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    extras = project["project"]["optional-dependencies"]
    ours = (*project["project"]["dependencies"], *extras["denoise"], *extras["movie"], *extras["schemas"])
    tools = (*project["build-system"]["requires"], *_PIPX)
    key = hashlib.sha256(repr((ours, tools, _BLENDER, _CONSTRAINTS.read_bytes())).encode()).hexdigest()

    folder = platformdirs.user_cache_path("mesh-tests") / "wheels"
    stamp = f"{key}.complete"
    if not (folder / stamp).exists():
        fresh = folder.with_name("wheels.unfinished")  # a failed download must not cost the old wheels
        _download(_locate((*ours, *tools)), fresh)
        subprocess.run((*_DOWNLOAD, fresh, *_BLENDER), check=True)
        (fresh / stamp).touch()
        shutil.rmtree(folder, ignore_errors=True)
        fresh.rename(folder)
    return folder


@functools.cache
def prepare_extension() -> Path:
    """Return a folder with the wheels of the Blender extension for all platforms. It needs the network only for new ones."""
    folder = platformdirs.user_cache_path("mesh-tests") / "extension-wheels"
    targets = [WheelTarget(platform, python) for platform in AddonPlatform for python in PYTHONS]
    if not folder.exists():
        _prefetch(folder, targets)
    cache = WheelCache(folder, print)
    for target in targets:
        cache.resolve(requirements(), target)
    source_wheel(cache)
    return folder


def _prefetch(folder: Path, targets: Iterable[WheelTarget]) -> None:
    """Download what `WheelCache` will look for. It fetches anything that is missing afterwards."""
    wanted = [line for line in requirements() if Requirement(line).name.lower() not in LEFT_OUT]
    urls = _locate((line for line in wanted if "extra ==" not in line), "--universal")
    for target in targets:
        suitable = [name for name in urls if parse_wheel_filename(name)[3] & target.supported_tags]
        skipped = LEFT_OUT | {_project(name) for name in suitable if (folder / name).exists()}
        if missing := {name: urls[name] for name in suitable if _project(name) not in skipped}:
            platforms = (f"--platform={platform}" for platform in target.wheel_platforms)
            _download(missing, folder, "--python-version", target.python_version, *platforms)


def _locate(wanted: Iterable[str], *options: str) -> dict[str, str]:
    """Resolve requirements, and return each wheel's URL by its name. pip takes many times longer to read the index."""
    uv = (sys.executable, "-m", "uv", "--quiet", "pip", "compile", "-", "--python", sys.executable)
    command = (*uv, "--format=pylock.toml", "--only-binary=:all:", f"--constraints={_CONSTRAINTS}", *options)
    packages = tomllib.loads(subprocess.check_output(command, input="\n".join(wanted), text=True))["packages"]
    urls = [wheel["url"] for package in packages for wheel in package["wheels"]]
    return {unquote(url.rpartition("/")[2]): url for url in urls}


def _download(urls: Mapping[str, str], folder: Path, *options: str) -> None:
    """Let pip download the best of these wheels for each project."""
    with tempfile.TemporaryDirectory() as temporary:
        page = Path(temporary, "wheels.html")
        page.write_text("".join(f'<a href="{url}"></a>\n' for url in urls.values()), "utf-8")
        source = ("--no-index", "--no-deps", "--find-links", page)
        subprocess.run((*_DOWNLOAD, folder, *source, *options, *set(map(_project, urls))), check=True)


def _project(wheel: str) -> str:
    return parse_wheel_filename(wheel)[0]
