"""The kinds of value that an option can have. Each reads text, and raises ValueError with a message for the user."""

from __future__ import annotations

import math
import os
import re
from collections.abc import Callable, Iterable
from typing import Any, Protocol

from mesh.api.limits import MAX_SIDE
from mesh.config.paths import Paths, with_home
from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.model.controls import MAX_TIMEOUT
from mesh.model.look import MOST_STOPS, Metering
from mesh.model.progressive import MIN_SYNC_INTERVAL

MAX_PERCENT = 1000
_DRIVE_OR_SHARE = re.compile(r"[A-Za-z]:(?=[\\/])|\\\\[^\\]+\\[^\\]+")
_NUMBER = r"(\d{1,9}(?:\.\d{1,9})?)"
_DURATION = re.compile(
    rf"(?:{_NUMBER}(?:h|hrs?|hours?))?(?:{_NUMBER}(?:m|mins?|minutes?))?(?:{_NUMBER}(?:s|secs?|seconds?)?)?"
)


class ValueReader(Protocol):
    def __call__(self, text: str, /) -> Any: ...


@dataclass(frozen=True, slots=True)
class WholeNumber:
    low: int
    high: int | None = None

    def __call__(self, text: str) -> int:
        try:
            number = int(text)
        except ValueError:
            number = self.low - 1
        if number < self.low or (self.high is not None and number > self.high):
            raise ValueError(f"{text} is not valid; specify a whole number, {in_words(self.low, self.high)}")
        return number


@dataclass(frozen=True, slots=True)
class FiniteNumber:
    low: float
    high: float | None = None
    above: bool = False
    """Whether `low` itself is excluded."""

    def __call__(self, text: str) -> float:
        try:
            number = float(text)
        except ValueError:
            number = math.nan
        is_inside = self.low <= number <= (math.inf if self.high is None else self.high)
        if not (is_inside and math.isfinite(number)) or (self.above and number == self.low):
            raise ValueError(
                f"{text} is not valid; specify a number, {in_words(self.low, self.high, self.above)}"
            )
        return number


class OneOf:
    """A choice among the values of an enum."""

    def __init__(self, kind: Any) -> None:
        self.members = {str(member.value): member for member in kind}

    def __call__(self, text: str) -> Any:
        if text not in self.members:
            raise ValueError(f"{text!r} is not one of {', '.join(map(repr, self.members))}")
        return self.members[text]


class AnyCase:
    """A choice among words, in upper or lower case."""

    def __init__(self, words: Iterable[object]) -> None:
        self.words = {str(word).casefold(): str(word) for word in words}

    def __call__(self, text: str) -> str:
        if text.casefold() not in self.words:
            raise ValueError(f"{text!r} is not one of {', '.join(map(repr, self.words))}")
        return self.words[text.casefold()]


@dataclass(frozen=True, slots=True)
class NameList:
    """A comma-separated list of names. The word `nothing` on its own stands for an empty list."""

    nothing: str = ""

    def __call__(self, text: str) -> tuple[str, ...]:
        names = tuple(dict.fromkeys(part.strip() for part in text.split(",")))
        if names == (self.nothing,):
            return ()
        if "" in names:
            raise ValueError(f"{text!r} contains an empty name; separate the names with single commas")
        if self.nothing in names:
            raise ValueError(f"{self.nothing!r} cannot be combined with other names")
        return names


@dataclass(frozen=True, slots=True)
class Duration:
    """`90s`, `10m`, `1h30m`, or a number of seconds."""

    longest: float
    longest_in_words: str

    def __call__(self, text: str) -> float:
        plain = text.replace(" ", "").lower()
        # `1h30` probably means minutes, so it is refused instead of being read as seconds.
        match = None if re.search(r"[a-z][\d.]+$", plain) else _DURATION.fullmatch(plain)
        parts = match.groups("0") if match else ()
        seconds = sum(float(part) * unit for part, unit in zip(parts, (3600, 60, 1), strict=False))
        if not MIN_SYNC_INTERVAL <= seconds <= self.longest:
            raise ValueError(
                f"{text!r} is not a time such as 90s, 10m or 1h30m, from 0.1 seconds to {self.longest_in_words}"
            )
        return float(seconds)


@dataclass(frozen=True, slots=True)
class OrNone:
    """Also accepts `none` and 0, which turn the option off."""

    read: ValueReader

    def __call__(self, text: str) -> Any:
        return 0 if text.strip().lower() in ("none", "0") else self.read(text)


def timeout(text: str) -> float:
    """A duration, which may also be written like TOML's 00:30:00."""
    return Duration(MAX_TIMEOUT, "30 days")(re.sub(r"^(\d+):([0-5]\d):([0-5]\d)$", r"\1h\2m\3s", text))


def resolution(text: str) -> tuple[int, int] | int:
    """Return a width and a height, or a percentage."""
    plain = re.sub(r"\s*([x×%])\s*", r"\1", text.strip().lower())
    if (match := re.fullmatch(r"(\d{1,4})%", plain)) and 1 <= int(match[1]) <= MAX_PERCENT:
        return int(match[1])
    plain = {"4k": "2160p", "8k": "4320p"}.get(plain, plain)
    if match := re.fullmatch(r"(\d{3,4})p", plain):  # 16:9, with an even width
        plain = f"{2 * round(int(match[1]) * 8 / 9)}x{match[1]}"
    match = re.fullmatch(r"(\d{1,5})[x×](\d{1,5})", plain)
    if match is None or not all(1 <= int(side) <= MAX_SIDE for side in match.groups()):
        raise ValueError(
            f"{text!r} is not a resolution such as 960x540, with each side from 1 to {MAX_SIDE}, "
            f"nor 1080p, 4k or a percentage from 1% to {MAX_PERCENT}%"
        )
    return int(match[1]), int(match[2])


def exposure(text: str) -> str:
    """`auto`, or a number of stops."""
    return "auto" if text.strip().lower() == "auto" else str(FiniteNumber(-MOST_STOPS, MOST_STOPS)(text))


def metering_of(value: str) -> tuple[float, Metering]:
    """Return the stops and the metering for what `exposure` has read, or for the default."""
    if value == Metering.NEEDED:
        return 0.0, Metering.NEEDED
    return (0.0, Metering.ALWAYS) if exposure(value) == "auto" else (float(value), Metering.NEVER)


def expecting(read: Callable[[str], Any]) -> ValueReader:
    """Adapt a reader of `mesh.config.values`, whose errors only name what it expects."""

    def adapted(text: str) -> Any:
        try:
            return read(text)
        except ValueError as error:
            raise ValueError(f"{text!r} is not {error}") from None

    return adapted


def on_this_machine(path: str) -> str:
    """Expand `~`, or translate a path according to `[[paths]]` in mesh.toml.

    A Windows drive or share that is not listed there is refused, because it would name a new folder.
    """
    if not re.match(r"[/\\]|[A-Za-z]:", path):
        return with_home(path)
    from mesh.config.load import load_config
    from mesh.config.volumes import local_path

    try:
        local = local_path(path, load_config(Paths.locate().config_file).paths)
    except MeshError:
        return path  # commands that need the settings report what is wrong with them
    unknown = _DRIVE_OR_SHARE.match(local)
    if unknown and not os.path.isabs(local) and not os.path.lexists(local):
        raise ValueError(
            f"{path} is a Windows path. Add {unknown[0]} to [[paths]] in mesh.toml, or use a path of this machine"
        )
    return local


def in_words(low: float | None, high: float | None, above: bool = False) -> str:
    """`1 to 1024`, `0 or more`, `above 0, at most 1000`; `above` leaves out `low` itself. Every range here has a `low`."""
    assert low is not None
    if above:
        return f"above {_plain(low)}" + ("" if high is None else f", at most {_plain(high)}")
    return f"{_plain(low)} or more" if high is None else f"{_plain(low)} to {_plain(high)}"


def _plain(number: float) -> str:
    return str(int(number)) if number == int(number) else str(number)
