"""Opens a .blend on the submitter's machine, where no file may be changed (docs/design/libraries.md).

If a library's path needs a repair, Blender reads the files from a temporary *mirror*, in which their links are right.
"""

from __future__ import annotations

import os
import shutil
import tempfile
from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

import bpy

from .disk import Spellings
from .library_links import LibraryLink, check_loaded, copying, follow_links
from .names import Name, names
from .open_render import handling
from .opening import open_file, recover_file
from .stored_paths import PathField, copy_with_paths, read_paths
from .volumes import WINDOWS, map_prefixes


def open_at_home(file: str, mapped: dict[str, str], *, with_ui: bool = False) -> list[LibraryLink]:
    """Return the links between the files that Blender has loaded. `mapped` is as in `map_prefixes`. Raises RuntimeError.

    The file's scripts never run, whatever the job allows, because this process may have no sandbox.
    """
    map_prefixes(mapped)
    file = os.path.normpath(file)
    spellings = Spellings()

    def locate(name: Name) -> str:
        found = spellings.resolve(name.path)
        return found if os.path.isfile(found) else ""

    links = follow_links(file, locate)
    if any(link.is_repaired for link in links):
        with tempfile.TemporaryDirectory(dir=bpy.app.tempdir) as folder:
            _Mirror(file, links, folder).open(with_ui=with_ui)
    else:
        open_file(file, scripts=False, with_ui=with_ui)
    check_loaded(locate)
    loaded = {os.path.normcase(file), *map(_key, bpy.data.libraries)}
    return [link for link in links if loaded.issuperset(map(os.path.normcase, (link.linked_by, link.found)))]


def restore_written_paths(links: Iterable[LibraryLink]) -> None:
    """Call this before the open file is saved, if the result must spell these links as the original does."""
    libraries = {_key(library): library for library in bpy.data.libraries}
    for link in links:
        if link.linked_by == link.opened and (library := libraries.pop(os.path.normcase(link.found), None)):
            library.filepath = link.written


def _key(library: Any) -> str:
    return os.path.normcase(Name(library, "filepath").path)


class _MirroredDrive(NamedTuple):
    root: str
    """Its folder in the mirror, with a trailing separator."""
    start: str
    """The folder below `root` that stands for `real_start`."""
    real_start: str
    """The deepest real folder that has all of the drive's files."""


class _Mirror:
    """Its files keep their places relative to each other, because Blender derives the paths in an override from those."""

    def __init__(self, file: str, links: Sequence[LibraryLink], folder: str) -> None:
        self._file = file
        self._links = links
        libraries = [link.found for link in links if link.found]
        by_drive = defaultdict(list)
        for real in dict.fromkeys((file, *libraries)):
            drive, _ = os.path.splitdrive(real)
            by_drive[os.path.normcase(drive)].append(real)
        self._places: dict[str, str] = {}
        self._drives: list[_MirroredDrive] = []
        for number, files in enumerate(by_drive.values()):
            common = os.path.commonpath([os.path.dirname(real) for real in files])
            # Paths can climb as far as from the real folder. Its own names could exceed the length that Windows allows.
            root = os.path.join(folder, str(number), "")
            start = os.path.join(root, *["_"] * common.count(os.sep))
            for real in files:
                self._places[real] = os.path.join(start, os.path.relpath(real, common))
            self._drives.append(_MirroredDrive(root, start, common))

    def open(self, *, with_ui: bool) -> None:
        """Raises RuntimeError."""
        for file in self._places:
            with copying(file):
                self._add(file)
        # Blender calls this handler before those of add-ons, and before it looks for any file beside a library.
        leave = bpy.app.handlers.persistent(lambda *_: self._name_real_files())
        with handling(bpy.app.handlers.version_update, leave, first=True):
            recover_file(self._places[self._file], self._file, with_ui=with_ui)

    def _add(self, file: str) -> None:
        place = self._places[file]
        paths: dict[PathField, str] = {}
        if file == self._file and (own := read_paths(file).own):
            paths[own] = file
        for link in (link for link in self._links if link.linked_by == file):
            target = self._places.get(link.found) or link.as_blender_reads(file)
            # The relative links of a recovered file start at its real place.
            if not link.leads_to(target, file if file == self._file else place):
                paths[link.holder] = target
        os.makedirs(os.path.dirname(place), exist_ok=True)
        if paths:
            copy_with_paths(file, place, paths)
        elif WINDOWS:  # a hard link would change the metadata of the user's file
            shutil.copyfile(file, place)
        else:
            os.symlink(file, place)

    def _name_real_files(self) -> None:
        nearest = {
            os.path.normcase(self._places[link.found]): link for link in reversed(self._links) if link.found
        }
        for library in bpy.data.libraries:
            if link := nearest.get(_key(library)):
                library.filepath = _relative(link.found) if link.starts_at_blend else link.found
        # If Blender has resynced an override, its new parts have paths into the mirror.
        for name in names():
            for drive in self._drives:
                if name.path.startswith(drive.root):
                    below_start = os.path.relpath(name.path, drive.start)
                    real = os.path.normpath(os.path.join(drive.real_start, below_start))
                    setattr(name.holder, name.field, _relative(real))


def _relative(path: str) -> str:
    """Return the path relative to the open file, unless it is on another drive."""
    with suppress(ValueError):
        return str(bpy.path.relpath(path))
    return path
