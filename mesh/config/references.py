"""Decides which job or machine a word refers to. A word such as `010` can be both a name and the start of an id."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import TypeVar

Id = TypeVar("Id", bound=bytes)

_ID = re.compile("[0-9a-f]{64}|[0-9a-f]{4}-[0-9a-f]{4}", re.IGNORECASE)
_DIGITS = re.compile("[0-9a-f]+")


def is_id(text: str) -> bool:
    """Return whether `text` has the form of a full id, or of an id as commands print it."""
    return bool(_ID.fullmatch(text))


def id_prefix(text: str, min_digits: int = 2) -> str:
    """Return the hex digits of `text`, or an empty string if it cannot be the start of an id."""
    digits = text.replace("-", "").lower()
    return digits if len(digits) >= min_digits and _DIGITS.fullmatch(digits) else ""


def resolve(
    text: str, ids: Mapping[Id, Id], named: Iterable[Id], *, reading: bool, was_name: bool = False
) -> list[Id]:
    """Return everything that `text` may refer to. The caller refuses a word with several meanings.

    `ids` maps each id, including former ones, to the current one. `named` are those whose name is `text`.

    A full or printed id always wins. A name wins over the start of another id only if the request is just `reading`. A word
    that `was_name` of something deleted is not taken for the start of an id, so that a repeated command hits nothing else.
    """
    prefix, by_name = id_prefix(text), list(named)
    by_id = [current for one, current in ids.items() if one.hex().startswith(prefix)] if prefix else []
    if by_id and is_id(text):
        by_name = []
    elif (by_name and reading) or (was_name and not by_name):
        by_id = []
    return list(dict.fromkeys(by_name + by_id))
