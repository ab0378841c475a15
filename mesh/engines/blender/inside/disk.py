"""Finds the files on disk behind a path in a .blend: other spellings, numbered sequences and the content of caches."""

from __future__ import annotations

import os
import re
import unicodedata
from contextlib import suppress
from dataclasses import dataclass
from itertools import filterfalse, pairwise

from .litter import is_litter

CACHE_EXTENSIONS = (".bphys", ".vdb", ".uni", ".gz", ".obj", ".json", ".blob", ".exr")
"""The files that Blender writes into cache folders. Other files in them are not uploaded."""
SNAPSHOT_MARK = re.compile(r"\.mesh-snapshot-[0-9a-f]{8}")
"""What `snapshot.py` adds to the name of a copy that it puts beside the original."""


class Spellings:
    """Resolves paths as Windows and macOS do, which ignore letter case and Unicode form."""

    def __init__(self) -> None:
        self.aliases: dict[str, str] = {}
        """Each path whose last part had to be respelled, with that part as it is on disk."""
        self._listings: dict[str, dict[str, list[str]]] = {}

    def resolve(self, path: str) -> str:
        """Return the path as it is spelled on disk. A part with no match, or with several, stays as it is."""
        folder, name = os.path.split(path)
        if not name or os.path.lexists(path):
            return path
        folder = self.resolve(folder)
        path = os.path.join(folder, name)
        alike = self._listing(folder).get(fold(name), [])
        if len(alike) != 1 or alike[0] == name:
            return path
        self.aliases[path] = alike[0]
        return os.path.join(folder, alike[0])

    def names_in(self, folder: str) -> list[str]:
        return sorted(name for alike in self._listing(folder).values() for name in alike)

    def _listing(self, folder: str) -> dict[str, list[str]]:
        if folder not in self._listings:
            listing = self._listings[folder] = {}
            with suppress(OSError):
                for name in os.listdir(folder):
                    listing.setdefault(fold(name), []).append(name)
        return self._listings[folder]


@dataclass(frozen=True)
class NumberedFiles:
    """The files whose paths differ only in a number."""

    prefix: str
    suffix: str
    digits: int
    files: list[tuple[int, str]]

    @property
    def pattern(self) -> str:
        return f"{self.prefix}#{self.suffix}"

    def gaps(self) -> list[tuple[int, int]]:
        """Return the first and last number of each gap."""
        numbers = sorted(number for number, _ in self.files)
        return [(before + 1, after - 1) for before, after in pairwise(numbers) if after > before + 1]


def numbered_like(path: str, spellings: Spellings) -> NumberedFiles | None:
    """Return the sequence that `path` belongs to. As in Blender, the number is the last one before the file extension."""
    folder, name = os.path.split(path)
    stem, extension = os.path.splitext(name)
    parts = re.fullmatch(r"(.*?)([0-9]+)([^0-9]*)", stem, re.DOTALL)
    if not parts:
        return None
    folder, before, after = spellings.resolve(folder), parts[1], parts[3] + extension
    alike = re.compile(f"{re.escape(fold(before))}([0-9]+){re.escape(fold(after))}")
    numbers = dict.fromkeys(
        match[1] for one in spellings.names_in(folder) if (match := alike.fullmatch(fold(one)))
    )
    prefix = os.path.join(folder, before)
    files = [(int(number), spellings.resolve(f"{prefix}{number}{after}")) for number in numbers]
    return NumberedFiles(prefix, after, len(parts[2]), [one for one in files if os.path.isfile(one[1])])


def cached_in(folder: str) -> list[str]:
    found: list[str] = []
    for place, folders, names in os.walk(folder):
        folders[:] = filterfalse(is_litter, folders)
        caches = (name for name in names if name.endswith(CACHE_EXTENSIONS) and not is_litter(name))
        found += (os.path.join(place, name) for name in sorted(caches))
    return found


def fold(name: str) -> str:
    return unicodedata.normalize("NFC", name).casefold()


def image_number(frame: int, start: int, duration: int, offset: int, cyclic: bool) -> int:
    """Return the number of the image that a user of a sequence shows at a frame, as Blender computes it."""
    if duration <= 0:
        return 0
    position = frame - start + 1
    return offset + ((position - 1) % duration + 1 if cyclic else min(max(position, 0), duration))
