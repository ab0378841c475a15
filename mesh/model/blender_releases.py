"""Relates the names of Blender's builds, such as `4.5.4-arm64`, to the releases that can be downloaded."""

from __future__ import annotations

import platform
import re
from collections.abc import Iterable

from mesh.errors import ExitCode, MeshError
from mesh.model.builds import INSTALLABLE
from mesh.model.installs import VERSION_FORM
from mesh.system import locations

FLUIDS = "fluids"
"""The capability that blender.org's archives have, and PyPI's modules lack."""
_PROCESSORS = {"x86_64": "x64", "amd64": "x64", "aarch64": "arm64"}
_OFFICIAL = re.compile(r"([0-9]+\.[0-9]+\.[0-9]+)(-(sse|arm64|aarch64))?")


class NoSuchVersion(MeshError):
    """Blender {version!r} cannot be installed. Specify a version from {oldest} to {newest}, such as 4.5 for the latest 4.5 release or 4.5.4 for exactly that release."""

    kind = "NoSuchVersion"
    exit_code = ExitCode.USAGE


def is_supported(version: str) -> bool:
    oldest, newest = INSTALLABLE
    return (
        bool(re.fullmatch(VERSION_FORM, version))
        and oldest <= tuple(map(int, version.split(".")[:2])) <= newest
    )


def check_version(version: str) -> None:
    """Raises NoSuchVersion."""
    if not is_supported(version):
        oldest, newest = ("{}.{}".format(*series) for series in INSTALLABLE)
        raise NoSuchVersion(version=version, oldest=oldest, newest=newest)


def release_of(build: str) -> str:
    """Return `4.5.4` for `4.5.4-arm64`. Return nothing if no download gives that build, as for `4.3.2-debian13`."""
    found = _OFFICIAL.fullmatch(build)
    return found[1] if found and is_supported(found[1]) else ""


def matches(build: str, version: str) -> bool:
    """Return whether a build is of a version such as `4.5` or `4.5.4`."""
    return f"{build.partition('-')[0]}.".startswith(f"{version.partition('-')[0]}.")


def own_platform() -> str:
    """Return Blender's name for this system, such as `linux-x64`."""
    processor = platform.machine().lower()
    return f"{locations.SYSTEM}-{_PROCESSORS.get(processor, processor)}"


def own_processor(builds: Iterable[str]) -> str:
    """Return the processor as the names of this machine's builds have it. It is empty for x86-64 with AVX2."""
    processor = re.sub(r"[^a-z0-9_]", "", platform.machine().lower())[:16]
    if processor in ("x86_64", "amd64"):
        return "sse" if any(build.endswith("-sse") for build in builds) else ""
    return processor


def build_name(release: str, processor: str) -> str:
    return f"{release}-{processor}" if processor else release
