"""Checks whether all files of a scene have arrived: they exist, are readable, seem complete and have stopped changing.

A file that is still being copied or exported looks like any other. The only signs are that it is shorter than the
scene states, or that it changes. So a scene counts as complete once nothing has changed for a while.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Callable, Iterable
from pathlib import Path

from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.scenes.pack import SceneNames
from mesh.system.changes import Stamp, stamp_of

SETTLE_SECONDS = 5.0
"""Files that have not changed for this long count as complete."""
_MAX_NAMED = 4
_FIRST_REREAD, _LAST_REREAD = 30.0, 600.0
"""A scene that is held up is read again after a pause that doubles, because the cause may lie outside its own file."""


@dataclass(frozen=True, slots=True)
class FileCheck:
    """The result of a check. `lacking` completes the sentence "it starts when ...", and is empty if the scene is ready."""

    lacking: str
    marks: tuple[Stamp, ...] = ()
    absent: tuple[Path, ...] = ()
    """The first few files that do not exist."""


class Arrival:
    """Tracks the files of the scene `entry`. The caller polls with `look`."""

    def __init__(self, entry: Path, find: Callable[[], SceneNames], settle: float = SETTLE_SECONDS) -> None:
        """`find` reads the scene and returns the files that it needs, or raises MeshError."""
        self._entry = entry
        self._find = find
        self._settle = settle
        self._read: Stamp | None = None
        """The scene file's stamp when it was last read. Reading may be slow, so it is not repeated for every check."""
        self._names: SceneNames | None = None
        self._error = ""
        self._marks: dict[str, Stamp] = {}
        self._since = 0.0
        self._is_held = False
        self._read_at, self._pause = 0.0, _FIRST_REREAD

    def include(self, files: Iterable[Path]) -> bool:
        """Also watch the files that a later reading has found, such as a growing cache. Returns whether any is new."""
        assert self._names is not None, "the scene has been read"
        new = {str(file): file for file in set(files).difference(self._names.local.values())}
        self._names = SceneNames(self._names.local | new, self._names.lengths | dict.fromkeys(new, 0))
        return bool(new)

    def look(self, now: float) -> FileCheck:
        """Check the files once. `now` is in seconds, on a monotonic clock."""
        entry = _stamp_or_reason(self._entry)
        names = (
            SceneNames({self._entry.name: self._entry}, {})
            if isinstance(entry, str)
            else self._needed_files(entry, now)
        )
        marks: dict[str, Stamp] = {}
        lacking: list[str] = []
        absent: list[Path] = []
        for name, local in names.local.items():
            mark = _stamp_or_reason(local)
            if isinstance(mark, str):
                lacking.append((name if local is not self._entry else str(local)) + mark)
                if not mark:
                    absent.append(local)
            else:
                marks[name] = mark
                if mark.size < names.lengths.get(name, 1):
                    lacking.append(f"{name} (incomplete)")
        if marks != self._marks:
            self._marks, self._since = marks, now
        self._is_held = bool(lacking or self._error)
        if lacking:
            return FileCheck(_awaited_files(lacking), absent=tuple(absent[:_MAX_NAMED]))
        if self._error:
            return FileCheck(f"{self._entry.name} is complete; at the moment, {self._error}")
        if now - self._since < self._settle:
            return FileCheck(f"its files have not changed for {self._settle:.0f} s")
        return FileCheck("", tuple(marks.values()))

    def _needed_files(self, entry: Stamp, now: float) -> SceneNames:
        """Return the files that the scene needs, reading it again if due. If it cannot be read, return only the scene
        file.
        """
        is_due = self._is_held and now >= self._read_at + self._pause
        if self._names is None or self._read != entry or is_due:
            self._pause = min(2 * self._pause, _LAST_REREAD) if self._read == entry else _FIRST_REREAD
            self._read, self._read_at, self._error = entry, now, ""
            try:
                self._names = self._find()
            except MeshError as error:
                self._error = str(error).rstrip(".")
                self._names = SceneNames({self._entry.name: self._entry}, {})
        return self._names


def in_other_case(file: Path) -> Path | None:
    """Return what exists in place of an absent file, or of its first absent folder, with a name in another letter case."""
    for absent in (file, *file.parents):
        try:
            names = os.listdir(absent.parent)
        except FileNotFoundError:
            continue
        except (OSError, ValueError):
            return None
        alike = sorted(name for name in names if name.casefold() == absent.name.casefold())
        # The file may have arrived meanwhile, and a volume that ignores case lists it under any spelling.
        return absent.with_name(alike[0]) if alike and not os.path.lexists(absent) else None
    return None


def _stamp_or_reason(file: Path) -> Stamp | str:
    """Return a readable file's stamp. Otherwise return the reason, to append to its name; that is empty if it is missing."""
    try:
        status = file.stat()
        if not stat.S_ISREG(status.st_mode):
            return " (not a file)"
        with file.open("rb"):
            pass
    except PermissionError:
        return " (permission denied)"
    except (OSError, ValueError):
        return ""
    return stamp_of(status)


def _awaited_files(names: list[str]) -> str:
    listed = ", ".join(names[:_MAX_NAMED]) + (
        f" and {len(names) - _MAX_NAMED} more" if len(names) > _MAX_NAMED else ""
    )
    return f"a file is there: {listed}" if len(names) == 1 else f"{len(names)} files are there: {listed}"
