"""Bounds of what travels, to annotate the fields of dataclasses with. Checked by `mesh/wire/coders.py` in both directions,
so that all that comes after can count on them.
"""

from __future__ import annotations

from typing import Annotated

from mesh.lazy.dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Range:
    """Bounds an int or float, both ends included: `Annotated[int, Range(0, 255)]`."""

    low: float
    high: float


@dataclass(frozen=True, slots=True)
class AtMost:
    """Bounds the length of bytes, of a str (in UTF-8 bytes) or of a tuple: `Annotated[str, AtMost(64)]`.
    Unbounded fields are held to 1024."""

    length: int
    form: str = ""
    """A regular expression that all of a str has to match."""


def cut_to_bytes(text: str, size: int) -> str:
    """Return the beginning of a text that fits into `size` UTF-8 bytes. Lone surrogates become question marks."""
    return text.encode(errors="replace")[:size].decode(errors="ignore")


HOST_FORM = r"[A-Za-z0-9._:%-]*"
"""A name or an address; the system's functions raise all kinds of errors for other letters."""
SITE_FORM = r"([A-Za-z0-9._%-]+(/[A-Za-z0-9._%-]+)*)?"
"""A path of which no part is empty, since that would be a group within itself."""


Time = Annotated[int, Range(0, 10**14)]
"""Unix time in milliseconds, of a year that calendars can show."""
