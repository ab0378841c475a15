"""Recognises this node's keys, records and caches, which are no part of a scene even if the data folder is in its project."""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import cache
from pathlib import Path

from mesh.config.aside import ENDING
from mesh.config.paths import Paths

NODE_ENTRIES = frozenset(
    (
        *("identity", "identity.key", "control", "control.address", "control.token", "web", "format-1"),
        *("mesh.toml", "join.json", "consent.json", "formats.json", "orders", "boot", "lock", "commands"),
        *("pending", "deliveries", "sources", "checkouts", "blocks", "spool", "logs", "records.sqlite.mesh"),
        *("engines", "kernels", "runtimes", "extension"),
        *(f"{name}.sqlite{part}" for name in ("records", "journal") for part in ("", "-wal", "-shm")),
    )
)
"""What a node keeps in its data folder. People may keep projects there too, so the folder does not count as a whole."""


def node_file_test(*projects: str | Path) -> Callable[[str | Path], bool]:
    """Return a test for whether a file is the node's. A link to one, from another folder, is not.

    Uploaded projects and checkouts are kept in the data folder. The part of it that holds one of `projects` is exempt.
    """
    home = Path(os.path.realpath(Paths.locate().home))

    @cache
    def below_home(path: str | Path) -> tuple[str, ...] | None:
        real = Path(os.path.realpath(path))
        return real.relative_to(home).parts if real.is_relative_to(home) else None

    exempt = {parts[0] for parts in map(below_home, projects) if parts}

    def is_node_file(file: str | Path) -> bool:
        if below_home(os.path.dirname(file)) is None:  # resolving every file of a large project would be slow
            return False
        parts = below_home(file)
        return (
            parts is not None
            and parts != ()
            and parts[0] not in exempt
            and parts[0].removesuffix(ENDING) in NODE_ENTRIES
        )

    return is_node_file
