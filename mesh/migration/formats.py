"""Reads and writes `formats.json`, which declares the format version of each part of the data folder.

    {"release": "0.2.0", "formats": {"identity": 2, "roster": 2, ...}, "migrated_from": 1}

The versions are kept apart from the files that they describe, so those stay readable by 03456bd, which ignores this file.
Releases b57ee70 and 03456bd did not write it; their folders are recognised by their content. The name of this
file and the meaning of `formats` never change, so that every release can recognise a newer folder.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from mesh import __version__
from mesh.identity.files import write_private
from mesh.lazy.dataclasses import dataclass
from mesh.migration.errors import NewerFormat

FORMATS_FILE = "formats.json"
BACKUP_FOLDER = "format-1"
"""Keeps the files of b57ee70 after their migration. Nothing reads them again."""


@dataclass(frozen=True, slots=True)
class Part:
    """Files of the data folder that share a format version."""

    version: int
    """The format that this release reads and writes."""
    files: tuple[str, ...]
    """Glob patterns, relative to the data folder."""


PARTS: Mapping[str, Part] = {
    "identity": Part(
        2,
        (
            "identity.key",
            "identity/*.crt",
            "identity/*.key",
            "identity/root.exported",
            "identity/gossip.json",
            "former-identities/**/*",
            "package-keys/**/*",
        ),
    ),
    "roster": Part(2, ("identity/roster", "identity/certificates")),
    "peers": Part(2, ("identity/peers",)),
    "join": Part(2, ("join.json",)),
    "consent": Part(2, ("consent.json", "installs.json", "port-mapping.json", "router-mappings.json")),
    "pending": Part(2, ("pending/**/*", "inbox/**/*")),
    "deliveries": Part(2, ("deliveries/**/*", "owners/**/*", "drives/*", "baselines/*", "uptime.json")),
    "recipes": Part(2, ("recipes/**/*",)),
    "sources": Part(2, ("sources/*",)),
    "checkouts": Part(2, ("checkouts/**/*",)),
    "records": Part(2, ("records.sqlite*",)),
    "blocks": Part(2, ("blocks/**/*",)),
    "orders": Part(2, ("orders",)),
    "journal": Part(2, ("journal.sqlite*",)),
    "web": Part(2, ("web/*",)),
    "boot": Part(2, ("boot", "clock")),
    "runtime": Part(
        2,
        (
            "lock",
            "commands",
            "run-token",
            "local-renders/*",
            "control/*",
            "control.*",
            "spool/*",
            "logs/*",
            "review/**/*",
            "change-previews/**/*",
        ),
    ),
    "engines": Part(2, ("engines/*", "kernels/*")),
}


def check_formats(home: Path) -> None:
    """Call this before reading or writing anything else in the data folder. Raises NewerFormat.

    A part that this release does not know is no obstacle, because this release never touches its files.
    """
    declared = _read(home)
    newer = [
        f"{name} has format {version}, but this release ({__version__}) reads formats up to {known.version}"
        for name, version in declared["formats"].items()
        if (known := PARTS.get(name)) and not (isinstance(version, int) and version <= known.version)
    ]
    if newer:
        raise NewerFormat(home=home, release=declared.get("release", "unknown"), parts="; ".join(newer))


def migrated_from_format1(home: Path) -> bool:
    """Whether this data folder was migrated from release b57ee70."""
    return _read(home).get("migrated_from") == 1 or (home / BACKUP_FOLDER).is_dir()


def declare_current(home: Path) -> None:
    """Records that every part has this release's format. Entries of other releases are kept. Raises OSError."""
    old = _read(home)
    new = {**old, "formats": old["formats"] | {name: part.version for name, part in PARTS.items()}}
    if migrated_from_format1(home):
        new["migrated_from"] = 1
    if new != old:
        new["release"] = __version__
        write_private(home / FORMATS_FILE, json.dumps(new, indent=2).encode() + b"\n")


def _read(home: Path) -> dict[str, Any]:
    """A file that is missing or damaged declares nothing. The formats are then recognised by the files' content."""
    try:
        content = json.loads((home / FORMATS_FILE).read_bytes())
    except (OSError, ValueError, RecursionError):
        content = None
    if isinstance(content, dict) and isinstance(content.get("formats"), dict):
        return content
    return {"formats": {}}
