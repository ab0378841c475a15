"""Checks single values against their types and bounds: numbers, text, bytes and enums.

The same check runs when encoding and when decoding, so a node sends only what others accept.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from enum import Enum
from typing import Any

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import Range
from mesh.model.extensible import OpenEnum

WIDEST_RANGE = Range(-(2**64), 2**64 - 1)
"""The range of CBOR's major types 0 and 1. Larger integers would be bignums, which we neither write nor
read."""


class Misfit(ValueError):
    """A value does not fit the type its field declares. Becomes BadMessage or Unencodable in the codec."""


Check = Callable[[Any], Any]


@dataclass(frozen=True, slots=True)
class Coder:
    """`pack` converts a field's value to a plain value, and `unpack` does the reverse. Both raise Misfit."""

    pack: Check
    unpack: Check


def misfit(expected: str, value: object) -> Misfit:
    """Builds the error that states what was expected and what was found."""
    size = f" of {len(value)}" if isinstance(value, (bytes, str, tuple)) else ""
    return Misfit(f"expected {expected}, got {type(value).__name__}{size}")


def boolean(value: Any) -> Any:
    if value is True or value is False:
        return value
    raise misfit("bool", value)


def integer(limits: Range) -> Check:
    """A check for an int within `limits`."""
    low, high = limits.low, limits.high
    if low < WIDEST_RANGE.low or high > WIDEST_RANGE.high:
        raise TypeError("integers beyond 64 bits cannot travel")

    def check(value: Any) -> Any:
        if type(value) is int and low <= value <= high:
            return value
        raise misfit(f"int in {low} to {high}", value)

    return check


def real(limits: Range) -> Check:
    """A check for a finite float within `limits`. An int of up to 53 bits is converted, which is exact."""
    low, high = limits.low, limits.high

    def check(value: Any) -> Any:
        # `value - value` is NaN for infinities and NaN.
        if type(value) is float and low <= value <= high and value - value == 0.0:
            return value
        if type(value) is int and low <= value <= high and abs(value) <= 2**53:
            return float(value)
        raise misfit(f"finite float in {low} to {high}", value)

    return check


def exact_bytes(length: int) -> Check:
    def check(value: Any) -> Any:
        if type(value) is bytes and len(value) == length:
            return value
        raise misfit(f"{length} bytes", value)

    return check


def at_most_bytes(length: int) -> Check:
    def check(value: Any) -> Any:
        if type(value) is bytes and len(value) <= length:
            return value
        raise misfit(f"at most {length} bytes", value)

    return check


def text(length: int) -> Check:
    """A check for a str of at most `length` bytes in UTF-8."""

    def check(value: Any) -> Any:
        if type(value) is str and len(value) <= length:
            if value.isascii():
                return value
            try:
                if len(value.encode()) <= length:
                    return value
            except UnicodeEncodeError:
                raise misfit("text without lone surrogates", value) from None
        raise misfit(f"text of at most {length} bytes", value)

    return check


def matching_text(length: int, form: str) -> Check:
    """A check for text of at most `length` bytes that matches the regular expression `form`."""
    bounded, matches = text(length), re.compile(form).fullmatch

    def check(value: Any) -> Any:
        if matches(bounded(value)):
            return value
        raise misfit(f"text like {form}", value)

    return check


_open_value = matching_text(32, "[a-z][a-z0-9-]*")


def enumerated(cls: type[Enum]) -> Coder:
    """The coder of an enum, which is encoded as its int or str value. An `OpenEnum` also accepts values of
    later releases."""
    members: dict[Any, Enum] = {member.value: member for member in cls}
    if not all(type(value) in (int, str) for value in members):
        raise TypeError(f"the values of {cls.__name__} are neither int nor str")

    def pack(value: Any) -> Any:
        if type(value) is cls:
            return value.value
        raise misfit(cls.__name__, value)

    def unpack(plain: Any) -> Any:
        if type(plain) in (int, str) and plain in members:
            return members[plain]
        if issubclass(cls, OpenEnum):
            return cls.unknown(_open_value(plain))
        raise misfit(cls.__name__, plain)

    return Coder(pack, unpack)
