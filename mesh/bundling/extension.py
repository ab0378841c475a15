"""Builds the Blender extension that carries the node, and keeps the newest one for each platform."""

from __future__ import annotations

import hashlib
import json
import os
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from pathlib import Path

import mesh
from mesh.bundling import cpp_runtime, wheels
from mesh.bundling.addon_files import PACKAGE, addon_files, write_zip
from mesh.bundling.downloads import WheelCache
from mesh.bundling.platforms import AddonPlatform
from mesh.bundling.targets import PYTHONS, SYSTEMS, WheelTarget
from mesh.errors import MeshError
from mesh.system import files as system_files

# The manifest lists no wheels. Blender would put those on its own module path, where they would replace its OpenImageIO
# and the libraries of other add-ons.
_MANIFEST = """\
schema_version = "1.0.0"
id = "{package}"
version = "{version}"
name = "Render mesh"
tagline = "Render frames and animations on all machines of your farm"
maintainer = "The render mesh authors"
type = "add-on"
tags = ["Render"]
blender_version_min = "4.2.0"
license = ["SPDX:GPL-3.0-or-later"]
platforms = ["{platform}"]

[permissions]
network = "Exchanges scenes and frames with the other machines of the farm"
files = "Sends scenes, writes frames, and installs the farm's program"
clipboard = "Copies invite codes, links and commands"
"""


class CannotBuildExtension(MeshError):
    """The extension cannot be built in {folder}: {reason}. Check that the disk has 300 MB free and that you can write there."""


def build_extension(platform: AddonPlatform, cache: Path, report: Callable[[str], None]) -> Path:
    """Return the archive, which is in `cache`. Raises IndexUnreachable, WheelsUnavailable, CannotBuildExtension."""
    try:
        return _build(platform, cache, report)
    except OSError as error:
        raise CannotBuildExtension(folder=cache, reason=error.strerror or error) from error


def _build(platform: AddonPlatform, cache: Path, report: Callable[[str], None]) -> Path:
    targets = [WheelTarget(platform, python) for python in PYTHONS]
    downloads, libraries = WheelCache(cache / "wheels", report), defaultdict(list)
    for target in targets:
        for name, wheel in downloads.resolve(wheels.requirements(), target).items():
            libraries[name].append(wheel)
    own, runtime = wheels.own_files(), {}
    if platform is AddonPlatform.WINDOWS:
        runtime = cpp_runtime.runtime_files(cpp_runtime.source_wheel(downloads))
    build = _digest(own | runtime, (wheel.name for found in libraries.values() for wheel in found))
    archive = cache / f"{platform}-{build}.zip"
    if archive.exists():
        return archive

    report(f"Packing the extension for {platform.label}.")
    carried = [wheels.own_wheel(own), *map(wheels.combined, libraries.values())]
    about = {"version": mesh.__version__, "build": build, "pythons": [one.python_version for one in targets]}
    manifest = _MANIFEST.format(
        package=PACKAGE, version=mesh.__version__, platform=SYSTEMS[platform].in_manifest
    )
    files = {
        **addon_files(),
        **runtime,
        **{f"wheels/{name}": content for name, content in carried},
        "bundle.json": json.dumps(about).encode(),
        "blender_manifest.toml": manifest.encode(),
    }
    unfinished = archive.with_suffix(f".{os.getpid()}")
    try:
        write_zip(unfinished, files)
        system_files.replace(unfinished, archive)
    finally:
        system_files.remove(unfinished)
    for older in set(cache.glob(f"{platform}-*.zip")) - {archive}:
        with suppress(OSError):  # Windows refuses while somebody downloads it
            system_files.remove(older)
    return archive


def _digest(own: Mapping[str, bytes], libraries: Iterable[str]) -> str:
    """Return a name for everything that an extension is made from."""
    files = {name: hashlib.sha256(content).hexdigest() for name, content in own.items()}
    return hashlib.sha256(json.dumps([files, sorted(libraries)], sort_keys=True).encode()).hexdigest()[:12]
