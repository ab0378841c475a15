"""The one value that says why something is not happening. It is derived from the present state, and never stored."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import field
from enum import StrEnum
from typing import Any

from mesh.lazy.dataclasses import dataclass
from mesh.model.problems.fix import Fix


class Outlook(StrEnum):
    PASSES = "passes"
    """It ends by itself."""
    NEEDS_PERSON = "needs-person"
    """It lasts until somebody acts."""
    NEVER = "never"
    """What it waits for cannot happen, so somebody must change or replace the subject."""


class SubjectKind(StrEnum):
    JOB = "job"
    SHOT = "shot"
    MACHINE = "machine"
    DRIVE = "drive"
    WATCHED_FOLDER = "watched-folder"
    SITE = "site"
    FARM = "farm"


class Topic(StrEnum):
    """The part of its subject that a problem concerns. The first four are also fields that hold its message."""

    WAITING = "waiting"
    DELIVERY = "delivery_waiting"
    OUTDATED = "outdated"
    ALONE = "alone"
    FRAMES = "frames"
    MACHINES = "machines"
    OTHER = "other"


@dataclass(frozen=True, slots=True)
class ProblemSubject:
    """What a problem is about."""

    kind: str
    """`job`, `shot`, `machine`, `drive`, `watched-folder`, `site` or `farm`. Later releases may add others."""
    id: str
    """The full ID of a job or a machine. For other subjects it is any text that tells them apart."""
    name: str


FARM = ProblemSubject(SubjectKind.FARM, "", "the farm")


@dataclass(frozen=True, slots=True)
class Problem:
    """Why something is not happening, and what to do about it."""

    kind: str
    """Such as `job-paused`. Later releases add kinds, which you can show by their words."""
    subject: ProblemSubject
    outlook: Outlook
    short: str
    """At most 40 characters, with the point first."""
    sentence: str
    """The whole explanation without its fixes. It follows the subject's name and a colon, and has no full stop."""
    message: str
    """The sentence and the commands of its fixes in one line, for a terminal or a log."""
    topic: str = Topic.OTHER
    """The part of the subject that it concerns. `waiting`, `delivery_waiting`, `outdated` and `alone` are the fields of the
    status that hold its `message`."""
    is_routine: bool = False
    """It is normal operation, or what a user has asked for. Views explain it, but do not show it as trouble."""
    facts: dict[str, Any] = field(default_factory=dict, hash=False)
    """The values that the words were made from. Each kind has its own."""
    fixes: tuple[Fix, ...] = ()
    """The best comes first."""

    DERIVED_FIELDS = ("needs_person",)

    @property
    def needs_person(self) -> bool:
        return self.outlook is not Outlook.PASSES


@dataclass(frozen=True, slots=True)
class ProblemList:
    problems: tuple[Problem, ...]
    """The worst comes first, and routine ones last."""


def message_of(problem: Problem | None) -> str:
    return problem.message if problem else ""


def worst_first(problems: Iterable[Problem]) -> tuple[Problem, ...]:
    """Problems that are equally bad keep their order."""
    order = (Outlook.NEVER, Outlook.NEEDS_PERSON, Outlook.PASSES)
    return tuple(sorted(problems, key=lambda problem: (problem.is_routine, order.index(problem.outlook))))
