"""What people should know of a file that is rendered all the same: a sentence for each kind, whatever number it holds for."""

from __future__ import annotations

_NAMED = 3
_LETTERS = 80
"""Of a name that a sentence repeats."""


class ImportNotes:
    def __init__(self) -> None:
        self._about: dict[str, dict[str, None]] = {}

    def add(self, sentence: str, about: str = "") -> None:
        """`about` names what it holds for, and comes after it."""
        names = self._about.setdefault(sentence, {})
        if about:
            names[about[:_LETTERS]] = None

    def sentences(self) -> tuple[str, ...]:
        return tuple(_listed(sentence, tuple(names)) for sentence, names in self._about.items())


def _listed(sentence: str, names: tuple[str, ...]) -> str:
    if not names:
        return sentence
    more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
    return f"{sentence}: {', '.join(names[:_NAMED])}{more}"
