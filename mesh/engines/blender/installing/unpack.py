"""Unpacks a release's archive. Nothing is written outside its folder, and no link leads out of it.

Debian 12's Python lacks the extraction filters of `tarfile`, so each member is checked and written here.
"""

from __future__ import annotations

import lzma
import os
import shutil
import stat
import tarfile
import zipfile
import zlib
from pathlib import Path, PurePosixPath
from typing import IO

from mesh.engines.blender.installing.storage import Workspace, size_of
from mesh.engines.blender.installing.task import InstallFailed
from mesh.system import disk_image, files, paths

MAX_MEMBERS = 100_000
_BUNDLE = "Blender.app"


def unpack(archive: Path, work: Workspace) -> None:
    """Fill `work.unfinished`, leaving out the top folder of a tar or zip file. Raises InstallFailed, OSError."""
    try:
        {".xz": _unpack_tar, ".zip": _unpack_zip, ".dmg": _copy_from_image}[archive.suffix](archive, work)
    except (
        tarfile.TarError,
        zipfile.BadZipFile,
        lzma.LZMAError,
        zlib.error,
        EOFError,
        RuntimeError,
    ) as error:
        raise InstallFailed(f"{archive.name} cannot be unpacked ({error})") from error
    root = work.unfinished.resolve()
    for link in filter(Path.is_symlink, root.rglob("*")):
        # `realpath` alone is not enough, because it gives up silently on very long paths.
        real = Path(os.path.realpath(link))
        if not real.is_relative_to(root) or os.path.exists(link) != os.path.lexists(real):
            raise _unsafe(link.name)


class _Writer:
    def __init__(self, work: Workspace) -> None:
        self._work = work
        self._members = self._bytes = 0

    def place(self, name: str) -> Path:
        """Check a member's name, and return its path. No part of that path is a link."""
        self._members += 1
        if self._members > MAX_MEMBERS:
            raise InstallFailed(f"the archive has more than {MAX_MEMBERS} files")
        parts, place = PurePosixPath(name).parts, self._work.unfinished
        if name.startswith("/") or ".." in parts or not set(name).isdisjoint("\\:\0"):
            raise _unsafe(name)
        if parts[1:] and (problem := paths.problem(place, "/".join(parts[1:]))):
            raise InstallFailed(f"{name!r} cannot be unpacked: {problem}")
        for part in parts[1:]:
            place.mkdir(exist_ok=True)
            place /= part
            if place.is_symlink():
                raise _unsafe(name)
        return place

    def write(self, name: str, stream: IO[bytes], size: int, mode: int) -> None:
        self._work.check_space(self._bytes + size, written=self._bytes)
        self._bytes += size
        place = self.place(name)
        if place == self._work.unfinished:
            raise InstallFailed(f"the archive has {name!r} outside its top folder")
        with place.open("xb") as file:
            shutil.copyfileobj(stream, file)
        if mode & stat.S_IXUSR:
            files.make_executable(place)


def _unpack_tar(archive: Path, work: Workspace) -> None:
    writer = _Writer(work)
    with tarfile.open(archive, "r:xz") as tar:
        for member in tar:
            if member.isdir():
                writer.place(member.name).mkdir(exist_ok=True)
            elif member.issym():
                paths.link(member.linkname, str(writer.place(member.name)))
            elif member.islnk():
                with (original := writer.place(member.linkname)).open("rb") as copied:
                    writer.write(member.name, copied, original.stat().st_size, member.mode)
            elif member.isfile() and (stream := tar.extractfile(member)):
                writer.write(member.name, stream, member.size, member.mode)
            else:
                raise _unsafe(member.name)


def _unpack_zip(archive: Path, work: Workspace) -> None:
    writer = _Writer(work)
    with zipfile.ZipFile(archive) as packed:
        for member in packed.infolist():
            if member.is_dir():
                writer.place(member.filename).mkdir(exist_ok=True)
            else:
                with packed.open(member) as stream:
                    writer.write(member.filename, stream, member.file_size, member.external_attr >> 16)


def _copy_from_image(archive: Path, work: Workspace) -> None:
    with disk_image.mounted(archive, work.scratch):
        work.check_space(size_of(work.scratch / _BUNDLE))
        disk_image.copy_bundle(work.scratch / _BUNDLE, work.unfinished / _BUNDLE)


def _unsafe(name: str) -> InstallFailed:
    return InstallFailed(f"the archive is unsafe, because {name!r} is not a file inside its folder")
