"""A compact map from keys to the indices of their items in a list.

Most keys have one item, and a bare integer takes a quarter of the memory of a one-element list. That matters
because a node holds every result of every job of the last week.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from typing import Generic, TypeVar

Key = TypeVar("Key", bound=Hashable)


class Index(Generic[Key]):
    __slots__ = ("_found",)

    def __init__(self) -> None:
        self._found: dict[Key, int | tuple[int, ...]] = {}

    def add(self, key: Key, place: int) -> None:
        before = self._found.get(key)
        self._found[key] = place if before is None else (*_as_tuple(before), place)

    def __iter__(self) -> Iterator[Key]:
        return iter(self._found)

    def of(self, key: Key) -> tuple[int, ...]:
        """Return the key's indices in the order in which they were added."""
        indices = self._found.get(key)
        return () if indices is None else _as_tuple(indices)


def _as_tuple(indices: int | tuple[int, ...]) -> tuple[int, ...]:
    return (indices,) if isinstance(indices, int) else indices
