"""Finds the sequences of numbered images in a folder, from their names alone."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from pathlib import Path

from mesh.lazy.dataclasses import dataclass
from mesh.model.traits import PASSES_ENDING

IMAGES = (".png", ".exr", ".jpg", ".jpeg", ".tif", ".tiff", ".tga", ".bmp", ".webp", ".dpx", ".hdr", ".cin")
_NUMBER = re.compile(r"((?:(?<=\.)-)?[0-9]{1,7}(?![0-9]))")
"""A minus sign belongs to the number only after a dot: `shot.-0005.png`, but `shot-0005.png`."""
_PLACEHOLDER = re.compile(r"(#+|%[0-9]*d|\*|\{[a-zA-Z,]+\})")


@dataclass(frozen=True, slots=True)
class ImageSequence:
    prefix: str
    suffix: str
    """What stands between the frame number and the extension, such as `_v2`."""
    extension: str
    files: tuple[tuple[int, Path], ...]
    """By frame number. A number occurs twice if two files differ only in their padding."""

    @property
    def frames(self) -> list[int]:
        return [frame for frame, _ in self.files]

    def __str__(self) -> str:
        return f"{self.prefix}####{self.suffix}{self.extension}"


def is_sequence_pattern(path: Path) -> bool:
    """Whether a path such as `shot.####.png`, `shot.%04d.png` or `shot.*.png` stands for several files."""
    return _PLACEHOLDER.search(path.name) is not None and not path.exists()


def files_of_pattern(pattern: Path) -> list[Path]:
    """As in `mesh submit -o`, the extension is optional. Raises OSError."""
    parts = _PLACEHOLDER.split(pattern.name)  # the placeholders have the odd indices
    names = re.compile(
        "".join(_expression(part) if at % 2 else re.escape(part) for at, part in enumerate(parts))
    )
    return [
        path for path in pattern.parent.iterdir() if names.fullmatch(path.name) or names.fullmatch(path.stem)
    ]


def _expression(placeholder: str) -> str:
    if placeholder.startswith("{"):
        return f"({placeholder[1:-1].replace(',', '|')})"
    return ".*" if placeholder == "*" else "-?[0-9]+"


def find_sequences(paths: Iterable[Path]) -> list[ImageSequence]:
    """Return the sequences that could be the picture, the longest first."""
    alike: dict[tuple[str, ...], list[tuple[list[str], Path]]] = {}
    for path in paths:
        parts = _NUMBER.split(path.stem)  # the numbers have the odd indices
        if parts[1:] and path.suffix.lower() in IMAGES and not path.name.startswith("."):
            alike.setdefault((path.suffix.lower(), *parts[::2]), []).append((parts, path))
    files: dict[tuple[str, str, str], list[tuple[int, Path]]] = {}
    for (extension, *_), names in alike.items():
        at = _frame_place([parts for parts, _ in names])
        for parts, path in names:
            key = "".join(parts[:at]), "".join(parts[at + 1 :]), extension
            files.setdefault(key, []).append((int(parts[at]), path))
    found = [ImageSequence(*key, tuple(sorted(numbered))) for key, numbered in files.items()]
    # Passes can follow any suffix, such as that of a view. They are the picture only if nothing else is.
    found = [sequence for sequence in found if not str(sequence).lower().endswith(PASSES_ENDING)] or found
    plain = {one.prefix for one in found if not one.suffix}
    # shot.0001.depth.exr is a pass of shot.0001.png.
    found = [one for one in found if not (one.suffix.startswith(".") and one.prefix in plain)]
    likely = [one for one in found if not _is_still(one, found)]
    return sorted(likely or found, key=lambda one: (-len(one.files), str(one)))


def _is_still(image: ImageSequence, found: Sequence[ImageSequence]) -> bool:
    """Whether it is a single picture that has a number in its name: poster_4k.png, or logo2.jpg beside PNG frames."""
    if image.files[1:] or any(one is not image and one.prefix == image.prefix for one in found):
        return False  # it may be one frame of another sequence, in another version or format
    formats = {one.extension for one in found if one.files[1:]}
    return bool(image.suffix or (formats and image.extension not in formats))


def _frame_place(names: Sequence[Sequence[str]]) -> int:
    """Return the index of the frame number in names that differ only in their numbers."""

    def likelihood(at: int) -> tuple[int, bool, bool, int, int]:
        first = names[0]
        is_version = re.search(r"(?<![a-z])v(er|ersion)?$", first[at - 1].lower()) is not None
        values = len({int(parts[at]) for parts in names})
        return values, not is_version, not any(first[at + 1 :]), len(first[at]), at

    return max(range(1, len(names[0]), 2), key=likelihood)
