"""The layers of a frame, under the module name that release b57ee70 had for them.

They are defined in `mesh.render.layers`, which new code imports. That package is above this one, so it is loaded only when
a program asks for one of the names.
"""

from __future__ import annotations

import importlib
from collections.abc import Iterable
from typing import Any

_MOVED = (
    "ALWAYS",
    "CHANNELS_OF",
    "LIGHT",
    "LOBES",
    "MATTES",
    "MATTE_RANKS",
    "Layer",
    "channels_of",
    "in_order",
)
__all__ = [*_MOVED, "layers_of_bits", "layers_to_bits"]  # noqa: PLE0604 - they are strings


def __getattr__(name: str) -> Any:
    if name not in _MOVED:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(importlib.import_module("mesh.render.layers"), name)


def layers_to_bits(layers: Iterable[str]) -> int:
    """A set of layers as a bit mask, in the order of `Layer`."""
    wanted = set(layers)
    return sum(1 << place for place, layer in enumerate(__getattr__("Layer")) if layer in wanted)


def layers_of_bits(bits: int) -> tuple[str, ...]:
    """The layers of a bit mask. Raises ValueError for a bit that no layer has."""
    known = tuple(__getattr__("Layer"))
    if bits >> len(known):
        raise ValueError(f"{bits} names layers that do not exist")
    return tuple(layer for place, layer in enumerate(known) if bits >> place & 1)
