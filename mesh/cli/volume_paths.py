"""Lets options that name files take the paths that other systems have for a shared volume."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from mesh.config.paths import Paths
from mesh.errors import MeshError


def on_this_machine(path: str) -> str:
    """Translate a path according to `[[paths]]` in mesh.toml."""
    if not re.match(r"[/\\]|[A-Za-z]:", path):
        return path
    from mesh.config.load import load_config
    from mesh.config.volumes import local_path

    try:
        return local_path(path, load_config(Paths.locate().config_file).paths)
    except MeshError:
        return path  # commands that need the settings report what is wrong with them


def translate_paths(_context: object, _parameter: object, value: Any) -> Any:
    """A click callback for a parameter that takes one path or several."""
    if isinstance(value, tuple):
        return tuple(translate_paths(None, None, one) for one in value)
    return value and type(value)(on_this_machine(str(value))) if isinstance(value, str | Path) else value
