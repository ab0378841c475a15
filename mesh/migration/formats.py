"""Reads and writes `formats.json`, which declares the format version of each part of the data folder.

    {"release": "0.2.0", "formats": {"identity": 2, "roster": 2, ...}, "migrated_from": 1}

The versions are kept apart from the files that they describe, so those stay readable by 03456bd, which ignores this file.
Releases b57ee70 and 03456bd did not write it; their folders are recognised by their content.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from mesh import __version__
from mesh.identity.files import write_private
from mesh.migration.errors import FormatsUnreadable, NewerFormat

FORMATS_FILE = "formats.json"


@dataclass(frozen=True, slots=True)
class Part:
    """Files of the data folder that share a format version."""

    version: int
    """The format that this release reads and writes."""
    files: tuple[str, ...]
    """Glob patterns, relative to the data folder."""


PARTS: Mapping[str, Part] = {
    "identity": Part(2, ("identity.key", "identity/*.crt", "identity/root.key", "identity/gossip.json")),
    "roster": Part(2, ("identity/roster",)),
    "peers": Part(2, ("identity/peers",)),
    "join": Part(2, ("join.json",)),
    "pending": Part(2, ("pending/*",)),
    "records": Part(2, ("records.sqlite*",)),
    "blocks": Part(2, ("blocks/*",)),
    "boot": Part(2, ("boot",)),
    "runtime": Part(2, ("lock", "commands", "control/*", "control.*", "spool/*", "logs/*")),
    "engines": Part(2, ("engines/*", "kernels/*")),
}


@dataclass(frozen=True, slots=True)
class Declaration:
    """The content of `formats.json`."""

    release: str = ""
    formats: Mapping[str, int] = field(default_factory=dict)
    migrated_from: int | None = None
    others: Mapping[str, Any] = field(default_factory=dict)
    """Keys that a newer release added. They are written back unchanged."""


def check_formats(home: Path) -> None:
    """Call this before reading or writing anything else in the data folder. Raises NewerFormat, FormatsUnreadable.

    A part that this release does not know is no obstacle, because this release never touches its files.
    """
    declared = _read(home)
    newer = [
        f"{name} has format {version}, and this release ({__version__}) reads up to {PARTS[name].version}"
        for name, version in declared.formats.items()
        if name in PARTS and version > PARTS[name].version
    ]
    if newer:
        raise NewerFormat(home=home, release=declared.release or "unknown", parts="; ".join(newer))


def migrated_from_format1(home: Path) -> bool:
    """Whether release b57ee70 once used this data folder. Raises FormatsUnreadable."""
    return _read(home).migrated_from == 1


def declare(home: Path, versions: Mapping[str, int], migrated_from: int | None = None) -> None:
    """Records the formats of these parts and keeps all other entries. Raises OSError, FormatsUnreadable."""
    old = _read(home)
    formats, origin = {**old.formats, **versions}, old.migrated_from or migrated_from
    if (formats, origin) == (old.formats, old.migrated_from):
        return
    content = {**old.others, "release": __version__, "formats": formats, "migrated_from": origin}
    write_private(home / FORMATS_FILE, json.dumps(content, indent=2).encode() + b"\n")


def _read(home: Path) -> Declaration:
    path = home / FORMATS_FILE
    try:
        content = json.loads(path.read_bytes())
    except (FileNotFoundError, NotADirectoryError):
        return Declaration()
    except OSError as error:
        raise FormatsUnreadable(path=path, reason=error.strerror, release=__version__) from error
    except ValueError:
        content = None
    match content:
        case {"formats": dict(formats), **others} if all(type(one) is int for one in formats.values()):
            release, origin = others.pop("release", ""), others.pop("migrated_from", None)
            return Declaration(str(release), formats, origin, others)
    raise FormatsUnreadable(path=path, reason="it does not list format versions", release=__version__)
