"""Lets Blender and its scripts write into the view of the submitter's disk (`scene_view.py`), and finds what they have written."""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Callable, Iterator
from contextlib import suppress

from .links import expand_link, is_link
from .volumes import WINDOWS

_CACHES = re.compile(r"__pycache__|BL_proxy|blender_tx|blendcache_.*")
_FOLDER, _LINK = "folder", "link"


def is_within(path: str, folder: str) -> bool:
    return os.path.join(path, "").startswith(os.path.join(folder, ""))


class WritableView:
    """The view's links lead to the uploaded files, which are read-only and shared with other renderers."""

    def __init__(self, root: str) -> None:
        self.root = root
        self._known = dict(_walk(root))

    def place(self, path: str) -> str:
        """Return the normalised place of an absolute path in the view, even if it has too many `..`."""
        return os.path.normpath(
            self.root + os.path.normpath(os.path.splitdrive(path.removeprefix(self.root))[1] or os.sep)
        )

    def open_folder(self, folder: str, *, create: bool = False) -> None:
        """Replace each link on the way to a folder by a folder of links, so that files can be added to it."""
        if folder == self.root:
            return
        self.open_folder(os.path.dirname(folder), create=create)
        if is_link(folder) and os.path.isdir(folder):
            expand_link(folder)
            self._known.update(_walk(folder), **{folder: _FOLDER})
        elif create:
            with suppress(OSError):  # it exists, or the write that follows reports the error
                os.mkdir(folder)

    def open_files(self, folder: str, will_write: Callable[[str], object]) -> None:
        """Open a folder, and replace those of its uploaded files that Blender is going to write by copies."""
        self.open_folder(folder)
        for path in [path for path in self._known if os.path.dirname(path) == folder and will_write(path)]:
            self.open_file(path)

    def open_file(self, path: str) -> None:
        """Prepare a write. The file's folder is created, because empty folders are not uploaded."""
        self.open_folder(os.path.dirname(path), create=True)
        # Examining a path that does not exist would report it as missing. Only Windows has hard links in the view.
        is_linked = is_link(path) or (WINDOWS and os.path.isfile(path) and os.stat(path).st_nlink > 1)
        if path in self._known and is_linked and os.path.isfile(path):
            # `copyfile` would look for the copy first, which counts as a missing file.
            with open(path, "rb") as uploaded, open(f"{path}@", "wb") as copy:
                shutil.copyfileobj(uploaded, copy)
            os.replace(copy.name, path)
            self._known[path] = _stamp(os.stat(path))

    def take_changes(self) -> list[str]:
        """Return the files that were written since the last call, and the new links to such files."""
        found = dict(_walk(self.root))
        changed = [
            path
            for path, stamp in found.items()
            if stamp not in (_FOLDER, self._known.get(path))
            and (stamp != _LINK or (is_within(os.path.realpath(path), self.root) and os.path.isfile(path)))
        ]
        self._known = {path: one for path, one in found.items() if one != _FOLDER or path in self._known}
        return sorted(changed)

    def keep_folders(self) -> None:
        self._known.update((path, stamp) for path, stamp in _walk(self.root) if stamp == _FOLDER)

    def remove_new_folders(self) -> None:
        """Remove the empty ones. A script that creates a folder for each render may not expect to find it."""
        for path, stamp in reversed(list(_walk(self.root))):
            if stamp == _FOLDER and path not in self._known:
                with suppress(OSError):
                    os.rmdir(path)


def _walk(folder: str) -> Iterator[tuple[str, object]]:
    """Yield everything below a folder, each with a value that changes when it is written. Links are not followed."""
    with os.scandir(folder) as listing:
        entries = [entry for entry in listing if not _CACHES.fullmatch(entry.name)]
    for entry in entries:
        if entry.is_symlink() or (entry.is_dir() and is_link(entry.path)):
            yield entry.path, _LINK
        elif entry.is_dir():
            yield entry.path, _FOLDER
            yield from _walk(entry.path)
        elif entry.is_file():
            yield entry.path, _stamp(os.stat(entry.path))


def _stamp(status: os.stat_result) -> object:
    return status.st_ino, status.st_size, status.st_mtime_ns
