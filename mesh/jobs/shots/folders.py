"""What only a shot's folders can say: how its files are spelled, and whether the user has shortened it. It may wake their drive."""

from __future__ import annotations

import os
from pathlib import PurePath

from mesh.jobs.results.drives import Drives
from mesh.jobs.results.outputs import name_key
from mesh.jobs.shots.history import ShotHistory


class FileSpellings:
    """Receipts have only the `name_key` of a file, which is in lower case on macOS and Windows. Each folder is listed once."""

    def __init__(self) -> None:
        self._names: dict[str, dict[str, str]] = {}

    def of(self, folder: str, key: str) -> str:
        """The path in `folder` as the disk spells it, with slashes. Parts that are not there stay as in the key."""
        parts: list[str] = []
        for part in PurePath(key).parts:
            parts.append(self._listing(os.path.join(folder, *parts)).get(part, part))
        return "/".join(parts)

    def _listing(self, folder: str) -> dict[str, str]:
        if folder not in self._names:
            try:
                names = os.listdir(folder)
            except OSError:
                names = []
            # A name that is its own key comes last, so it wins over other spellings.
            names.sort(key=lambda name: name == name_key(name))
            self._names[folder] = {name_key(name): name for name in names}
        return self._names[folder]


def wanted_frames(history: ShotHistory, drives: Drives) -> tuple[int, ...]:
    """Typed frames cannot shorten a shot. It is shorter once the user has removed all files of the frames that only older
    versions have, in whichever version folder."""
    current = history.current
    if history.has_stated_frames or current is None:
        return history.frames
    asked = {frame for take in current.takes for frame in take.asked_frames}.union(current.held)
    own = tuple(frame for frame in history.frames if frame in asked)
    others = set(history.frames) - asked
    older = [file for version in history.versions for frame, file in version.held.items() if frame in others]
    if not own or drives.missing({file.folder for file in older}):
        return history.frames
    spellings = FileSpellings()
    paths = (os.path.join(file.folder, spellings.of(file.folder, file.name)) for file in older)
    return own if all(map(_is_removed, paths)) else history.frames


def _is_removed(path: str) -> bool:
    try:
        os.stat(path)
    except FileNotFoundError:
        return True
    except OSError:  # a drive that fails proves nothing
        return False
    return False
