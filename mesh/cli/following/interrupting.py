"""Asks what to do with the jobs after Ctrl-C, and does it."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from enum import Enum
from typing import NamedTuple

import click

from mesh.api.bodies.core import JobAction
from mesh.api.errors import RefusedByNode
from mesh.cli.following.delivering import remembered
from mesh.cli.following.following import (
    Following,
    cancelled_note,
    how_to_collect,
    resume_command,
)
from mesh.cli.following.json_report import JsonReport
from mesh.cli.following.report import some_names
from mesh.cli.following.stuck import continuation
from mesh.jobs.results.client_delivery import ClientDelivery
from mesh.model.ids import short
from mesh.model.status import ENDED, JobStatus


class Choice(Enum):
    """What to do after Ctrl-C."""

    DETACH = "d"
    DELIVER = "w"
    CANCEL = "c"
    GO_ON = "g"
    FINISH = "f"


class _InterruptedJob(NamedTuple):
    following: Following
    delivery: ClientDelivery
    job: str
    successor: JobStatus | None
    """Set if this machine's node already writes a successor's frames. Advice for the old job would take the files back."""
    can_deliver: bool

    @property
    def name(self) -> str:
        return short(bytes.fromhex(self.job))


def continues(followed: Sequence[tuple[Following, ClientDelivery]]) -> bool:
    """Handle Ctrl-C with one question for all jobs. Returns whether the command continues to follow them."""
    for following, _ in followed:
        following.report.pause()
    jobs = [_interrupted_job(following, delivery) for following, delivery in followed]
    choice = _ask(jobs)
    for one in jobs:
        if choice is Choice.FINISH and _can_finish(one.following, one.job):  # it may have ended meanwhile
            one.following.client.finish(one.job)
        if choice in (Choice.GO_ON, Choice.FINISH):
            one.following.report.resume()
        elif choice is Choice.CANCEL:
            _cancel(one)
        else:
            _detach(one, delivers=choice is Choice.DELIVER)
    return choice in (Choice.GO_ON, Choice.FINISH)


def _interrupted_job(following: Following, delivery: ClientDelivery) -> _InterruptedJob:
    job = delivery.collector.job
    status = following.client.job(job).status
    current = continuation(following.client, status)
    if current.job != status.job and current.destination:
        return _InterruptedJob(following, delivery, current.job, successor=current, can_deliver=False)
    return _InterruptedJob(following, delivery, job, successor=None, can_deliver=_can_deliver(following, job))


def _cancel(one: _InterruptedJob) -> None:
    following = one.following
    try:
        following.client.act(one.job, JobAction.CANCEL)
    except RefusedByNode as error:
        if not following.has_summary:
            raise
        following.report.note(str(error))  # it may have ended, and the others must still be cancelled
        return
    one.delivery.release_if_unused()
    if one.successor:
        following.report.note(f"{one.name} is cancelled")
    else:
        following.report.note(cancelled_note(following, one.name, one.delivery.collector.frames_written))


def _detach(one: _InterruptedJob, *, delivers: bool) -> None:
    following, report = one.following, one.following.report
    if one.successor:
        report.note(_left_to_node(following, one.successor))
    elif delivers and one.can_deliver:
        report.note(_left_to_node(following, following.client.deliver(one.job, following.destination)))
    elif not following.has_summary:
        if one.can_deliver and not _asks(following):
            command = resume_command(following, one.name)
            report.note(f"to have this machine's node write the frames, run: {command} --deliver")
        report.note(how_to_collect(following, one.name))


def _can_deliver(following: Following, job: str) -> bool:
    """Whether the node can take over the writing. It has a destination only for jobs that were submitted here."""
    return not following.whole_mesh and remembered(following.client, job).destination is not None


def _can_finish(following: Following, key: str) -> bool:
    """Whether the job is a progressive still that the user can be asked about, and may stop."""
    job = following.client.job(key).status if _asks(following) else None
    return job is not None and job.progressive is not None and job.state not in ENDED and not job.steered_on


def _left_to_node(following: Following, status: JobStatus) -> str:
    if following.own_node:
        return f"the temporary node stops with this command; after `mesh join`, the frames are written to {status.destination}"
    return f"{status.short} keeps running; this machine's node writes its frames to {status.destination}"


def _asks(following: Following) -> bool:
    return not (following.whole_mesh or isinstance(following.report, JsonReport)) and _can_ask()


def _ask(jobs: Sequence[_InterruptedJob]) -> Choice:
    """Ask what to do after Ctrl-C. Detaches if there is no terminal or no real choice."""
    following = jobs[0].following
    if not _asks(following):
        return Choice.DETACH
    can_deliver = any(one.can_deliver for one in jobs)
    can_finish = any(_can_finish(one.following, one.job) for one in jobs)
    if len(jobs) == 1:
        name, it, samples = jobs[0].name, "it", "it with the samples that it has"
    else:
        name = some_names([one.following.name for one in jobs])
        it, samples = "them", "the stills with the samples that they have"
    stops = following.own_node and not following.in_farm
    leave = "[d]etach until a node runs here" if stops else f"[d]etach and let {it} run"
    deliver = " detach and have the node [w]rite the frames," if can_deliver else ""
    finish = f" [f]inish {samples}," if can_finish else ""
    click.echo(f"\n{name}: {leave},{deliver}{finish} [c]ancel {it}, or [g]o back to watching?", nl=False)
    offered = {Choice.DELIVER: can_deliver, Choice.FINISH: can_finish}
    answers = {choice.value: choice for choice in Choice if offered.get(choice, True)}
    while True:
        try:
            answer = click.prompt("", default="d", show_default=False, prompt_suffix=" ").strip().lower()
        except (click.Abort, KeyboardInterrupt):
            click.echo()  # start a new line after the ^C
            return Choice.DETACH
        if answer[:1] in answers:
            return answers[answer[:1]]
        click.echo(f"Type d,{' w,' if can_deliver else ''}{' f,' if can_finish else ''} c or g:", nl=False)


def _can_ask() -> bool:
    return sys.stdin.isatty() and sys.stdout.isatty()
