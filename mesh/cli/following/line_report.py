"""Reports a job's progress as lines of text, for logs and pipes."""

from __future__ import annotations

import time
from collections.abc import Callable

import click

from mesh.cli.following.report import (
    Closing,
    EventFilter,
    QuietReport,
    also_stored,
    writing_words,
)
from mesh.cli.following.summary import closing_line, print_closing
from mesh.jobs.results.collection import FrameWritten, Looked, Update, Writing
from mesh.model.ids import JobId, short
from mesh.model.problems.problem import Topic
from mesh.model.status import ENDED, EventStatus, JobState, JobStatus
from mesh.model.status_problems import problem_of
from mesh.model.words import clock, duration, harmless, listed, percent, plural
from mesh.ui.delivered import is_one_movie
from mesh.ui.job_commands import job_command
from mesh.ui.problems import NewProblems, notice_of, problems_while_following, scene_warnings

_EVERY = 10.0
"""After this many seconds without output, a progress line is printed."""
_BELOW_TEXT = " " * len("00:00:00  ")
_IN_CLOSING_LINE = ("job-finished", "job-delivered")


class LineReport(QuietReport):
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
        """`name` begins each line about the job."""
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
        self._problems = NewProblems()
        self._held_up_cause = ""

    def submitted(self, job: JobId, durable_on: tuple[str, ...]) -> None:
        self._say(f"submitted as {short(job)}{also_stored(durable_on)}; frames go to {self._output}")

    def note(self, sentence: str) -> None:
        self._say(sentence)

    def update(self, update: Update) -> None:
        if isinstance(update, FrameWritten):
            self._written += 1
            left = self._job.eta_seconds if self._job else None
            tail = "" if left is None else f", {duration(left)} left"
            how = "unchanged, copied" if update.copied else "rendered"
            by = listed(update.nodes)
            what = f"frame {update.frame} written ({self._written} of {self._frames}{tail})"
            self._say(f"{'movie written' if self._job and is_one_movie(self._job) else what}, {how} by {by}")
            return
        if isinstance(update, Writing):
            self._say(writing_words(update))
            return
        self._job = update.job
        for event in self._events.distinct(update.mesh.events, update.job):
            self._event(event)
        self._look(update)

    def _event(self, event: EventStatus) -> None:
        self._say(event.text, event.unix_ms)

    def _look(self, update: Looked) -> None:
        self._report_problems(update.job)
        if update.held_up_cause not in ("", self._held_up_cause):
            self._held_up_cause = update.held_up_cause
            self._say(f"waiting: {update.held_up}")
        still = update.job.progressive
        if still and still.samples and not self._has_picture and update.job.state not in ENDED:
            self._has_picture = True
            self._say(f"first picture: {still.summary}; stop with: {job_command(update.job, 'finish')}")
        if self._now() - self._spoke >= _EVERY:
            self._say(_progress_line(update, self._frames))

    def _report_problems(self, job: JobStatus) -> None:
        for problem in self._problems.among(problems_while_following(job)):
            headline, *fixes = notice_of(problem, "").lines
            self._say(headline)
            for fix in fixes:
                click.echo(f"{_BELOW_TEXT}{fix}")

    def close(self, closing: Closing) -> None:
        from rich.console import Console

        print_closing(Console(highlight=False, emoji=False), closing)

    def _say(self, text: str, unix_ms: int | None = None) -> None:
        self._spoke = self._now()
        # Events from other nodes can arrive late. Keep the printed times from going backwards.
        self._said_ms = max(self._said_ms, int(time.time() * 1000) if unix_ms is None else unix_ms)
        click.echo(harmless(f"{clock(self._said_ms)}  {self._prefix if unix_ms is None else ''}{text}"))


class BriefLineReport(LineReport):
    """For one of several jobs, whose request ends with a summary. Only the first unfinished one reports that it still waits."""

    def __init__(self, output: str, frames: int, name: str, shared: SharedLines) -> None:
        super().__init__(output, frames, name=name, events=EventFilter(shared.events))
        self._shared = shared
        shared.unfinished.append(self)

    def _event(self, event: EventStatus) -> None:
        if event.kind not in _IN_CLOSING_LINE:
            super()._event(event)

    def _look(self, update: Looked) -> None:
        job = update.job
        self._shared.jobs.add(job.job)
        if job.queue and job.is_queued and job.queue.first in self._shared.jobs:
            return
        if not problem_of(job, Topic.WAITING) or self is self._shared.unfinished[0]:
            super()._look(update)
        elif not job.is_queued:
            self._report_problems(job)

    def close(self, closing: Closing) -> None:
        job = closing.job
        self._shared.unfinished.remove(self)
        self._say(closing_line(closing), int(time.time() * 1000))
        for fact in filter(None, (job.reuse_summary, *(f"Blender {build}" for build in job.builds))):
            self._say(fact)
        if (still := job.progressive) and still.samples:
            more = f"; add more with: {job_command(job, 'continue')}" if still.can_continue else ""
            self._say(f"it has {still.summary}{more}")
        for warning in scene_warnings(job):
            if warning not in self._shared.warnings:
                self._shared.warnings.add(warning)
                self._say(f"warning from {warning}")


class SharedLines:
    """What the reports of one command have printed, so that each line appears once."""

    def __init__(self) -> None:
        self.events: set[int] = set()
        self.jobs: set[str] = set()
        self.warnings: set[str] = set()
        self.unfinished: list[BriefLineReport] = []


def _progress_line(look: Looked, frames: int) -> str:
    """The job's progress and active nodes, or why it is waiting. Some of the `frames` may be rendered but not yet written."""
    job = look.job
    waiting = problem_of(job, Topic.WAITING)
    done = f"{percent(job.fraction).strip()} done"
    if job.fraction >= 1.0 or job.state in ENDED:
        written = f"{look.written} of {plural(frames, 'frame')} written"
        reason = waiting.sentence if waiting else look.held_up
        return f"{written}, waiting: {reason}" if reason else f"{written}; writing the rest"
    if job.progressive and job.progressive.samples:
        done += f" ({job.progressive.summary}; by {job.progressive.shares_text()})"
    busy = [
        f"{node.name} {one.what}" + (f" ({node.preparing})" if node.preparing else "")
        for node in look.mesh.nodes
        for one in node.activities
        if one.job == job.job
    ]
    if job.sending:
        busy.insert(0, job.sending)
    if not busy and waiting:
        return f"{done}, waiting: {waiting.sentence}"
    busy = busy or [f"{node.name} is {node.preparing}" for node in look.mesh.nodes if node.preparing]
    doing = "; ".join(busy[:4]) + (f" and {len(busy) - 4} more" if len(busy) > 4 else "")
    left = "" if job.eta_seconds is None else f", {duration(job.eta_seconds)} left"
    nobody = "no node has started it yet" if job.state is JobState.WAITING else "no node is working on it"
    return f"{done}{left}: {doing or nobody}"
