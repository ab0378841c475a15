"""Applies the values of `mesh machine set` to a node's settings."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from mesh.config.settings import NodeConfig

_DEVICES_ENGINE = "blender"
"""The engine in whose table `devices` is."""
_TOP_LEVEL = ("threads", "tags")


def overridden(config: NodeConfig, overrides: Mapping[str, Any]) -> NodeConfig:
    """`overrides` has values that the readers in `machine.SETTABLE` returned, by their names."""
    for name, value in overrides.items():
        if name in _TOP_LEVEL:
            config = replace(config, **{name: value})
        elif name == "devices":
            table = {**config.engines.get(_DEVICES_ENGINE, {}), name: value}
            config = replace(config, engines={**config.engines, _DEVICES_ENGINE: table})
        else:
            config = replace(config, machine=replace(config.machine, **{name: value}))
    return config


def own_value(config: NodeConfig, name: str) -> str:
    """Return one of those settings as text, to detect that the owner has changed it."""
    if name == "devices":
        return str(config.engines.get(_DEVICES_ENGINE, {}).get(name))
    return str(getattr(config if name in _TOP_LEVEL else config.machine, name))
