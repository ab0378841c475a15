"""Checked reading of untrusted JSON. A `Value` is a JSON object that knows its file and its path in it.

Every read states what it accepts. Anything else raises a BadScene with a path such as
`meshes[3].primitives[0].attributes.POSITION`. If the meaning is still clear, the reader is as lenient as other
programs: null counts as absent, and a number just outside its range is clamped. Standard library only.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import field
from typing import NoReturn

from mesh.lazy.dataclasses import dataclass
from mesh.scenes.errors import BadScene
from mesh.scenes.gltf.notes import ImportNotes

MAX_MAGNITUDE = 1e15
"""The limit for any length, factor or time in a scene. Products of larger numbers would overflow."""

ANY = 1e300
"""A limit for numbers that may be huge. Some exporters write the largest float for infinity."""
_TOLERANCE = 1e-5
"""The tolerance for ranges. Exporters compute in float32 and round again on writing, so 1.00000012 means 1."""

EXPORT_AGAIN = "Export the scene again, or check it with the glTF validator."


@dataclass(frozen=True, slots=True)
class Value:
    """A JSON object (an absent one reads as empty) in `file` at `where`."""

    file: str
    where: str
    fields: Mapping[str, object]
    notes: ImportNotes = field(default_factory=ImportNotes, compare=False)
    """The warnings, which all values of a file share."""

    def fail(self, reason: str, hint: str = EXPORT_AGAIN, *, key: str = "") -> NoReturn:
        raise BadScene(file=self.file, where=self.place(key) or "the file", reason=reason, hint=hint)

    def place(self, key: str) -> str:
        if not key:
            return self.where
        return f"{self.where}.{key}" if self.where else key

    def note(self, sentence: str, *, key: str = "") -> None:
        """Record a warning about something that does not prevent rendering."""
        self.notes.add(sentence, self.place(key))

    def with_fields(self, fields: Mapping[str, object]) -> Value:
        """Return a value with other fields at the same path."""
        return Value(self.file, self.where, fields, self.notes)

    def has(self, key: str) -> bool:
        return self.fields.get(key) is not None

    def child(self, key: str) -> Value | None:
        """The object under `key`, None where absent."""
        return self._object(self.fields[key], self.place(key)) if self.has(key) else None

    def required(self, key: str) -> Value:
        found = self.child(key)
        if found is None:
            self.fail("is missing", key=key)
        return found

    def extension(self, name: str) -> Value | None:
        extensions = self.child("extensions")
        return None if extensions is None else extensions.child(name)

    def extension_or_empty(self, name: str) -> Value:
        """Like `extension`, but return an empty object if it is not used, so that its defaults apply."""
        return self.extension(name) or self.with_fields({})

    def objects(self, key: str) -> tuple[Value, ...]:
        """The array of objects under `key`, empty where absent."""
        place = self.place(key)
        return tuple(self._object(item, f"{place}[{at}]") for at, item in enumerate(self._array(key)))

    def text(self, key: str, default: str = "") -> str:
        found = self.fields[key] if self.has(key) else default
        if not isinstance(found, str):
            self.fail(f"should be a string, not {_kind(found)}", key=key)
        return found

    def texts(self, key: str) -> tuple[str, ...]:
        found = self._array(key)
        if not all(isinstance(item, str) for item in found):
            self.fail("should hold strings only", key=key)
        return tuple(str(item) for item in found)

    def boolean(self, key: str, default: bool = False) -> bool:
        found = self.fields[key] if self.has(key) else default
        if not isinstance(found, bool):
            self.fail(f"should be true or false, not {_kind(found)}", key=key)
        return found

    def integer(self, key: str, default: int | None = None, *, low: int = 0, high: int = 2**53) -> int:
        """A whole number from `low` to `high`; without a default it must be there."""
        if not self.has(key):
            if default is None:
                self.fail("is missing", key=key)
            return default
        return self._whole(self.fields[key], self.place(key), low, high)

    def integers(self, key: str, *, high: int) -> tuple[int, ...]:
        place = self.place(key)
        return tuple(self._whole(x, f"{place}[{at}]", 0, high) for at, x in enumerate(self._array(key)))

    def index(self, key: str, count: int, what: str) -> int:
        """An index below `count`, or -1 where absent; `what` names the things counted."""
        if not self.has(key):
            return -1
        found = self._whole(self.fields[key], self.place(key), 0, 2**53)
        if found >= count:
            self.fail(f"refers to {what}[{found}], but the file has only {count}", key=key)
        return found

    def indices(self, key: str, count: int, what: str) -> tuple[int, ...]:
        found = self.integers(key, high=2**53)
        for at, index in enumerate(found):
            if index >= count:
                self.fail(f"refers to {what}[{index}], but the file has only {count}", key=f"{key}[{at}]")
        return found

    def number(
        self,
        key: str,
        default: float | None = None,
        *,
        low: float = -MAX_MAGNITUDE,
        high: float = MAX_MAGNITUDE,
    ) -> float:
        """A finite number from `low` to `high`; without a default it must be there."""
        if not self.has(key):
            if default is None:
                self.fail("is missing", key=key)
            return default
        return self._real(self.fields[key], self.place(key), low, high)

    def numbers(
        self,
        key: str,
        default: Sequence[float],
        *,
        low: float = -MAX_MAGNITUDE,
        high: float = MAX_MAGNITUDE,
    ) -> tuple[float, ...]:
        """As many finite numbers as `default` has."""
        if not self.has(key):
            return tuple(default)
        found = self.all_numbers(key, low=low, high=high)
        if len(found) != len(default):
            self.fail(f"should have {len(default)} numbers, not {len(found)}", key=key)
        return found

    def all_numbers(
        self, key: str, *, low: float = -MAX_MAGNITUDE, high: float = MAX_MAGNITUDE
    ) -> tuple[float, ...]:
        place = self.place(key)
        return tuple(self._real(x, f"{place}[{at}]", low, high) for at, x in enumerate(self._array(key)))

    def factor(self, key: str, default: float, low: float = 0.0, high: float = 1.0) -> float:
        """Read a number and clamp it to its range, as other programs do. Clamping gives a warning unless it is tiny."""
        return self._clamped(self.number(key, default, low=-ANY, high=ANY), key, low, high)

    def factors(
        self, key: str, default: Sequence[float], low: float = 0.0, high: float = 1.0
    ) -> tuple[float, ...]:
        """Like `factor`, for as many numbers as `default` has."""
        found = self.numbers(key, default, low=-ANY, high=ANY)
        return tuple(self._clamped(number, key, low, high) for number in found)

    def _clamped(self, number: float, key: str, low: float, high: float) -> float:
        near = min(max(number, low), high)
        if abs(number - near) > _TOLERANCE:
            limits = f"{low:g} to {high:g}" if high < MAX_MAGNITUDE else f"{low:g} and above"
            self.note(f"numbers outside their range, {limits}, are clamped", key=key)
        return near

    def choice(self, key: str, default: str, allowed: Sequence[str]) -> str:
        found = self.text(key, default)
        if found not in allowed:
            self.fail(f"is {found[:40]!r}; it should be one of {', '.join(allowed)}", key=key)
        return found

    def _array(self, key: str) -> Sequence[object]:
        found = self.fields[key] if self.has(key) else ()
        if not isinstance(found, list | tuple):
            self.fail(f"should be an array, not {_kind(found)}", key=key)
        return found

    def _object(self, found: object, place: str) -> Value:
        if not isinstance(found, dict):
            at = Value(self.file, place, {})
            at.fail(f"should be an object, not {_kind(found)}")
        return Value(self.file, place, found, self.notes)

    def _whole(self, found: object, place: str, low: int, high: int) -> int:
        at = Value(self.file, place, {})
        if isinstance(found, float) and math.isfinite(found) and found == math.floor(found):
            found = int(found)
        if isinstance(found, bool) or not isinstance(found, int):
            at.fail(f"should be a whole number, not {_kind(found)}")
        if not low <= found <= high:
            allowed = f"at least {low}" if found < low else f"at most {high}"
            at.fail(f"is {_short(found)}; it should be {allowed}")
        return found

    def _real(self, found: object, place: str, low: float, high: float) -> float:
        at = Value(self.file, place, {})
        if isinstance(found, bool) or not isinstance(found, int | float):
            at.fail(f"should be a number, not {_kind(found)}")
        if not low - _TOLERANCE <= found <= high + _TOLERANCE:
            allowed = f"at least {low:g}" if found < low else f"at most {high:g}"
            at.fail(f"is {_short(found)}; it should be {allowed}")
        return min(max(float(found), low), high)


def _kind(found: object) -> str:
    names = {dict: "an object", list: "an array", str: "a string", bool: "true or false", type(None): "null"}
    return names.get(type(found), "a number")


def _short(found: float) -> str:
    text = repr(found)
    return text if len(text) <= 24 else f"{text[:20]}..."
