"""Makes what a hostile member would say: any message, from its type alone, and heard ones altered.

Values are within the bounds that the codec checks, mostly at their edges, or such as were heard before: names, jobs
and numbers that mean something get further than random ones.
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

_NAMES = (NodeId, Digest, JobId)
_REMEMBERED = 64
_MOST_ITEMS = 6
_TINY = 5e-324
_OF_LATER_RELEASE = 0.05
"""How often a value is one that only a later release knows."""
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


_known: dict[type[Any], dict[str, Any]] = {}


class Forger:
    def __init__(self, rng: random.Random) -> None:
        self._rng = rng
        self._heard: dict[object, deque[Any]] = {}

    # --- listening ----------------------------------------------------------------------------------

    def hear(self, thing: object) -> None:
        """Remembers every value in a dataclass, to use it again."""
        for name, hint in _hints(type(thing)).items():
            self._remember(getattr(thing, name), hint)

    def _remember(self, value: Any, hint: Any) -> None:
        plain, _ = _opened(hint)
        if value is None or isinstance(value, bool | Enum):
            return
        if get_origin(plain) in (typing.Union, types.UnionType):
            self._remember(value, next(each for each in get_args(plain) if _is_of(value, each)))
        elif dataclasses.is_dataclass(value):
            self.hear(value)
        elif isinstance(value, tuple):
            items = get_args(plain)
            many = len(items) == 2 and items[1] is Ellipsis
            for place, item in enumerate(value[:_REMEMBERED]):
                self._remember(item, items[0] if many else items[place])
        else:
            self._heard.setdefault(hint, deque(maxlen=_REMEMBERED)).append(value)

    # --- inventing ----------------------------------------------------------------------------------

    def make(self, cls: type[Thing]) -> Thing:
        """Any instance of a dataclass that can travel."""
        values = {name: self._value(hint) for name, hint in _hints(cls).items()}
        if issubclass(cls, Extensible) and self._rng.random() < _OF_LATER_RELEASE:
            values["unknown"] = dumps([self._text(AtMost(64)), (self._value(int),)])
        return cls(**values)

    def _value(self, hint: Any) -> Any:
        if hint == Features and self._rng.random() > _OF_LATER_RELEASE:
            return self._rng.choice((0, SUPPORTED))
        heard = self._heard.get(hint)
        if heard and self._rng.random() < 0.6:
            return self._rng.choice(heard)
        plain, bound = _opened(hint)
        if plain in _NAMES:
            return plain(self._rng.choice((bytes(DIGEST_SIZE), self._rng.randbytes(DIGEST_SIZE))))
        if get_origin(plain) in (typing.Union, types.UnionType):
            return self._choice(get_args(plain), bound)
        if get_origin(plain) is Sequence:
            return FrameSet.of(self._rng.choices((0, 1, 2, 3, 7, 20, MAX_FRAME), k=self._rng.randint(1, 9)))
        if get_origin(plain) is tuple:
            items = get_args(plain)
            if len(items) == 2 and items[1] is Ellipsis:
                most = _MOST_ITEMS if bound is None else min(_MOST_ITEMS, bound.length)
                return tuple(self._value(items[0]) for _ in range(self._rng.randint(0, most)))
            return tuple(map(self._value, items))
        if plain is bool:
            return self._rng.random() < 0.5
        if plain in (int, float):
            return self._number(plain, bound or Range(-(2**63), 2**63 - 1))
        if plain is bytes:
            most = 1024 if bound is None else bound.length
            return self._rng.randbytes(self._rng.choice((0, min(most, 32), min(most, 1024))))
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
        return self._rng.choice([kind(each) for each in edges if low <= each <= high])

    def _text(self, bound: AtMost) -> str:
        def fits(text: str) -> bool:
            return len(text.encode()) <= bound.length and bool(
                not bound.form or re.fullmatch(bound.form, text)
            )

        fitting = filter(fits, _ODD_TEXT)
        longest = (letter * bound.length for letter in "x1y")
        return self._rng.choice([*fitting, next(filter(fits, longest))])

    # --- altering -----------------------------------------------------------------------------------

    def alter(self, thing: Thing) -> Thing:
        """The same with another value somewhere in it."""
        hints = _hints(type(thing))
        if not hints:
            return thing
        name = self._rng.choice(list(hints))
        return dataclasses.replace(thing, **{name: self._altered(getattr(thing, name), hints[name])})  # type: ignore[type-var]

    def _altered(self, value: Any, hint: Any) -> Any:
        if self._rng.random() < 0.2:
            return self._value(hint)
        if dataclasses.is_dataclass(value):
            return self.alter(value)
        plain, bound = _opened(hint)
        if isinstance(value, tuple) and value and get_args(plain)[1:] == (Ellipsis,):
            place = self._rng.randrange(len(value))
            changed = self._altered(value[place], get_args(plain)[0])
            kept = self._rng.choice(((changed,), (), (changed, value[place])))
            most = 1024 if bound is None else bound.length
            return (*value[:place], *kept, *value[place + 1 :])[:most]
        return self._value(hint)


def _hints(cls: type[Any]) -> dict[str, Any]:
    if cls not in _known:
        hints = typing.get_type_hints(cls, include_extras=True)
        _known[cls] = {one.name: hints[one.name] for one in known_fields(cls)}
    return _known[cls]


def _opened(hint: Any) -> tuple[Any, Any]:
    """A hint without its names, and its bound."""
    bound = None
    while True:
        if get_origin(hint) is Annotated:
            hint, bound = get_args(hint)[:2]
        elif hint not in _NAMES and isinstance(hint, typing.NewType):
            hint = hint.__supertype__
        else:
            return hint, bound


def _is_of(value: object, hint: Any) -> bool:
    plain, _ = _opened(hint)
    plain = dict.fromkeys(_NAMES, bytes).get(plain, plain)
    return isinstance(value, get_origin(plain) or plain)
