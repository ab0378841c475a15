"""Follows the links between .blend files before any of them is open (docs/design/libraries.md).

If a library is missing while a file is opened, Blender drops all that depends on it, such as poses, overrides and
collection ticks. Loading the library afterwards does not bring that back, and no handler runs early enough to change a
path. So a path that needs a repair is replaced in a copy of the file.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace

import bpy

from .names import Name
from .stored_paths import read_paths

Locate = Callable[[Name], str]
"""Returns the file that a library's path stands for on this machine, or an empty string if there is none."""


@dataclass(frozen=True)
class LibraryLink(Name):
    """The path by which one file links another."""

    opened: str = ""
    linked_by: str = ""
    found: str = ""
    """The result of `Locate`."""

    @property
    def opened_file(self) -> str:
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


def follow_links(path: str, locate: Locate) -> list[LibraryLink]:
    """Return the links of a file and of all files that it leads to, nearest first."""
    links, files, known = [], [path], {os.path.normcase(path): path}
    for file in files:
        for field in read_paths(file).libraries:
            link = LibraryLink(field, "filepath", opened=path, linked_by=file)
            if (found := locate(link)) and os.path.normcase(found) not in known:
                known[os.path.normcase(found)] = found
                files.append(found)
            links.append(replace(link, found=known.get(os.path.normcase(found), "")))
    return links


@contextmanager
def copying(file: str) -> Iterator[None]:
    """Write a file's temporary copy within this block. Raises RuntimeError."""
    try:
        yield
    except (OSError, ValueError) as error:
        raise RuntimeError(
            f"the path of a library needs a repair, but a temporary copy of {os.path.basename(file)} cannot be written: "
            f"{error}. Free some disk space, or make the paths of the libraries relative in Blender."
        ) from error


def check_loaded(locate: Locate) -> None:
    """Ask Blender whether it has missed a library whose link `follow_links` could not see. Raises RuntimeError."""
    # Blender 3.4 does not say which libraries are missing.
    missing = (library for library in bpy.data.libraries if getattr(library, "is_missing", False))
    for library in (library for library in missing if not library.packed_file):
        link = LibraryLink(library, "filepath", opened=bpy.data.filepath, linked_by=bpy.data.filepath)
        if replace(link, found=locate(link)).is_repaired:
            raise RuntimeError(
                f"the path {library.filepath} cannot be repaired, because the file that links it is packed, or was "
                "compressed by another program. Correct the path in Blender, and save that file again."
            )
