"""Records the layout and sample bytes of every message and record of a release.

Run this file with the release's own Python, from outside any checkout:

    RELEASE/bin/python -P tools/releases/messages.py > tests/releases/COMMIT/messages.json

It imports only what every release has, so that it describes the installed release and not this checkout.
"""

from __future__ import annotations

import dataclasses
import importlib
import json
import pkgutil
import re
import types
import typing
from collections.abc import Iterator, Sequence
from enum import Enum
from importlib.metadata import entry_points
from importlib.util import find_spec
from itertools import count
from typing import Annotated, Any, get_args, get_origin

import mesh.wire
from mesh.model.ids import Digest, JobId, NodeId
from mesh.wire.codec import Codec, encode_record
from mesh.wire.messages import MESSAGES

# This module also runs in older releases, where mesh/net has no sub-packages.
_BEACONS = "mesh.net.discovery.beacons" if find_spec("mesh.net.discovery") else "mesh.net.beacons"
Beacon = importlib.import_module(_BEACONS).Beacon

_NOT_ENCODED = ("base", "codec", "coders", "effects", "scalars", "seal")
"""Modules of `mesh.wire` whose dataclasses never travel."""


def layout(cls: type[Any]) -> dict[str, Any]:
    """The type of each field that the codec encodes, with its bounds and all nested layouts."""
    hints = typing.get_type_hints(cls, include_extras=True)
    return {field.name: _describe(hints[field.name]) for field in _fields(cls)}


def _fields(cls: Any) -> list[dataclasses.Field[Any]]:
    return [field for field in dataclasses.fields(cls) if not field.kw_only]


def _describe(hint: Any, bound: Any = None) -> Any:
    hint, bound = _unwrap(hint, bound)
    origin, arguments = get_origin(hint), get_args(hint)
    if origin in (typing.Union, types.UnionType):
        return ["one of", *(_describe(each, bound) for each in arguments)]
    if origin is tuple and arguments[-1] is Ellipsis:
        return [f"list{_bounds(bound)}", _describe(arguments[0])]
    if origin is tuple:
        return ["row", *map(_describe, arguments)]
    if origin is Sequence:
        return "frame set"
    if hint in (NodeId, Digest, JobId):
        return "id"
    if issubclass(hint, Enum):
        return ["enum", *(member.value for member in hint)]
    return f"{hint.__name__}{_bounds(bound)}" if hint.__module__ == "builtins" else layout(hint)


def _bounds(bound: Any) -> str:
    """`typing` caches equal annotations, so a limit of 1 may come back as 1.0. Both are written alike."""
    limits = () if bound is None else dataclasses.astuple(bound)
    return "".join(
        f" {int(one) if isinstance(one, float) and one.is_integer() else one}" for one in limits if one != ""
    )


def _unwrap(hint: Any, bound: Any) -> tuple[Any, Any]:
    if get_origin(hint) is Annotated:
        return _unwrap(*get_args(hint)[:2])
    if isinstance(hint, typing.NewType) and hint not in (NodeId, Digest, JobId):
        return _unwrap(hint.__supertype__, bound)
    return hint, bound


def sample(hint: Any, numbers: Iterator[int], bound: Any = None) -> Any:
    """A value of the type. Neighbouring fields get different values."""
    hint, bound = _unwrap(hint, bound)
    origin, arguments, number = get_origin(hint), get_args(hint), next(numbers)
    if origin in (typing.Union, types.UnionType):
        return sample(arguments[0], numbers, bound)
    if origin is tuple:
        return tuple(sample(each, numbers) for each in arguments if each is not Ellipsis)
    if origin is Sequence:
        return (1, 2, 3, 10, 20, 30, 30 + number)
    if hint in (NodeId, Digest, JobId):
        return bytes([number]) * 32
    if issubclass(hint, Enum):
        return list(hint)[number % len(hint)]
    if dataclasses.is_dataclass(hint):
        hints = typing.get_type_hints(hint, include_extras=True)
        return typing.cast("Any", hint)(*(sample(hints[field.name], numbers) for field in _fields(hint)))
    if hint in (int, float):
        value = number if hint is int else 1 / (number + 1)
        return value if bound is None else hint(min(max(value, bound.low), bound.high))
    if hint is str:
        form = getattr(bound, "form", "") or ".*"
        return next(text for text in (f"t{number}", str(number), "y") if re.fullmatch(form, text))
    return {bool: number % 2 == 1, bytes: bytes([number, 255])}[hint]


def _records() -> Iterator[tuple[str, type[Any]]]:
    """Everything that is encoded on its own but is no message, by a name that later releases can look up."""
    yield "Beacon", Beacon
    for found in pkgutil.iter_modules(mesh.wire.__path__):
        if found.name not in _NOT_ENCODED:
            module = importlib.import_module(f"mesh.wire.{found.name}")
            for name, cls in vars(module).items():
                own = dataclasses.is_dataclass(cls) and cls.__module__ == module.__name__
                if own and isinstance(cls, type) and cls not in MESSAGES.values():
                    yield f"{found.name}.{name}", cls


def _options() -> Iterator[tuple[str, type[Any]]]:
    if find_spec("mesh.engines.options"):  # b57ee70 has one engine, whose settings are part of the manifest
        for point in sorted(entry_points(group="mesh.engines")):
            yield point.name, point.load().options


def _entry(cls: type[Any], write: Any) -> dict[str, Any]:
    return {"name": cls.__name__, "layout": layout(cls), "bytes": write(sample(cls, count(1))).hex()}


def main() -> None:
    sections: dict[str, dict[Any, Any]] = {
        "messages": {number: _entry(cls, Codec(MESSAGES).encode) for number, cls in sorted(MESSAGES.items())},
        "records": {name: _entry(cls, encode_record) for name, cls in _records()},
        "options": {name: _entry(cls, encode_record) for name, cls in _options()},
    }
    lines = (
        f'"{section}": {{\n'
        + ",\n".join(f'"{name}": {json.dumps(entry)}' for name, entry in entries.items())
        + "\n}"
        for section, entries in sections.items()
    )
    print("{" + ",\n".join(lines) + "}")


if __name__ == "__main__":
    main()
