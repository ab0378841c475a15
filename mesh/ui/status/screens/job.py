"""One job: its verdict, why it waits or has failed, a map of its frames, who renders what, and the facts of `mesh show`."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any

from rich.cells import cell_len
from rich.text import Text

from mesh.model.delivery import DeliveryState
from mesh.model.status import ActivityStatus, JobStatus, NodeStatus
from mesh.model.verdict import Verdict
from mesh.model.words import duration, listed, percent
from mesh.ui.delivered import delivered_cell, delivered_style
from mesh.ui.job_rows import frames_cell, share_table, state_cell
from mesh.ui.pieces import QUIET, activity_cells, bar, node_dot
from mesh.ui.problems import Notice, notice_of, scene_warnings
from mesh.ui.status.farm import FarmSnapshot
from mesh.ui.status.lines import LazyLines, LineBlock, fact_lines, note_lines, paragraph, rule
from mesh.ui.status.names import name_cell
from mesh.ui.status.screens.base import PageScreen, Poll
from mesh.ui.status.screens.viewed_job import JobReport, ViewedJob
from mesh.ui.status_view import job_style

_FIRST_FAILURES = 2
"""These come before the map. The others are at the end."""
_MAX_FAILURES = 100
_MAX_NAME = 24
_SHOWN_ABOVE = ("state", "rendered")
"""The facts that the top of the screen has already."""


class JobScreen(PageScreen):
    def __init__(self, job: ViewedJob) -> None:
        super().__init__()
        self.job = job
        self._shares: tuple[JobReport | None, list[tuple[str, ...]]] = None, []

    def subject(self, farm: FarmSnapshot) -> JobStatus | None:
        return self.job.status(farm)

    def polls(self, farm: FarmSnapshot) -> Sequence[Poll[Any]]:
        status = self.job.status(farm)
        return (
            (self.job.report, self.job.on_disk) if status and status.frames_delivered else (self.job.report,)
        )

    def title(self, farm: FarmSnapshot) -> tuple[str, *tuple[str | Text, ...]]:
        job = self.job.status(farm)
        return (job.name, Text(job.short, QUIET)) if job else ("Job",)

    def blocks(self, farm: FarmSnapshot, width: int, height: int) -> Sequence[LineBlock]:
        job, report = self.job.status(farm), self.job.report.value
        if job is None:
            return [self.job.report.remark(width) or [Text(" Loading…", QUIET)]]
        top = [_summary(job, width), *_reasons(job, width), *self.job.report.remark(width)]
        if report is None:
            return [top]
        facts = {name: text for name, text in report.facts.items() if name not in _SHOWN_ABOVE}
        return [
            top,
            self._frames(farm, report, width, height),
            *_rendering(farm.activities(job.job), width),
            [rule("Details", width), *fact_lines(facts, width)],
            *self._work(report, width),
            _more_failures(report.detail.failures, width),
        ]

    def _frames(self, farm: FarmSnapshot, report: JobReport, width: int, height: int) -> list[Text]:
        frame, rendering = self.job.frame(farm), self.job.rendering(farm)
        if frame is None:
            return []
        state = report.frame_map.mark(frame, rendering).name.lower()
        if names := [node.name for node, work in farm.activities(self.job.id) if work.frame == frame]:
            state = f"rendering on {listed(dict.fromkeys(names))}"
        grid = report.frame_map.draw(frame, rendering, width, max(2, height // 4))
        return [rule("Frames", width, f"frame {frame}: {state}"), *grid]

    def _work(self, report: JobReport, width: int) -> list[LineBlock]:
        if not report.detail.status.shares or report.detail.status.movie:
            return []
        if self._shares[0] is not report:
            self._shares = report, share_table(report.detail.status)
        titles, *rows = self._shares[1]
        heading = Text(_share_line(titles).plain, QUIET)
        return [[rule("Rendered by", width), heading], LazyLines(rows, _share_line)]


def _summary(job: JobStatus, width: int) -> Text:
    """`running  ━━━───  45 %  rendered 11/24  1:35 left`. The first word is the verdict, or the place in a queue."""
    style = job_style(job)
    verdict = state_cell(job) if job.is_queued else job.verdict.word
    parts = [
        Text(f" {verdict}", f"bold {style}"),
        Text.assemble(bar(job.fraction, min(30, width // 8), style), " ", percent(job.fraction)),
        Text.assemble(("" if job.movie else "rendered ", QUIET), frames_cell(job)),
    ]
    if job.frames_failed:
        parts.append(Text(f"failed {job.frames_failed}", "red"))
    if job.frames_flagged:
        parts.append(Text(f"flagged {job.frames_flagged}", "yellow"))
    if job.delivery is not DeliveryState.NONE:
        parts.append(Text.assemble(("delivered ", QUIET), (delivered_cell(job), delivered_style(job))))
    if job.seconds_left is not None:
        parts.append(Text(f"{duration(job.seconds_left)} left"))
    return Text("  ").join(parts)


def _reasons(job: JobStatus, width: int) -> list[Text]:
    notices = [
        *(notice_of(problem, "") for problem in job.problems),
        *(Notice(failure, "red") for failure in job.failures[:_FIRST_FAILURES]),
        *(Notice(f"{ban}.", "red") for ban in job.verdicts),
        *(Notice(f"Warning from {warning}", "yellow") for warning in scene_warnings(job)),
    ]
    if job.verdict_reason and job.verdict not in (Verdict.OUTDATED, Verdict.HELD):  # those have a problem
        notices.append(Notice(f"It is {job.verdict}: {job.verdict_reason}."))
    return [line for notice in notices for line in note_lines(notice.text, notice.style, notice.fixes, width)]


def _rendering(activities: Sequence[tuple[NodeStatus, ActivityStatus]], width: int) -> list[LineBlock]:
    if not activities:
        return []
    name_width = min(_MAX_NAME, max(cell_len(node.name) for node, _ in activities))
    heading = rule("Rendering now", width, str(len(activities)))
    return [[heading], LazyLines(activities, partial(_activity_line, name_width))]


def _activity_line(name_width: int, activity: tuple[NodeStatus, ActivityStatus]) -> Text:
    node, work = activity
    what, progress = activity_cells(node, (work,), 16, with_job=False)
    name = name_cell(node.name, name_width)
    return Text.assemble(" ", node_dot(node.state), f" {name}  ", progress, "  " if progress else "", what)


def _share_line(cells: tuple[str, ...]) -> Text:
    name, *figures = cells
    return Text(f" {name_cell(name, _MAX_NAME)}{''.join(f'{figure:>13}' for figure in figures)}")


def _more_failures(failures: Sequence[str], width: int) -> list[Text]:
    more = failures[_FIRST_FAILURES:_MAX_FAILURES]
    lines = [line for failure in more for line in paragraph(failure, width, "red", "• ")]
    remark = "`mesh logs` lists all" if len(failures) > _MAX_FAILURES else ""
    return [rule("More failures", width, remark), *lines] if lines else []
