"""Recognises this node's keys, records and caches, which are no part of a scene even if they lie in its project."""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from pathlib import Path

from mesh.config.aside import ENDING
from mesh.config.load import load_config
from mesh.config.paths import Paths
from mesh.errors import MeshError
from mesh.system.real_paths import without_links


def _databases(*names: str) -> list[str]:
    return [f"{name}.sqlite{part}" for name in names for part in ("", "-wal", "-shm")]


_WITH_PROJECTS = ("checkouts", "spool", "inbox")
NODE_ENTRIES = (
    *("identity", "identity.key", "identity.new", "identity.former", "former-identities"),
    *("control", "control.address", "control.token", "web", "format-1"),
    *(
        "join.json",
        "consent.json",
        "installs.json",
        "port-mapping.json",
        "router-mappings.json",
        "formats.json",
        "orders",
        "boot",
        "clock",
        "uptime.json",
        "run-token",
        "lock",
        "commands",
        "local-renders",
        "logs",
    ),
    *(
        "pending",
        "deliveries",
        "baselines",
        "drives",
        "owners",
        "recipes",
        "sources",
        "blocks",
        "engines",
        "kernels",
        "runtimes",
        "extension",
        "review",
        "change-previews",
        "package-keys",
    ),
    *(*_databases("records", "journal"), "records.sqlite.mesh", *_WITH_PROJECTS),
)
"""What a node keeps in its data folder. People may keep files there too, so the folder does not count as a whole."""
_IN_OUTPUTS = re.compile(r"\.mesh-(owners|[0-9a-f]{8}|[0-9a-f]{32}|[0-9a-f]{4}-[0-9a-f]{4})")
"""The records and work folders that a node keeps in output folders."""
_STORE_ENTRIES = ("blocks", "files", "partial", *_databases("index", "index-files"))


def node_file_test(*projects: str | Path) -> Callable[[str | Path], bool]:
    """Return a test for whether a file is the node's. It follows links to folders, but not a link to the file itself.

    Uploaded projects, checkouts and unsaved scenes are kept in the data folder. The part of it that holds one of `projects` is exempt.
    """
    paths = Paths.locate()
    entries = {paths.config_file, *(home / name for home in paths.homes for name in NODE_ENTRIES)}
    # The command reports bad settings, and a sandboxed planner cannot read them.
    with suppress(MeshError, OSError):
        store = paths.blocks(load_config(paths.config_file).cache)
        entries.update(store / name for name in _STORE_ENTRIES)
    real = cache(without_links)
    for folder in (paths.home / name for name in _WITH_PROJECTS):
        if any(Path(real(one)).is_relative_to(real(folder)) for one in projects):
            entries.discard(folder)
    own = {place for one in entries for place in (real(one), os.path.join(real(one.parent), one.name))}
    own_names = set(map(os.path.basename, own))

    @cache
    def is_below(folder: str) -> bool:
        parents = Path(folder, "file").parents
        return any(str(one).replace(ENDING, "") in own or _IN_OUTPUTS.fullmatch(one.name) for one in parents)

    def is_node_file(file: str | Path) -> bool:
        folder, name = os.path.split(file)
        folder, name = real(folder), name.replace(ENDING, "")
        return is_below(folder) or (name in own_names and os.path.join(folder, name) in own)

    return is_node_file
