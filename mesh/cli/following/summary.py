"""Prints the summary of a job that a command has followed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from mesh.cli.following.report import (
    Closing,
)
from mesh.model.problems.problem import Topic
from mesh.model.status import JobState
from mesh.model.verdict import Verdict
from mesh.model.words import duration
from mesh.ui.delivered import written_words
from mesh.ui.job_commands import job_command
from mesh.ui.job_rows import shared_frames_note
from mesh.ui.problems import notice_of, scene_warnings

if TYPE_CHECKING:
    from rich.console import Console

_ENDINGS = {JobState.DONE: "is done", JobState.CANCELLED: "is cancelled", JobState.FAILED: "has failed"}


def closing_line(closing: Closing) -> str:
    job = closing.job
    ended = (
        "is outdated" if job.verdict is Verdict.OUTDATED else _ENDINGS.get(job.state, "is not finished yet")
    )
    failed = f", {job.frames_failed} failed" if job.frames_failed else ""
    what = f"{written_words(job, closing.written)} to {closing.output}"
    return f"{job.name} ({job.short}) {ended}: {what}{failed}, in {duration(closing.seconds)}."


def print_closing(console: Console, closing: Closing) -> None:
    """Print the summary: the frames written, their location, the time taken and each node's share."""
    from mesh.ui.progress_view import samples_table, shares_table

    job = closing.job
    console.print(f"\n{closing_line(closing)}", highlight=False, markup=False, soft_wrap=True)
    if job.reuse_summary:
        console.print(f"  {job.reuse_summary}", highlight=False, markup=False, soft_wrap=True)
    for build in job.builds:
        console.print(f"  Blender {build}", highlight=False, markup=False, soft_wrap=True)
    for warning in scene_warnings(job):
        console.print(
            f"  Warning from {warning}", style="yellow", highlight=False, markup=False, soft_wrap=True
        )
    for failure in job.failures:
        console.print(f"  {failure}", style="red", highlight=False, markup=False, soft_wrap=True)
    if (still := job.progressive) and still.samples:
        more = f" Add more with: {job_command(job, 'continue')}" if still.can_continue else ""
        console.print(f"It has {still.summary}.{more}", highlight=False, markup=False, soft_wrap=True)
        console.print(samples_table(job))
    elif job.shares:
        console.print(shares_table(job))
        if note := shared_frames_note(job):
            console.print(note, highlight=False)
    for problem in job.problems:
        if problem.topic == Topic.FRAMES:
            notice = notice_of(problem, job.name)
            console.print("\n".join(notice.lines), highlight=False, markup=False, soft_wrap=True)
