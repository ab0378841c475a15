"""Commands that show or control jobs: show, cancel, pause, resume and retry."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

import click

from mesh.api.bodies.core import JobAction, JobDetail
from mesh.api.bodies.delivery import DeliveryDetail, FilesOnDisk
from mesh.api.convert import to_json
from mesh.api.errors import RefusedByNode
from mesh.cli.following.delivering import remembered
from mesh.cli.jobs.patterns import UNFINISHED, matching
from mesh.cli.shared.common import connect, json_option, print_facts, print_json, print_table
from mesh.cli.shared.completers import complete_jobs
from mesh.cli.shared.misuse import MeshCommand
from mesh.cli.shared.notices import print_notices
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.errors import Mistakes
from mesh.jobs.results.on_disk import files_on_disk
from mesh.jobs.results.recipes import Records
from mesh.jobs.shots.naming import named_shot, takes_to_retry
from mesh.jobs.shots.status import status_of
from mesh.model.delivery import DeliveryState
from mesh.model.problems.fix import command_line
from mesh.model.progressive import SAMPLE_COLUMNS
from mesh.model.shots import ShotStatus
from mesh.model.status import ENDED, ActivityStatus, FrameStatus, JobState, JobStatus, NodeStatus
from mesh.model.words import harmless, listed, percent
from mesh.ui.job_facts import delivered_text, job_facts
from mesh.ui.job_outcomes import action_outcome
from mesh.ui.job_rows import (
    as_shown,
    share_table,
    shared_frames_note,
)
from mesh.ui.problems import lack_of_machines, notice_of, scene_warnings


@click.command(cls=MeshCommand)
@click.argument("job", shell_complete=complete_jobs)
@click.option(
    "--frames",
    "each",
    is_flag=True,
    help="List every frame with its progress and the nodes that render it. Frames with the same status share a line. "
    "The state `last step` means post-processing, such as denoising.",
)
@json_option
def show(job: str, each: bool, as_json: bool) -> None:
    """Show a job's progress, nodes and failures.

    JOB is a job's name, its ID or a prefix of its ID. A pattern such as 'shot-*' selects among your own jobs.
    A shot's name shows its newest job, and the whole shot if other jobs have made some of it or all have left the farm.

    \b
    Examples:
      mesh show 7f3a-91c2
      mesh show still-life --frames
      mesh show still-life --json
    """
    with connect() as client:
        for number, text in enumerate(reversed(matching(client, job, "show"))):
            if number and not as_json:
                click.echo()
            _show(client, text, each=each, as_json=as_json)


def _show(client: Client, job: str, *, each: bool, as_json: bool) -> None:
    try:
        detail = client.job(job)
    except RefusedByNode as error:
        if error.details["kind"] != "UnknownJob" or (history := named_shot(client, job)) is None:
            raise
        _show_without_job(status_of(history), as_json=as_json)
        return
    frames = tuple(client.frames(detail.status.job)) if each or as_json else ()
    nodes = () if as_json else client.nodes()
    delivery = remembered(client, detail.status.job) if detail.status.destination else DeliveryDetail()
    try:
        disk = client.files_on_disk(detail.status.job)
    except RefusedByNode:  # it still runs an older release
        disk = files_on_disk(Records(Paths.locate()), detail.status.job, delivery)
    if as_json:
        print_json({**to_json(detail), "frames": detail.frames or frames, "on_disk": disk})
    elif each:
        rows = frame_rows(detail.status.job, frames, nodes)
        print_table(("frames", "state", "done", "by"), rows, right=("frames", "done"))
        if detail.status.delivery is not DeliveryState.NONE:
            click.echo(f"Delivered: {delivered_text(detail.status, delivery, disk)}")
    else:
        _print_job(detail, nodes, delivery, disk)
    if detail.shot and not as_json and not _is_whole_shot(detail.status, detail.shot):
        click.echo()
        _print_shot(detail.shot)


def _show_without_job(shot: ShotStatus, *, as_json: bool) -> None:
    if as_json:
        print_json({"status": None, "shot": shot})
    else:
        click.echo(harmless(f"The jobs of {shot.name} have left the farm.") + "\n")
        _print_shot(shot)


def _is_whole_shot(job: JobStatus, shot: ShotStatus) -> bool:
    others = (version for version in shot.versions if version.jobs != (job.job,))
    return job.frames == shot.frames and not any(version.held or version.coming for version in others)


def _print_shot(shot: ShotStatus) -> None:
    from mesh.cli.jobs.shots import print_versions  # it loads the planner

    print_versions(shot)
    click.echo(harmless(f"To compare the shot with its files, run: {command_line(('shots', shot.name))}"))


def frame_rows(job: str, frames: Iterable[FrameStatus], nodes: Sequence[NodeStatus]) -> list[tuple[str, ...]]:
    """One row for each run of frames with the same status, including work in progress."""
    doing: dict[str, list[tuple[str, ActivityStatus]]] = {}
    for node in nodes:
        for one in node.activities:
            if one.job == job:
                doing.setdefault(str(one.frame), []).append((node.name, one))
    return [_frame_row(frame, doing.get(frame.frames, [])) for frame in frames]


def _frame_row(frame: FrameStatus, doing: list[tuple[str, ActivityStatus]]) -> tuple[str, ...]:
    number = frame.frames
    if frame.done:
        return number, "done", percent(1.0), listed(frame.nodes)
    if frame.failed:
        return number, "failed", percent(frame.fraction), listed(frame.nodes)
    under_way = sum(
        one.fraction * (one.buckets[1] - one.buckets[0]) / max(1, one.of_buckets) for _, one in doing
    )
    names = dict.fromkeys((*frame.nodes, *(name for name, _ in doing)))
    state = "rendering" if doing else "begun" if frame.nodes else "waiting"
    if any(one.is_last_step for _, one in doing):
        state = "last step"
    return number, state, percent(min(0.99, frame.fraction + under_way)), listed(names)


def _print_job(
    detail: JobDetail, nodes: Sequence[NodeStatus], delivery: DeliveryDetail, disk: FilesOnDisk
) -> None:
    job = as_shown(detail.status)
    facts = job_facts(detail, nodes, delivery, disk)
    print_facts(job.name, job.short, facts, 9, job.verdicts)
    if notices := [notice_of(problem, "") for problem in job.problems]:
        click.echo()
        print_notices(notices, "  ")
    if job.sample_rows:
        click.echo()
        print_table(SAMPLE_COLUMNS, job.sample_rows, right=SAMPLE_COLUMNS[1:])
    elif job.shares and not job.movie:
        click.echo()
        titles, *rows = share_table(job)
        print_table(titles, rows, right=titles[1:])
        if note := shared_frames_note(job):
            click.echo(note)
    if warnings := scene_warnings(job):
        click.echo()
        for warning in warnings:
            click.echo(f"  Warning from {warning}")
    if detail.failures:
        click.echo()
        for failure in detail.failures:
            click.echo(f"  {failure}")


def _action(action: JobAction, about: str) -> click.Command:
    """Build a command that applies `action` to jobs."""

    def act(jobs: tuple[str, ...], as_json: bool) -> None:
        mistakes = Mistakes()
        found: dict[str, JobDetail] = {}
        with connect() as client:
            for name in (name for text in jobs for name in _matching(client, text, action)):
                with mistakes:
                    if action is JobAction.RETRY:
                        found |= _jobs_to_retry(client, name)
                        continue
                    is_cancel = action is JobAction.CANCEL
                    detail = client.unfinished_version(name) if is_cancel else client.newest_version(name)
                    if is_cancel and name == detail.status.name:
                        found |= _frames_of_request(client, detail)
                    found[detail.status.job] = detail
            mistakes.tell()
            for job, before in found.items():
                with mistakes:
                    status = client.act(job, action)
                    if as_json:
                        print_json(status)
                    else:
                        for one in _affected(before, action):
                            click.echo(action_outcome(action, one))
                        if action is JobAction.RESUME and (lack := lack_of_machines(status)):
                            click.echo(f"Note: {lack}.", err=True)
        mistakes.tell()

    act.__doc__ = (
        f"{about}\n\nJOB is a job's name, its ID or a prefix of its ID. A pattern such as 'shot-*' selects among your own jobs. "
        "If any of the jobs is unknown, none is changed."
        f"\n\n\b\nExamples:\n  mesh {action.value} still-life\n  mesh {action.value} 7f3a-91c2 0c1d-22ef"
    )
    decorate: Callable[[Callable[..., None]], Callable[..., None]] = click.argument(
        "jobs", nargs=-1, required=True, metavar="JOB...", shell_complete=complete_jobs
    )
    return click.command(action.value, cls=MeshCommand)(decorate(json_option(act)))


def _states_for(action: JobAction) -> tuple[JobState, ...]:
    special = {JobAction.RETRY: (JobState.FAILED,), JobAction.RESUME: (JobState.PAUSED,)}
    return special.get(action, UNFINISHED)


def _matching(client: Client, text: str, action: JobAction) -> list[str]:
    """A queue is stopped from its back and started from its front, so that no job starts out of turn meanwhile."""
    found = matching(client, text, action.value, _states_for(action))
    return found if action in (JobAction.CANCEL, JobAction.PAUSE) else found[::-1]


def _jobs_to_retry(client: Client, text: str) -> dict[str, JobDetail]:
    """A name means the failed jobs of its shot's newest version."""
    shot = named_shot(client, text)
    takes = takes_to_retry(shot) if shot else []
    newest = client.newest_version(text)  # it refuses a name that is also the start of an ID
    return {take.id: client.job(take.id) for take in takes} or {newest.status.job: newest}


def _frames_of_request(client: Client, request: JobDetail) -> dict[str, JobDetail]:
    """An update may be waiting to make the movie of frames that it has already submitted. Its name means both."""
    jobs = map(client.job, request.awaited_versions)
    return {job.status.job: job for job in jobs if job.status.state in UNFINISHED}


def _affected(before: JobDetail, action: JobAction) -> list[JobStatus]:
    """The job, and the movies of its request that the action changes. A job that has ended is left out in favour of those."""
    job, states = before.status, _states_for(action)
    movies = [one for one in map(as_shown, before.movies) if one.part_of == job.job and one.state in states]
    return movies if movies and job.state in ENDED and job.state not in states else [job, *movies]


cancel = _action(JobAction.CANCEL, "Cancel jobs, keeping the frames that are already rendered.")
pause = _action(JobAction.PAUSE, "Pause jobs, so that no new work starts on them.")
resume = _action(JobAction.RESUME, "Resume paused jobs.")
retry = _action(
    JobAction.RETRY,
    "Render failed frames again.\n\nThe job also stops waiting for offline nodes. Results that only those nodes hold are "
    "rendered again, and so is any work that they may still be doing. A shot's name means only its newest version.",
)
