"""A message fuzzer for a hostile member. It generates messages from their types, and mutates observed
ones.

Values stay within the bounds that the codec checks, and are mostly boundary values or ones seen before.
Real names, jobs and numbers reach deeper into the code than random ones.
"""

from __future__ import annotations

import dataclasses
import random
import re
import types
import typing
from collections import deque
from collections.abc import Sequence
from enum import Enum
from typing import Annotated, Any, TypeVar, get_args, get_origin

from mesh.model.bounds import AtMost, Range
from mesh.model.extensible import Extensible, OpenEnum, known_fields
from mesh.model.features import SUPPORTED, Features
from mesh.model.frames import MAX_FRAME, FrameSet
from mesh.model.ids import DIGEST_SIZE, Digest, JobId, NodeId
from mesh.wire.cbor import dumps

Thing = TypeVar("Thing")

_ID_TYPES = (NodeId, Digest, JobId)
_REMEMBERED = 64
_MAX_ITEMS = 6
_TINY = 5e-324
_OF_LATER_RELEASE = 0.05
"""The probability of a value that only a later release would know."""
_ODD_PLACES = ("/x", "a/", "a//b", "a..b", "::1%\0", "::1%\u05d0", "::1%" + "9" * 50, "::1%-", "0.0.0.0")
_ODD_TEXT = (
    "",
    "0",
    "-1",
    "x" * 4096,
    "../..",
    "\0",
    "1-1000000",
    "ü" * 99,
    "0" * 64,
    "\x1b[2J",
    *_ODD_PLACES,
)


_hint_cache: dict[type[Any], dict[str, Any]] = {}


class Forger:
    def __init__(self, rng: random.Random) -> None:
        self._rng = rng
        self._seen_values: dict[object, deque[Any]] = {}

    # --- listening ----------------------------------------------------------------------------------

    def observe(self, thing: object) -> None:
        """Record every value in a dataclass for reuse."""
        for name, hint in _hints(type(thing)).items():
            self._remember(getattr(thing, name), hint)

    def _remember(self, value: Any, hint: Any) -> None:
        """Record the leaves of `value`, each under its type hint."""
        plain, _ = _unwrap(hint)
        if value is None or isinstance(value, bool | Enum):
            return
        if get_origin(plain) in (typing.Union, types.UnionType):
            self._remember(value, next(member for member in get_args(plain) if _matches(value, member)))
        elif dataclasses.is_dataclass(value):
            self.observe(value)
        elif isinstance(value, tuple):
            items = get_args(plain)
            is_variadic = len(items) == 2 and items[1] is Ellipsis
            for position, item in enumerate(value[:_REMEMBERED]):
                self._remember(item, items[0] if is_variadic else items[position])
        else:
            self._seen_values.setdefault(hint, deque(maxlen=_REMEMBERED)).append(value)

    # --- inventing ----------------------------------------------------------------------------------

    def make(self, cls: type[Thing]) -> Thing:
        """Generate a random instance of a wire dataclass."""
        values = {name: self._value(hint) for name, hint in _hints(cls).items()}
        if issubclass(cls, Extensible) and self._rng.random() < _OF_LATER_RELEASE:
            values["unknown"] = dumps([self._text(AtMost(64)), (self._value(int),)])
        return cls(**values)

    def _value(self, hint: Any) -> Any:
        """Return a value for a type hint: often one seen before, and otherwise a generated one."""
        if hint == Features and self._rng.random() > _OF_LATER_RELEASE:
            return self._rng.choice((0, SUPPORTED))
        seen = self._seen_values.get(hint)
        if seen and self._rng.random() < 0.6:
            return self._rng.choice(seen)
        plain, bound = _unwrap(hint)
        if plain in _ID_TYPES:
            return plain(self._rng.choice((bytes(DIGEST_SIZE), self._rng.randbytes(DIGEST_SIZE))))
        if get_origin(plain) in (typing.Union, types.UnionType):
            return self._choice(get_args(plain), bound)
        if get_origin(plain) is Sequence:
            return FrameSet.of(self._rng.choices((0, 1, 2, 3, 7, 20, MAX_FRAME), k=self._rng.randint(1, 9)))
        if get_origin(plain) is tuple:
            items = get_args(plain)
            if len(items) == 2 and items[1] is Ellipsis:
                max_length = _MAX_ITEMS if bound is None else min(_MAX_ITEMS, bound.length)
                return tuple(self._value(items[0]) for _ in range(self._rng.randint(0, max_length)))
            return tuple(map(self._value, items))
        if plain is bool:
            return self._rng.random() < 0.5
        if plain in (int, float):
            return self._number(plain, bound or Range(-(2**63), 2**63 - 1))
        if plain is bytes:
            max_length = 1024 if bound is None else bound.length
            return self._rng.randbytes(self._rng.choice((0, min(max_length, 32), min(max_length, 1024))))
        if plain is str:
            return self._text(bound or AtMost(1024))
        if issubclass(plain, OpenEnum) and self._rng.random() < _OF_LATER_RELEASE:
            return plain.unknown("later")
        if issubclass(plain, Enum):
            return self._rng.choice(list(plain))
        return self.make(plain)

    def _choice(self, members: tuple[Any, ...], bound: Any) -> Any:
        chosen = self._rng.choice(members)
        return None if chosen is type(None) else self._value(Annotated[chosen, bound] if bound else chosen)

    def _number(self, kind: type, bound: Range) -> Any:
        low, high = kind(bound.low), kind(bound.high)
        edges = [low, high, low + 1, high - 1, kind(0), kind(1), kind(self._rng.randint(0, 20))]
        edges += [kind(2 ** self._rng.randint(0, 62)), kind(self._rng.uniform(0, 1)), _TINY * (kind is float)]
        return self._rng.choice([kind(edge) for edge in edges if low <= edge <= high])

    def _text(self, bound: AtMost) -> str:
        """Return an awkward string that satisfies `bound`, or one of the maximum length."""

        def fits(text: str) -> bool:
            return len(text.encode()) <= bound.length and bool(
                not bound.form or re.fullmatch(bound.form, text)
            )

        fitting = filter(fits, _ODD_TEXT)
        longest = (letter * bound.length for letter in "x1y")
        return self._rng.choice([*fitting, next(filter(fits, longest))])

    # --- altering -----------------------------------------------------------------------------------

    def alter(self, thing: Thing) -> Thing:
        """Return a copy with one randomly chosen field mutated."""
        hints = _hints(type(thing))
        if not hints:
            return thing
        name = self._rng.choice(list(hints))
        return dataclasses.replace(thing, **{name: self._altered(getattr(thing, name), hints[name])})  # type: ignore[type-var]

    def _altered(self, value: Any, hint: Any) -> Any:
        """Replace a value, or mutate a part of it. An item of a tuple is changed, dropped or duplicated."""
        if self._rng.random() < 0.2:
            return self._value(hint)
        if dataclasses.is_dataclass(value):
            return self.alter(value)
        plain, bound = _unwrap(hint)
        if isinstance(value, tuple) and value and get_args(plain)[1:] == (Ellipsis,):
            position = self._rng.randrange(len(value))
            changed = self._altered(value[position], get_args(plain)[0])
            kept = self._rng.choice(((changed,), (), (changed, value[position])))
            max_length = 1024 if bound is None else bound.length
            return (*value[:position], *kept, *value[position + 1 :])[:max_length]
        return self._value(hint)


def _hints(cls: type[Any]) -> dict[str, Any]:
    if cls not in _hint_cache:
        hints = typing.get_type_hints(cls, include_extras=True)
        _hint_cache[cls] = {field.name: hints[field.name] for field in known_fields(cls)}
    return _hint_cache[cls]


def _unwrap(hint: Any) -> tuple[Any, Any]:
    """Strip `Annotated` and `NewType` from a hint, and return it with its bound. The id types are kept."""
    bound = None
    while True:
        if get_origin(hint) is Annotated:
            hint, bound = get_args(hint)[:2]
        elif hint not in _ID_TYPES and isinstance(hint, typing.NewType):
            hint = hint.__supertype__
        else:
            return hint, bound


def _matches(value: object, hint: Any) -> bool:
    plain, _ = _unwrap(hint)
    plain = dict.fromkeys(_ID_TYPES, bytes).get(plain, plain)
    return isinstance(value, get_origin(plain) or plain)
