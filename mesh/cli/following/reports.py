"""Reports a job's progress while its frames arrive: as a live view on a terminal, as lines of text or as JSON lines."""

from __future__ import annotations

import json
import re
import sys
import time
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from types import TracebackType
from typing import TYPE_CHECKING, Protocol

import click

from mesh.api.convert import to_json
from mesh.cli.shared.printed import steering_command
from mesh.jobs.results.collection import FrameWritten, Looked, Update, Writing
from mesh.model.ids import JobId, short
from mesh.model.status import ENDED, EventStatus, JobState, JobStatus
from mesh.model.words import clock, duration, listed, percent, plural, size

if TYPE_CHECKING:
    from rich.console import Console
    from rich.live import Live

_EVERY = 10.0
"""After this many seconds without output, a progress line is printed."""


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

_CTRL_C = 2
"""Columns that the live view leaves free for the terminal's `^C`, which would otherwise wrap to a new line."""
_LEAST = 10
_ENDINGS = {JobState.DONE: "is done", JobState.CANCELLED: "is cancelled", JobState.FAILED: "has failed"}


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


class _Quiet:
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


def _concerns(event: EventStatus, job: JobStatus) -> bool:
    return event.job == job.job if event.job else not event.kind.startswith(_OTHERS_EVENTS)


class JsonReport(_Quiet):
    """One JSON object a line: `{"event": "submitted" | "note" | "writing" | "frame" | "progress" | "log" | "closed" | "delivering", ...}`."""

    def __init__(self, events: EventFilter | None = None) -> None:
        self._events = events or EventFilter()
        self._job = ""
        self._last: tuple[object, ...] = ()

    def submitted(self, job: JobId, durable_on: tuple[str, ...], **more: object) -> None:
        self._print("submitted", job=job.hex(), short=short(job), durable_on=durable_on, **more)

    def note(self, sentence: str) -> None:
        self._print("note", text=sentence)

    def update(self, update: Update) -> None:
        if isinstance(update, FrameWritten):
            files = [{"path": path, "sha256": digest} for path, digest in update.files]
            self._print(
                "frame", frame=update.frame, files=files, kept=update.kept, nodes=update.nodes, job=self._job
            )
            return
        if isinstance(update, Writing):
            self._print("writing", frame=update.frame, bytes=update.size, job=self._job)
            return
        for event in self._events.fresh(update.mesh.events, update.job):
            self._print("log", kind=event.kind, text=event.text, unix_ms=event.unix_ms)
        job, self._job = update.job, update.job.job
        now = (
            job.state,
            job.frames_done,
            job.frames_failed,
            update.written,
            int(job.fraction * 100),
            job.progressive and (job.progressive.stage, job.progressive.version),
            _without_numbers(job.waiting),
            _without_numbers(update.held_up),
        )
        if now != self._last:
            self._last = now
            self._print("progress", written=update.written, held_up=update.held_up, job=to_json(job))

    def close(self, closing: Closing) -> None:
        job = closing.job
        self._print(
            "closed",
            **_named(job),
            written=closing.written,
            output=closing.output,
            seconds=round(closing.seconds, 3),
            shares=to_json(job.shares),
            progressive=to_json(job.progressive),
        )

    def delivering(self, job: JobStatus) -> None:
        """Report that the node has taken over the writing."""
        self._print("delivering", **_named(job), output=job.destination)

    def nothing_to_write(self, job: JobStatus | None, output: str) -> None:
        """Report that every requested frame already exists. `job` is None if none was submitted."""
        self._print("closed", **({} if job is None else _named(job)), written=0, output=output)

    def _print(self, event: str, **facts: object) -> None:
        click.echo(json.dumps({"event": event, **facts}))


def _named(job: JobStatus) -> dict[str, object]:
    """The fields of a job in the `closed` event. `mesh show --json` has all fields."""
    return {
        "job": job.job,
        "short": job.short,
        "name": job.name,
        "state": job.state.value,
        "frames_done": job.frames_done,
        "frames_failed": job.frames_failed,
        "failures": job.failures,
        "warnings": job.warnings,
    }


class LineReport(_Quiet):
    """A line for each frame and event, for logs and pipes."""

    def __init__(
        self,
        output: str,
        frames: int,
        now: Callable[[], float] = time.monotonic,
        *,
        name: str = "",
        events: EventFilter | None = None,
    ) -> None:
        """`name` begins each line about the job, if the command follows several."""
        self._output = output
        self._frames = frames
        self._prefix = f"{name}: " if name else ""
        self._events = events or EventFilter()
        self._now = now
        self._spoke = now()
        self._job: JobStatus | None = None
        self._written = 0
        self._said_ms = 0
        self._has_picture = False
        self._reason = ""
        """The reason for waiting that was last printed."""

    def submitted(self, job: JobId, durable_on: tuple[str, ...]) -> None:
        self._say(f"submitted as {short(job)}{_safe(durable_on)}; frames go to {self._output}")

    def note(self, sentence: str) -> None:
        self._say(sentence)

    def update(self, update: Update) -> None:
        if isinstance(update, FrameWritten):
            self._written += 1
            left = self._job.eta_seconds if self._job else None
            tail = "" if left is None else f", {duration(left)} left"
            by = listed(update.nodes)
            self._say(
                f"frame {update.frame} written ({self._written} of {self._frames}{tail}), rendered by {by}"
            )
            return
        if isinstance(update, Writing):
            self._say(_writing(update))
            return
        self._job = update.job
        for event in self._events.fresh(update.mesh.events, update.job):
            self._say(event.text, event.unix_ms)
        reason = update.job.waiting or update.held_up
        if _without_numbers(reason) not in ("", self._reason):
            self._reason = _without_numbers(reason)
            self._say(f"waiting: {reason}")
        still = update.job.progressive
        if still and still.samples and not self._has_picture and update.job.state not in ENDED:
            self._has_picture = True
            self._say(f"first picture: {still.summary}; stop with: {steering_command('finish', update.job)}")
        if self._now() - self._spoke >= _EVERY:
            self._say(_progress_line(update, self._frames))

    def close(self, closing: Closing) -> None:
        from rich.console import Console

        print_closing(Console(highlight=False), closing)

    def _say(self, text: str, unix_ms: int | None = None) -> None:
        self._spoke = self._now()
        # Events from other nodes can arrive late. Keep the printed times from going backwards.
        self._said_ms = max(self._said_ms, int(time.time() * 1000) if unix_ms is None else unix_ms)
        click.echo(f"{clock(self._said_ms)}  {self._prefix if unix_ms is None else ''}{text}")


def _writing(update: Writing) -> str:
    return f"frame {update.frame} is rendered; fetching and writing its {size(update.size)} of pixels"


def _without_numbers(reason: str) -> str:
    """Mask the numbers in a reason, so that a running count of seconds does not make it a new reason."""
    return re.sub(r"\d[\d:]*", "#", reason)


def _progress_line(look: Looked, frames: int) -> str:
    """The job's progress and active nodes, or why it is waiting. Some of the `frames` may be rendered but not yet written."""
    job = look.job
    done = f"{percent(job.fraction).strip()} done"
    if job.fraction >= 1.0 or job.state in ENDED:
        reason = job.waiting or look.held_up or "the rest is being written"
        return f"{look.written} of {plural(frames, 'frame')} written, waiting: {reason}"
    if job.progressive and job.progressive.samples:
        done += f" ({job.progressive.summary}; by {job.progressive.shares_text()})"
    busy = [
        f"{node.name} {one.what}" + (f" ({node.preparing})" if node.preparing else "")
        for node in look.mesh.nodes
        for one in node.activities
        if one.job == job.job
    ]
    if not busy and job.waiting:
        return f"{done}, waiting: {job.waiting}"
    busy = busy or [f"{node.name} is {node.preparing}" for node in look.mesh.nodes if node.preparing]
    doing = "; ".join(busy[:4]) + (f" and {len(busy) - 4} more" if len(busy) > 4 else "")
    left = "" if job.eta_seconds is None else f", {duration(job.eta_seconds)} left"
    nobody = "no node has started it yet" if job.state is JobState.WAITING else "no node is working on it"
    return f"{done}{left}: {doing or nobody}"


class LiveReport:
    """A view that is redrawn in place. Notes scroll past above it."""

    def __init__(self, console: Console, output: str) -> None:
        self._console = console
        self._output = output
        self._live = _picture(console)
        self._filter = EventFilter()
        self._recent: deque[EventStatus] = deque(maxlen=5)
        self._look: Looked | None = None

    def __enter__(self) -> LiveReport:
        self._live.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._live.stop()

    def pause(self) -> None:
        self._live.stop()

    def resume(self) -> None:
        # Restarting the old view would erase as many lines as it had, and those now hold other output.
        self._live = _picture(self._console)
        self._live.start()
        self._draw()

    def submitted(self, job: JobId, durable_on: tuple[str, ...]) -> None:
        self.note(f"submitted as {short(job)}{_safe(durable_on)}")

    def note(self, sentence: str) -> None:
        self._console.print(f" {sentence}", highlight=False, markup=False, soft_wrap=True)

    def update(self, update: Update) -> None:
        if isinstance(update, Looked):
            self._look = update
            self._recent.extend(self._filter.fresh(update.mesh.events, update.job))
        elif isinstance(update, Writing):
            self.note(_writing(update))
        self._draw()

    def _draw(self) -> None:
        from rich.constrain import Constrain

        from mesh.ui.progress_view import render_progress

        if self._look is not None:
            look = self._look
            width = max(_LEAST, self._console.width - _CTRL_C)
            events = tuple(self._recent)
            view = render_progress(
                look.job, look.mesh, events, look.written, self._output, width, look.held_up
            )
            self._live.update(Constrain(view, width), refresh=True)

    def close(self, closing: Closing) -> None:
        self._live.stop()
        print_closing(self._console, closing)


def _picture(console: Console) -> Live:
    from rich.live import Live

    return Live(console=console, auto_refresh=False, transient=True)


def _safe(durable_on: tuple[str, ...]) -> str:
    return f", also stored on {' and '.join(durable_on)}" if durable_on else ""


def print_closing(console: Console, closing: Closing) -> None:
    """Print the summary: the frames written, their location, the time taken and each node's share."""
    from mesh.ui.progress_view import samples_table, shares_table

    job = closing.job
    ended = _ENDINGS.get(job.state, "is not finished yet")
    failed = f", {job.frames_failed} failed" if job.frames_failed else ""
    what = f"{plural(closing.written, 'frame')} written to {closing.output}"
    console.print(
        f"\n{job.name} ({job.short}) {ended}: {what}{failed}, in {duration(closing.seconds)}.",
        highlight=False,
        markup=False,
        soft_wrap=True,
    )
    for warning in job.warnings:
        console.print(
            f"  Warning from {warning}", style="yellow", highlight=False, markup=False, soft_wrap=True
        )
    for failure in job.failures:
        console.print(f"  {failure}", style="red", highlight=False, markup=False, soft_wrap=True)
    if (still := job.progressive) and still.samples:
        more = f" Add more with: {steering_command('continue', job)}" if still.can_continue else ""
        console.print(f"It has {still.summary}.{more}", highlight=False, markup=False, soft_wrap=True)
        console.print(samples_table(job))
    elif job.shares:
        console.print(shares_table(job))
        if (shared := job.frames_done - sum(share.frames for share in job.shares)) > 0:
            were = "1 frame was" if shared == 1 else f"{shared} frames were"
            console.print(f"{were} shared by several nodes, and counted under buckets only.", highlight=False)
    if job.frames_failed:
        console.print(
            f"See the failed attempts with: mesh logs {job.short}. Retry the failed frames with: {steering_command('retry', job)}; "
            "if the scene is at fault, fix it and submit it again.",
            highlight=False,
            markup=False,
            soft_wrap=True,
        )


def choose_report(as_json: bool, output: str, frames: int) -> Report:
    """Choose JSON if requested, the live view on a terminal, and lines otherwise. `frames` is the number to write."""
    if as_json:
        return JsonReport()
    if not sys.stdout.isatty():
        return LineReport(output, frames)
    from rich.console import Console

    return LiveReport(Console(), output)


def choose_reports(as_json: bool, jobs: Sequence[tuple[str, str, int]]) -> list[Report]:
    """One report for each job's name, output and number of frames. Several jobs take turns, so they get lines on a terminal too."""
    if len(jobs) == 1:
        return [choose_report(as_json, *jobs[0][1:])]
    shown: set[int] = set()
    return [
        JsonReport(EventFilter(shown))
        if as_json
        else LineReport(output, frames, name=name, events=EventFilter(shown))
        for name, output, frames in jobs
    ]
