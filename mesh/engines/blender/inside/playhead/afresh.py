"""Reads and writes afresh.txt, the kinds that Blender evaluates afresh for each frame. It also runs outside Blender."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Set
from pathlib import Path

FILE = Path(__file__).with_suffix(".txt")
Entry = tuple[str, str, str]
"""The holder, the property and the way of an `AnimationKind`."""

_HEADER = """\
# Written by `python -m tools.differential playheads --write`. Do not edit it: see docs/design/playhead.md.
# holder | ways | the versions of Blender that have shown it | properties
"""
_SEPARATOR = " | "


def read_table(file: Path = FILE) -> dict[str, set[Entry]]:
    """Return the entries by the versions that the generator was run with, such as `4.5`."""
    table: dict[str, set[Entry]] = defaultdict(set)
    for line in file.read_text("utf-8").splitlines():
        if not line.startswith("#"):
            holder, ways, versions, names = line.split(_SEPARATOR)
            for version in versions.split():
                table[version].update((holder, name, way) for name in names.split() for way in ways.split())
    return dict(table)


def safe_in(version: str, table: Mapping[str, Set[Entry]]) -> Set[Entry]:
    """A version that the generator was not run with gets nothing, because one can have a fault that both its neighbours lack."""
    return table.get(".".join(version.split(".")[:2]), set())


def write_table(table: Mapping[str, Set[Entry]], file: Path = FILE) -> None:
    file.write_text(_HEADER + "".join(f"{line}\n" for line in _lines(table)), "utf-8")


def _lines(table: Mapping[str, Set[Entry]]) -> Iterator[str]:
    """Properties with the same ways and versions share a line."""
    ways: dict[tuple[str, str, str], list[str]] = defaultdict(list)
    for entry in sorted(set[Entry]().union(*table.values())):
        holder, name, way = entry
        versions = " ".join(version for version in sorted(table) if entry in table[version])
        ways[holder, versions, name].append(way)
    names: dict[tuple[str, str, str], list[str]] = defaultdict(list)
    for (holder, versions, name), its_ways in ways.items():
        names[holder, " ".join(its_ways), versions].append(name)
    return (_SEPARATOR.join((*start, " ".join(names[start]))) for start in sorted(names))
