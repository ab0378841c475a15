"""Warnings about a file that can still be rendered. Each kind gives one message, however many items it applies to."""

from __future__ import annotations

_MAX_NAMED = 3
_MAX_QUOTED = 80
"""The maximum characters of a name that a warning quotes."""


class ImportNotes:
    def __init__(self) -> None:
        self._about: dict[str, dict[str, None]] = {}

    def add(self, sentence: str, about: str = "") -> None:
        """Record a warning. `about` names an affected item, which is listed after the sentence."""
        names = self._about.setdefault(sentence, {})
        if about:
            names[about[:_MAX_QUOTED]] = None

    def sentences(self) -> tuple[str, ...]:
        return tuple(_listed(sentence, tuple(names)) for sentence, names in self._about.items())


def _listed(sentence: str, names: tuple[str, ...]) -> str:
    if not names:
        return sentence
    more = f" and {len(names) - _MAX_NAMED} more" if len(names) > _MAX_NAMED else ""
    return f"{sentence}: {', '.join(names[:_MAX_NAMED])}{more}"
