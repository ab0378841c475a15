"""Converts between b57ee70's `RenderSettings` and the built-in engine's options."""

from __future__ import annotations

from dataclasses import asdict, fields
from typing import Any

from mesh.api.errors import BadRequest
from mesh.engines.options import BadOptions, pack, unpack
from mesh.engines.registry import engine
from mesh.model.legacy import EngineName, RenderSettings
from mesh.model.traits import Picture
from mesh.render.layers import Layer, in_order
from mesh.wire.codec import Unencodable

_OPTIONS = {field.name for field in fields(RenderSettings)} - {"width", "height", "bucket"}
"""The settings that the engine has as options of the same name."""


def to_options(engine_name: str, settings: RenderSettings) -> Any:
    """Raises BadRequest for another engine than the built-in one, or for a value that is out of range."""
    if engine_name != EngineName.BUILTIN:
        raise BadRequest(
            reason=f"`settings` only applies to the engine builtin, and {engine_name} needs `options`"
        )
    kind = engine(engine_name).options
    values = {name: value for name, value in asdict(settings).items() if name in _OPTIONS}
    try:
        values |= {"layers": in_order(map(Layer, settings.layers)), "turntable": settings.turntable > 0}
        return unpack(kind, pack(kind(**values, turn=settings.turntable)), engine_name)
    except (ValueError, Unencodable) as error:
        raise BadRequest(reason=f"`settings` has an invalid value ({error})") from error


def to_settings(options: Any, picture: Picture) -> RenderSettings:
    values = {name: getattr(options, name) for name in _OPTIONS} | {"turntable": options.turn}
    return RenderSettings(picture.width, picture.height, picture.bucket, **values)


def read_options(engine_name: str, packed: bytes) -> Any:
    """A job's options if it is for the built-in renderer and this release can read them, else None."""
    try:
        return (
            unpack(engine(engine_name).options, packed, engine_name)
            if engine_name == EngineName.BUILTIN
            else None
        )
    except BadOptions:
        return None
