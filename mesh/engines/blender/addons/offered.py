"""The add-ons that a machine's owner offers under `[engines.blender]`. Jobs require them by name and version."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path

from mesh.engines.blender.addons.reading import Addon, BadAddon, describe
from mesh.engines.blender.machine_settings import read_settings
from mesh.engines.sandbox.paths import holds_private_files


def offered_addons(settings: Mapping[str, object]) -> tuple[list[Addon], list[str]]:
    """Return the add-ons, and a message for each entry that cannot be offered. Raises BadConfig."""
    addons, problems = [], []
    for entry in read_settings(settings)["addons"]:
        path = Path(os.path.expanduser(entry))
        try:
            if holds_private_files(path):
                raise BadAddon(path=path, reason="it contains your home folder or the node's keys")
            addons.append(describe(path))
        except BadAddon as error:
            problems.append(f"{error} Correct `addons` under [engines.blender] in mesh.toml.")
    return addons, problems
