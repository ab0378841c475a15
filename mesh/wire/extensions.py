"""The encoding of added and unknown fields, as `mesh/model/extensible.py` describes it."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import Any

from mesh.model.extensible import Extensible, is_added, known_fields
from mesh.wire import cbor
from mesh.wire.scalars import Coder, Misfit, misfit

_MAX_DEPTH = 6
"""The maximum nesting of unknown fields. With this limit a record fits into every message that carries
it."""


def extended(cls: type[Any], known: Coder) -> Coder:
    """Wraps the coder of a dataclass's known fields, so that releases can exchange it.

    Trailing added fields that have their default are not encoded. An `Extensible` record keeps the fields
    of later releases, and encodes them again. Raises TypeError if an added field precedes a released one.
    """
    fields = known_fields(cls)
    released = sum(not is_added(field) for field in fields)
    if any(map(is_added, fields[:released])):
        raise TypeError(f"{cls.__name__}: every field after an added field must be added too")
    keeps_unknown = issubclass(cls, Extensible)
    if released == len(fields) and not keeps_unknown:
        return known
    added_last_first = fields[released:][::-1]

    def pack(value: Any) -> list[Any]:
        """Appends the unknown fields if there are any, and otherwise drops trailing defaults."""
        plain: list[Any] = known.pack(value)
        if keeps_unknown and value.unknown != b"":
            return [*plain, *_decode_unknown(value.unknown, cls.MAX_UNKNOWN)]
        for field in added_last_first:
            if getattr(value, field.name) != field.default:
                break
            plain.pop()
        return plain

    def unpack(plain: Any) -> Any:
        value = known.unpack(plain)
        if len(plain) <= len(fields):
            return value
        return replace(value, unknown=_encode_unknown(plain[len(fields) :], cls.MAX_UNKNOWN))

    return Coder(pack, unpack if keeps_unknown else known.unpack)


def _encode_unknown(values: tuple[Any, ...], limit: int) -> bytes:
    _check_plain(values, _MAX_DEPTH)
    data = cbor.dumps(values)
    if len(data) > limit:
        raise misfit(f"at most {limit} bytes of unknown fields", data)
    return data


def _decode_unknown(data: Any, limit: int) -> tuple[Any, ...]:
    """Accepts only what `_encode_unknown` returns, so that we never send what others would refuse."""
    values = cbor.loads(data) if type(data) is bytes else ()
    if not values or _encode_unknown(values, limit) != data:
        raise misfit("encoded unknown fields", data)
    return values


def _check_plain(value: Any, depth: int) -> None:
    """Raises Misfit unless `value` consists only of scalars, finite floats and tuples nested at most `depth`
    deep."""
    if type(value) is tuple:
        if not depth:
            raise Misfit("unknown fields are nested too deeply")
        for item in value:
            _check_plain(item, depth - 1)
    elif type(value) not in (int, bool, str, bytes, type(None)) and not (
        type(value) is float and math.isfinite(value)
    ):
        raise misfit("a plain value", value)
