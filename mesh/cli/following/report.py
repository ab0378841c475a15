"""What the reports of a job's progress have in common: their interface, the events that they show, and some wording."""

from __future__ import annotations

from collections.abc import Sequence
from types import TracebackType
from typing import Protocol

from mesh.jobs.results.collection import Update, Writing
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId
from mesh.model.status import EventStatus, JobStatus
from mesh.model.words import listed, size

_NAMED = 4
_OTHERS_EVENTS = (
    "notif",
    "delivery-",
    "volume",
    "watch",
    "mistake",
    "service-",
    "too-many-jobs",
    "web",
    "metrics-",
)
"""The kinds of events that name no job, but are about other jobs or other services. The rest can explain a job's pace."""


@dataclass(frozen=True, slots=True)
class Closing:
    """The data for the final summary."""

    job: JobStatus
    written: int
    output: str
    seconds: float
    """Wall time of this command."""


class Report(Protocol):
    """Use it as a context manager. `pause` releases the terminal for a prompt."""

    def __enter__(self) -> Report: ...

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None: ...

    def pause(self) -> None: ...

    def resume(self) -> None: ...

    def submitted(self, job: JobId, durable_on: tuple[str, ...]) -> None: ...

    def note(self, sentence: str) -> None: ...

    def update(self, update: Update) -> None: ...

    def close(self, closing: Closing) -> None: ...


class QuietReport:
    """No-op methods for reports that have no live view."""

    def __enter__(self) -> Report:
        return self  # type: ignore[return-value]

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        """Nothing to put back."""

    def pause(self) -> None:
        """Nothing to clear."""

    def resume(self) -> None:
        """Nothing to draw again."""


class EventFilter:
    """Selects the events that concern one job. Each is returned once, and those from before the first call are skipped."""

    def __init__(self, shown: set[int] | None = None) -> None:
        """The filters of one command share `shown`, so that an event about the farm appears once."""
        self._seen: int | None = None
        self._shown = set() if shown is None else shown
        self._failures: dict[tuple[str | None, str], str] = {}
        """The first message for each node and reason."""
        self._is_repeating = False

    def fresh(self, events: tuple[EventStatus, ...], job: JobStatus) -> list[EventStatus]:
        newest = max((event.number for event in events), default=0)
        if self._seen is None:
            self._seen = newest
        found = [
            one
            for one in events
            if one.number > self._seen and one.number not in self._shown and _concerns(one, job)
        ]
        self._shown.update(one.number for one in found)
        self._seen = max(newest, self._seen)
        return found

    def distinct(self, events: tuple[EventStatus, ...], job: JobStatus) -> list[EventStatus]:
        """Like `fresh`, for people. If a node fails many frames for one reason, only the first is returned."""
        found = []
        for one in self.fresh(events, job):
            if one.kind == "unit-failed":
                from mesh.api.older_nodes import failure_reason  # most commands never need it

                failure = one.node, failure_reason(one)
                self._is_repeating = self._failures.setdefault(failure, one.text) != one.text
            if not (self._is_repeating and one.kind in ("unit-failed", "frame-failed")):
                found.append(one)
        return found


def _concerns(event: EventStatus, job: JobStatus) -> bool:
    return event.job == job.job if event.job else not event.kind.startswith(_OTHERS_EVENTS)


def writing_words(update: Writing) -> str:
    return f"frame {update.frame} is rendered; fetching and writing its {size(update.size)} of pixels"


def some_names(names: Sequence[str]) -> str:
    """Name the jobs that share a message, or the first few of them."""
    if len(names) > _NAMED:
        return listed([*names[: _NAMED - 1], f"{len(names) - _NAMED + 1} more"])
    return listed(names)


def also_stored(durable_on: tuple[str, ...]) -> str:
    return f", also stored on {' and '.join(durable_on)}" if durable_on else ""
