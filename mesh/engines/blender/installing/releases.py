"""Gets a release from blender.org, or from a mirror with the same layout:

Blender4.5/blender-4.5.4.sha256
Blender4.5/blender-4.5.4-linux-x64.tar.xz
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import TypeVar

from mesh.engines.blender.installing.download import DownloadRefused, NotFound, download, read_text
from mesh.engines.blender.installing.storage import Workspace
from mesh.engines.blender.installing.task import InstallTask, SourceFailed
from mesh.engines.blender.installing.unpack import unpack
from mesh.engines.blender.versions import dotted, numbers
from mesh.model.blender_releases import own_platform
from mesh.model.installs import InstallState
from mesh.model.words import harmless
from mesh.system import files, locations

OFFICIAL = "https://download.blender.org/release"
OFFICIAL_MIRRORS = "https://mirror.blender.org/release"
"""It redirects to one of the mirrors that the Blender Foundation lists."""
_EXTENSIONS = {"linux": "tar.xz", "windows": "zip", "macos": "dmg"}

_Result = TypeVar("_Result")


def archive_suffix() -> str:
    """Return how the names of this machine's archives end, such as `linux-x64.tar.xz`."""
    return f"{own_platform()}.{_EXTENSIONS[locations.SYSTEM]}"


def fetch_release(task: InstallTask, work: Workspace) -> None:
    """Unpack the release into `work.unfinished`. Raises InstallFailed, OSError."""
    folder = f"{task.config.mirror or OFFICIAL}/Blender{dotted(numbers(task.version)[:2])}/"
    release = task.version if numbers(task.version)[2:] else _latest(task, folder, task.version)
    name = f"blender-{release}-{archive_suffix()}"
    try:
        checksum = _checksum(task, f"{folder}blender-{release}.sha256", name)
    except NotFound as error:
        raise SourceFailed(f"{error}{_alternative(task, folder, release)}") from error
    archive = work.download(name)

    def progress(done: int, total: int) -> None:
        work.check_space(max(done, total), written=done)
        task.progress(InstallState.DOWNLOADING, min(100 * done // total, 100) if total else 0)

    task.say(f"Downloading {folder}{name}.")
    # What an earlier attempt has left may be damaged, so only a download from the start proves the source wrong.
    attempts = 2 if archive.exists() else 1
    is_intact = archive.exists() and _sha256(archive) == checksum
    while attempts and not is_intact:
        _fetch(task, folder + name, partial(download, file=archive, progress=progress))
        attempts, is_intact = attempts - 1, _sha256(archive) == checksum
        if not is_intact:
            files.remove(archive)
    if not is_intact:
        raise SourceFailed(f"{folder}{name} does not match its SHA-256 checksum")
    task.progress(InstallState.INSTALLING, 100)
    unpack(archive, work)


def _fetch(task: InstallTask, place: str, read: Callable[[str], _Result]) -> _Result:
    """Read from blender.org, or from its mirrors if it refuses."""
    try:
        return read(place)
    except DownloadRefused as refusal:
        if task.config.mirror:
            raise
        task.say(f"Trying {OFFICIAL_MIRRORS}: {harmless(str(refusal))}.")
        try:
            return read(OFFICIAL_MIRRORS + place.removeprefix(OFFICIAL))
        except SourceFailed as error:
            raise type(error)(f"{refusal}, and {error}") from error


def _latest(task: InstallTask, folder: str, series: str) -> str:
    name = rf"blender-({re.escape(series)}\.[0-9]{{1,3}})-{re.escape(archive_suffix())}(?![.\w])"
    releases: list[str] = re.findall(name, _fetch(task, folder, read_text))
    if not releases:
        raise SourceFailed(f"{folder} lists no release for this system ({archive_suffix()})")
    return max(releases, key=numbers)


def _alternative(task: InstallTask, folder: str, release: str) -> str:
    try:
        latest = _latest(task, folder, dotted(numbers(release)[:2]))
    except SourceFailed:
        return ""
    return "" if latest == release else f" (the latest release there is {latest})"


def _checksum(task: InstallTask, place: str, name: str) -> str:
    line = rf"^[ \t]*([0-9a-fA-F]{{64}})[ \t]+\*?(?:\./)?{re.escape(name)}[ \t\r]*$"
    try:
        found = re.search(line, read_text(place), re.MULTILINE)
    except DownloadRefused as refusal:
        if task.config.mirror:
            raise
        # Third parties run the mirrors, so only the owner may decide to trust their checksums.
        advice = (
            f'if you trust its mirrors, set `mirror = "{OFFICIAL_MIRRORS}"` under [installs] in mesh.toml'
        )
        raise SourceFailed(f"{refusal} ({advice})") from refusal
    if found is None:
        raise SourceFailed(f"{place} has no checksum for {name}")
    return found[1].lower()


def _sha256(file: Path) -> str:
    with file.open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()
