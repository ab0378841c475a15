"""Reads schedules as people type them, and refuses those that have two readings."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator
from dataclasses import field, replace

from mesh.config.schedule import DAY, WEEK, Period, Schedule
from mesh.lazy.dataclasses import dataclass

MAX_LENGTH = 256
ALLOWED = "days and hours such as Mon-Fri 19:00-08:00, Sat-Sun"

_EVERY_DAY = frozenset(range(7))
_FULL_NAMES = ("mondays", "tuesdays", "wednesdays", "thursdays", "fridays", "saturdays", "sundays")
_DAY_NUMBERS = {name[:size]: day for day, name in enumerate(_FULL_NAMES) for size in range(2, len(name) + 1)}
_DAY_NUMBERS["weds"] = 2
_GROUPS = {
    r"(week|work) ?days?": frozenset(range(5)),
    r"week ?ends?": frozenset((5, 6)),
    r"daily|every ?day|always|24/7": _EVERY_DAY,
}
_DAY = rf"(?:{'|'.join(sorted(_DAY_NUMBERS, key=len, reverse=True))})(?![a-z])\.?"
_TIME = r"(?:noon|midnight|\d{1,2}(?:[:.h]?\d\d(?::00)?)?(?!\d) ?(?:[ap]\.?m\.?|h)?)(?![a-z])"
_TO = r" ?(?:-{1,2}|\.\.|to|through|thru|until|till) ?"
_TOKEN = (
    rf"(?P<span>({_DAY}) ?({_TIME}){_TO}({_DAY}) ?({_TIME}))"
    rf"|(?P<group>{'|'.join(_GROUPS)})"
    rf"|(?P<days>(?P<first>{_DAY})(?:{_TO}(?P<last>{_DAY}))?)"
    rf"|(?P<hours>(?P<start>{_TIME}){_TO}(?P<stop>{_TIME}))"
    r"|(?P<all>all[ -]?day|24 ?h(?:ours)?)|(?P<comma>,)|(?P<join>[/&+]|and\b)|(?P<end>;|$)|[ :.]|(?:from|on)\b"
)
"""It is compiled on first use, because compiling is slow and most commands read no schedule."""


@dataclass(slots=True)
class _Rule:
    """Days and their hours, as far as they have been read."""

    days: list[frozenset[int]] = field(default_factory=list)
    """Days that are joined by a slash or `and` share one entry."""
    hours: list[Period] = field(default_factory=list)
    hours_first: bool = False

    def add_days(self, days: frozenset[int], *, joined: bool) -> None:
        # `Sat-Sun and Mon-Fri 19:00-08:00` is not a long way to say `daily`.
        if joined and self.days and (len(days) == 1 or self.days[-1] | days != _EVERY_DAY):
            self.days[-1] |= days
        else:
            self.days.append(days)

    def periods(self) -> Iterator[Period]:
        days = frozenset().union(*self.days)
        if self.hours and len(self.days) > 1 and any(len(part) > 1 for part in self.days):
            if days != _EVERY_DAY:
                raise ValueError(
                    "hours that clearly belong to their days; write Mon-Wed/Fri 19:00-08:00 to give all those days the "
                    "hours, or Mon-Wed; Fri 19:00-08:00 to give them to the last only"
                )
            days = self.days[-1]  # Sat-Sun, Mon-Fri 19:00-08:00
            yield Period(frozenset().union(*self.days[:-1]))
        if self.hours:
            yield from (replace(hours, days=days or _EVERY_DAY) for hours in self.hours)
        elif days:
            yield Period(days)


def read_schedule(value: object) -> Schedule | None:
    """Read text or a list of texts. Returns None for a schedule without limits. Raises ValueError."""
    if isinstance(value, list) and all(isinstance(item, str) for item in value):
        value = ";".join(value)
    if not isinstance(value, str):
        raise ValueError(ALLOWED)
    too_long = ValueError(f"{ALLOWED}, in at most {MAX_LENGTH} characters")
    if len(value) > MAX_LENGTH:
        raise too_long
    periods = tuple(dict.fromkeys(_periods(_plain(value))))
    if value.strip() and not periods:
        raise ValueError(ALLOWED)
    if not periods or Period(_EVERY_DAY) in periods:
        return None
    if len(str(Schedule(periods))) > MAX_LENGTH:
        raise too_long
    return Schedule(periods)


def _plain(text: str) -> str:
    """Undo what word processors and shells add: other dashes and spaces, invisible marks, quotes."""
    text = "".join(one for one in unicodedata.normalize("NFKC", text) if unicodedata.category(one) != "Cf")
    text = re.sub(r"[\u2010-\u2015\u2212]", "-", ";".join(text.lower().splitlines()))
    return " ".join(text.split()).strip("\"'“”‘’„")


def _periods(text: str) -> Iterator[Period]:
    rule, previous = _Rule(), ""
    for token in _tokens(text):
        if token["span"] or token["end"] is not None:
            yield from rule.periods()
            rule = _Rule()
            if token["span"]:
                yield _span(*token.group(2, 3, 4, 5))
        elif token["hours"] or token["all"]:
            if rule.hours_first and rule.days:
                yield from rule.periods()
                rule = _Rule()
            rule.hours_first = not rule.days
            rule.hours.append(_hours(token["start"], token["stop"]) if token["hours"] else Period(_EVERY_DAY))
        elif token["days"] or token["group"]:
            separated = previous == "comma" or (previous == "join" and not rule.days)
            if rule.hours and (separated or not rule.hours_first):
                if rule.hours_first and len(rule.days) == 1 and len(rule.days[0]) == 1:
                    raise ValueError("days before their hours, such as Mon, Wed 19:00-08:00")
                yield from rule.periods()
                rule = _Rule()
            rule.add_days(_days(token), joined=previous == "join")
        previous = token.lastgroup or ""


def _tokens(text: str) -> Iterator[re.Match[str]]:
    """Yield the meaningful tokens, of which the last is the end of the text."""
    pattern, position = re.compile(_TOKEN), 0
    while token := pattern.match(text, position):
        if token.lastgroup:
            yield token
        if position == len(text):
            return
        position = token.end()
    raise ValueError(f"{ALLOWED} ({text[position:][:24]!r} is neither a day nor a range of hours)")


def _days(token: re.Match[str]) -> frozenset[int]:
    if token["group"]:
        return next(days for pattern, days in _GROUPS.items() if re.fullmatch(pattern, token["group"]))
    first, last = _day(token["first"]), _day(token["last"] or token["first"])
    return frozenset((first + offset) % 7 for offset in range((last - first) % 7 + 1))


def _day(name: str) -> int:
    return _DAY_NUMBERS[name.rstrip(".")]


def _hours(start: str, stop: str) -> Period:
    begin, end = _minutes(start), _minutes(stop)
    unmarked = [_may_be_pm(time) for time in (start, stop)]
    if (all(unmarked) and end < begin) or (any(unmarked) and re.search("[ap]", start + stop)):
        raise ValueError(
            f"times that have one meaning, such as 09:00-17:00 or 9am-5pm, not {start.strip()}-{stop.strip()}"
        )
    if (begin, end) != (0, DAY) and not (end - begin) % DAY:
        raise ValueError("hours that end at another time than they begin; leave them out for a whole day")
    return Period(_EVERY_DAY, begin % DAY, (end - begin) % DAY or DAY)


def _span(first: str, start: str, last: str, stop: str) -> Period:
    """Read `Fri 19:00-Mon 08:00`."""
    begin, end = _day(first) * DAY + _minutes(start), _day(last) * DAY + _minutes(stop)
    if not (end - begin) % WEEK:
        raise ValueError("a period that ends at another time than it begins")
    return Period(frozenset((begin // DAY % 7,)), begin % DAY, (end - begin) % WEEK)


def _may_be_pm(time: str) -> bool:
    return re.fullmatch(r"([1-9]|1[0-2])([:.]\d\d)? ?", time) is not None


def _minutes(time: str) -> int:
    """Return the minutes after midnight."""
    found = re.match(r"(\d{1,2}?)(?:[:.h]?(\d\d))?(?!\d)[^ap]*([ap])?", time)
    if found is None:
        return DAY // 2 if time == "noon" else 0
    hour, minute, half = int(found[1]), int(found[2] or 0), found[3]
    if minute > 59 or hour * 60 + minute > DAY or (half and not 1 <= hour <= 12):
        raise ValueError(f"times from 00:00 to 24:00, not {time.strip()}")
    return (hour % 12 + 12 * (half == "p") if half else hour) * 60 + minute
