"""The results of checking a scene: its warnings and unreadable images. Standard library only."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Unreadable:
    """An image that cannot be read."""

    place: str
    """Its place in the file, such as `images[3]`."""
    name: str
    """The name to show to the user."""
    reason: str
    """What is wrong, as words to follow its name."""
    needed: bool
    """Whether a material in the scene uses it."""


@dataclass(frozen=True, slots=True)
class Findings:
    warnings: tuple[str, ...] = ()
    unreadable: tuple[Unreadable, ...] = ()
