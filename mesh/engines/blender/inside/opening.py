"""Opens a .blend so that Blender finds each library at once, even if its path needs a repair (docs/design/libraries.md).

If a library is missing while the file is opened, Blender drops all that depends on it, such as poses, overrides and
collection ticks. Loading the library afterwards does not bring that back, and no handler runs early enough to change a
path. So Blender reads the files from a temporary *mirror*, in which their links are right.
"""

from __future__ import annotations

import os
import shutil
import tempfile
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

import bpy

from .handlers import before_evaluating, replacing_handlers
from .names import Name
from .open_render import handling
from .stored_paths import PathField, copy_with_paths, read_paths
from .volumes import WINDOWS

Locate = Callable[[Name], str]
"""Returns the file that a library's path stands for on this machine, or an empty string if there is none."""


@dataclass(frozen=True)
class LibraryLink(Name):
    """The path by which one file links another, before any of them is open."""

    opened: str = ""
    linked_by: str = ""
    found: str = ""
    """The result of `Locate`."""

    @property
    def open_file(self) -> str:
        return self.opened

    @property
    def own_file(self) -> str:
        return self.linked_by

    @property
    def written(self) -> str:
        return str(self.holder.filepath)

    @property
    def is_repaired(self) -> bool:
        return bool(self.found) and not self.leads_to(self.found, self.linked_by)

    def leads_to(self, file: str, container: str) -> bool:
        """Return whether Blender by itself reads `file`, if it finds this link in a file at `container`."""
        return os.path.normcase(file) == os.path.normcase(self.as_blender_reads(container))

    def as_blender_reads(self, container: str) -> str:
        text = self.written.replace("\\", "/")
        if self.written.startswith("//"):
            text = os.path.join(os.path.dirname(container), text.removeprefix("//"))
        return os.path.normpath(text)


def open_file(path: str, locate: Locate, *, scripts: bool, with_ui: bool = False) -> list[LibraryLink]:
    """Open a .blend, and return the links between the files that Blender has loaded. Raises RuntimeError."""
    path = os.path.normpath(path)
    own_path, links = _follow_links(path, locate)
    if own_path and any(link.is_repaired for link in links):
        with tempfile.TemporaryDirectory(dir=bpy.app.tempdir) as folder:
            places = _places_in_mirror([path, *(link.found for link in links if link.found)], folder)
            for file in places:
                _add_to_mirror(file, places, links, {own_path: path} if file == path else {})
            with _naming_real_files(places, links), _opening(path):
                # Blender gives a recovered file the path that is stored in it, which is `own_path`.
                bpy.context.preferences.filepaths.use_load_ui = with_ui
                bpy.ops.wm.recover_auto_save(filepath=places[path], use_scripts=scripts)
    else:
        with _opening(path):
            bpy.ops.wm.open_mainfile(filepath=path, load_ui=with_ui, use_scripts=scripts)
    _check_loaded(locate)
    loaded = {os.path.normcase(path), *map(_key, bpy.data.libraries)}
    return [link for link in links if loaded.issuperset(map(os.path.normcase, (link.linked_by, link.found)))]


def restore_written_paths(links: Iterable[LibraryLink]) -> None:
    """Call this before the open file is saved, if the result must spell these links as the original does."""
    libraries = {_key(library): library for library in bpy.data.libraries}
    for link in links:
        if link.linked_by == link.opened and (library := libraries.pop(os.path.normcase(link.found), None)):
            library.filepath = link.written


def _key(library: Any) -> str:
    return os.path.normcase(Name(library, "filepath").path)


def _follow_links(path: str, locate: Locate) -> tuple[PathField | None, list[LibraryLink]]:
    """Return where the file stores its own path, and the links of all files that it leads to, nearest first."""
    stored, links = read_paths(path), []
    files, known = [path], {os.path.normcase(path): path}
    for file in files:
        for field in (stored if file == path else read_paths(file)).libraries:
            link = LibraryLink(field, "filepath", opened=path, linked_by=file)
            if (found := locate(link)) and os.path.normcase(found) not in known:
                known[os.path.normcase(found)] = found
                files.append(found)
            links.append(replace(link, found=known.get(os.path.normcase(found), "")))
    return stored.own, links


def _places_in_mirror(files: Sequence[str], folder: str) -> dict[str, str]:
    """The files keep their places relative to each other, because Blender derives the paths in an override from those."""
    by_drive = defaultdict(list)
    for file in files:
        by_drive[os.path.normcase(os.path.splitdrive(file)[0])].append(file)
    places: dict[str, str] = {}
    for number, group in enumerate(by_drive.values()):
        common = os.path.commonpath([os.path.dirname(file) for file in group])
        # A relative path can climb as far as from the real folder. Its names would exceed the limit of Windows.
        start = os.path.join(folder, str(number), *["_"] * common.count(os.sep))
        places |= {file: os.path.join(start, os.path.relpath(file, common)) for file in group}
    return places


def _add_to_mirror(
    file: str, places: Mapping[str, str], links: Sequence[LibraryLink], paths: dict[PathField, str]
) -> None:
    """`paths` has the fields to replace besides those of the links. Raises RuntimeError."""
    for link in (link for link in links if link.linked_by == file):
        target = places.get(link.found) or link.as_blender_reads(file)
        # The relative links of a recovered file start at its real place.
        if not link.leads_to(target, file if file == link.opened else places[file]):
            paths[link.holder] = target
    try:
        os.makedirs(os.path.dirname(places[file]), exist_ok=True)
        if paths:
            copy_with_paths(file, places[file], paths)
        elif WINDOWS:  # a hard link would change the metadata of the user's file
            shutil.copyfile(file, places[file])
        else:
            os.symlink(file, places[file])
    except (OSError, ValueError) as error:
        raise RuntimeError(
            f"the path of a library needs a repair, but a temporary copy of {os.path.basename(file)} cannot be written: "
            f"{error}. Free some disk space, or make the paths of the libraries relative in Blender."
        ) from error


@contextmanager
def _opening(path: str) -> Iterator[None]:
    try:
        with replacing_handlers():
            yield
    except RuntimeError:
        # Blender raises for mere warnings too, such as a library that is missing.
        if bpy.data.filepath != path:
            raise


@contextmanager
def _naming_real_files(places: Mapping[str, str], links: Sequence[LibraryLink]) -> Iterator[None]:
    """Open the mirror within this block. The libraries get their real paths before Blender looks for any file beside them."""
    nearest = {os.path.normcase(places[link.found]): link for link in reversed(links) if link.found}

    def rename(*_: object) -> None:
        for library in bpy.data.libraries:
            if link := nearest.get(_key(library)):
                library.filepath = bpy.path.relpath(link.found) if link.starts_at_blend else link.found
                if (
                    link.linked_by != link.opened
                ):  # Blender has named it after its file, whose spelling may vary
                    library.name = os.path.basename(link.text)

    before_addons = handling(bpy.app.handlers.version_update, bpy.app.handlers.persistent(rename), first=True)
    with before_addons, before_evaluating(rename):
        yield


def _check_loaded(locate: Locate) -> None:
    """Ask Blender whether it has missed a library whose link `read_paths` could not see. Raises RuntimeError."""
    for library in bpy.data.libraries:
        if getattr(library, "is_missing", False) and not library.packed_file:  # Blender 3.4 does not say
            link = LibraryLink(library, "filepath", opened=bpy.data.filepath, linked_by=bpy.data.filepath)
            if replace(link, found=locate(link)).is_repaired:
                raise RuntimeError(
                    f"the path {library.filepath} cannot be repaired, because the file that links it is packed, or was "
                    "compressed by another program. Correct the path in Blender, and save that file again."
                )
