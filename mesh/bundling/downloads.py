"""Finds the wheels that the node needs on a target, and downloads those that are not cached.

pip cannot follow the dependencies for another platform, so this module does that, one level at a time.
"""

from __future__ import annotations

import zipfile
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from importlib import metadata
from pathlib import Path

from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name, parse_wheel_filename

from mesh.bundling.pip import PipFailed, run_pip
from mesh.bundling.targets import WheelTarget
from mesh.errors import MeshError
from mesh.system import files
from mesh.system.staging import staging_folder

LEFT_OUT = frozenset({"numba", "dracopy", "apprise", "numpy", "opencolorio", "fonttools", "ttconv"})
"""The libraries of the built-in renderer, notification URLs, colour spaces and subtitles, and NumPy, which every Blender has."""


class IndexUnreachable(MeshError):
    """The extension for {platform} needs libraries from the Python package index, which this machine cannot reach.
    Check its internet connection and pip's proxy settings, or build the extension on another machine."""


class WheelsUnavailable(MeshError):
    """The libraries of the extension for {platform} could not be downloaded: {reason}. Check pip's index settings, or build
    the extension on another machine."""


class WheelCache:
    def __init__(self, folder: Path, report: Callable[[str], None]) -> None:
        """Raises OSError."""
        folder.mkdir(parents=True, exist_ok=True)
        self._folder = folder
        self._report = report
        self._versions: dict[str, str] = {}
        self._unpinned = {"pip"}
        """The projects whose installed version is ignored. Python brings its own pip, and the index lacks the others."""

    def resolve(self, requirements: Iterable[str], target: WheelTarget) -> dict[str, Path]:
        """Return the wheel of each project that is required, directly or not. Raises IndexUnreachable, WheelsUnavailable."""
        found: dict[str, Path] = {}
        level = list(target.applicable(requirements))
        while wanted := {
            name: self._pinned(name, requirement)
            for requirement in level
            if (name := canonicalize_name(requirement.name)) not in LEFT_OUT and name not in found
        }:
            missing = [one for one in wanted.values() if self._cached(one, target) is None]
            try:
                if missing:
                    self._download(missing, target)
            except PipFailed as error:
                if error.is_offline:
                    raise IndexUnreachable(platform=target.platform.label) from error
                absent = {
                    name
                    for name, one in wanted.items()
                    if "==" in str(one) and str(one) in str(error).split()
                }
                if absent <= self._unpinned:
                    raise WheelsUnavailable(platform=target.platform.label, reason=error) from error
                self._unpinned |= absent
                continue
            level = []
            for name, requirement in wanted.items():
                wheel = self._cached(requirement, target)
                if wheel is None:
                    raise WheelsUnavailable(
                        platform=target.platform.label, reason=f"pip saved no wheel of {name}"
                    )
                found[name], self._versions[name] = wheel, str(parse_wheel_filename(wheel.name)[1])
                level += target.applicable(_requirements_of(wheel), requirement.extras)
        return found

    def _pinned(self, name: str, requirement: Requirement) -> Requirement:
        """Every target gets the same version, which is the installed one if that is suitable."""
        pinned, version = Requirement(str(requirement)), self._versions.get(name)
        pinned.marker = None
        if version is None and name not in self._unpinned:
            with suppress(metadata.PackageNotFoundError):
                version = metadata.version(name)
        if version and pinned.specifier.contains(version, prereleases=True):
            pinned.specifier = SpecifierSet(f"=={version}")
        return pinned

    def _cached(self, requirement: Requirement, target: WheelTarget) -> Path | None:
        suitable, name = [], canonicalize_name(requirement.name)
        for wheel in self._folder.glob("*.whl"):
            if canonicalize_name(wheel.name.partition("-")[0]) != name:
                continue
            _, version, _, tags = parse_wheel_filename(wheel.name)
            if (
                version in requirement.specifier
                and tags & target.supported_tags
                and zipfile.is_zipfile(wheel)
            ):
                suitable.append((version, wheel))
        return max(suitable)[1] if suitable else None

    def _download(self, requirements: Sequence[Requirement], target: WheelTarget) -> None:
        """Raises PipFailed."""
        libraries = requirements[0].name if len(requirements) == 1 else f"{len(requirements)} libraries"
        self._report(
            f"Downloading {libraries} for {target.platform.label} and Python {target.python_version}."
        )
        # Only whole files may appear in the cache.
        with staging_folder(self._folder) as folder:
            run_pip(
                self._folder,
                *("download", "--dest", str(folder), "--python-version", target.python_version),
                *(f"--platform={platform}" for platform in target.wheel_platforms),
                *map(str, requirements),
            )
            for wheel in folder.glob("*.whl"):
                files.replace(wheel, self._folder / wheel.name)


def _requirements_of(wheel: Path) -> list[str]:
    with zipfile.ZipFile(wheel) as archive:
        (folder,) = (one for one in zipfile.Path(archive).iterdir() if one.name.endswith(".dist-info"))
        return metadata.PathDistribution(folder).requires or []
