"""Finds a path that a renderer has reported on this machine, and applies the rules for uploading it."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection
from itertools import filterfalse, islice
from pathlib import Path

from mesh.api.bodies.missing import MissingState, Source
from mesh.blocks.tree import FILES_MAX
from mesh.config.node_files import node_file_test
from mesh.engines.file_map import normalized
from mesh.engines.support.folders import walk_files
from mesh.jobs.files.outside import files_outside
from mesh.lazy.dataclasses import dataclass
from mesh.scenes.pack import on_disk
from mesh.scenes.project import is_inside
from mesh.system import paths

MAX_FOLDER_FILES = 1000
"""A folder with more files is not uploaded without asking."""


@dataclass(frozen=True, slots=True)
class LocalMatch:
    """What this machine has at a reported path."""

    files: dict[str, str]
    """Each file as the scene names it, with its path on disk. It is empty if there is no such file."""
    is_outside: bool = False
    is_large_folder: bool = False
    folder: str = ""
    """Its path on disk, if the path is a folder."""

    @property
    def obstacle(self) -> MissingState | None:
        """The reason why only the user can have it uploaded."""
        if self.is_outside:
            return MissingState.OUTSIDE
        return MissingState.FOLDER if self.is_large_folder else None


def look_up(path: str, source: Source | None, libraries: Collection[str]) -> LocalMatch:
    """Look for a file, or the files of a folder. Without a `source`, everything counts as outside the project."""
    if path != normalized(path):
        return LocalMatch({})
    named_here = Path(paths.native(path))
    below_root = "/".join(named_here.parts[1:])
    if not named_here.is_absolute() or paths.problem("", below_root):
        return LocalMatch({})
    libraries = (*libraries, *source.libraries) if source else ()
    known = (source.project, *libraries) if source else ()
    if _is_on_share(named_here) and not any(
        Path(folder).drive.lower() == named_here.drive.lower() for folder in known
    ):
        # Merely looking would log the user in at any server that another member names.
        return LocalMatch({path: str(named_here)}, is_outside=True)
    try:
        local = str(on_disk(Path(named_here.anchor), below_root))
    except OSError:
        return LocalMatch({})
    projects = (source.project,) if source else ()
    files = files_below(local, FILES_MAX + 1, node_file_test(*projects)) if os.path.exists(local) else []
    if not files:
        return LocalMatch({})
    named = {path + file[len(local) :].replace(os.sep, "/"): file for file in files}
    folder = "" if files == [local] else local
    if source is None:
        return LocalMatch(named, is_outside=True, folder=folder)
    project = Path(source.project)
    is_small = len(files) <= MAX_FOLDER_FILES and local != source.project and is_inside(project, local)
    return LocalMatch(
        named,
        is_outside=not source.allow_outside
        and bool(files_outside(files, project, libraries, source.libraries)),
        is_large_folder=bool(folder) and not is_small,
        folder=folder,
    )


def _is_on_share(path: Path) -> bool:
    return path.drive.startswith(os.sep)


def files_below(
    path: str, limit: int, skip: Callable[[str], bool], left_out: Callable[[str], None] = lambda _: None
) -> list[str]:
    """Return `path` if it is a regular file, or else up to `limit` files below it that are not hidden, without those to `skip`.
    `left_out` is called with each subfolder that is a link or cannot be read."""
    return list(
        islice(filterfalse(skip, [path] if os.path.isfile(path) else walk_files(path, left_out)), limit)
    )
