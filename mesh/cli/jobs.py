"""Commands about one job: show, and cancel, pause, resume, retry."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from datetime import datetime

import click

from mesh.cli.common import connect, json_option, print_facts, print_json, print_table
from mesh.cli.edit import treatment
from mesh.cli.misuse import MeshCommand
from mesh.control.bodies import JobAction, JobDetail
from mesh.control.convert import to_json
from mesh.errors import Mistakes
from mesh.model.status import ActivityStatus, FrameStatus, JobState, JobStatus, NodeStatus
from mesh.model.words import duration, listed, percent, picture, plural


@click.command(cls=MeshCommand)
@click.argument("job")
@click.option(
    "--frames",
    "each",
    is_flag=True,
    help="List all frames: how far they are, and who renders or rendered them. Those that stand alike share a line.",
)
@json_option
def show(job: str, each: bool, as_json: bool) -> None:
    """Show one job: progress, who did what, failures.

    JOB is an id, the beginning of one, or a name.

    \b
    Examples:
      mesh show 7f3a-91c2
      mesh show still-life --frames
      mesh show still-life --json
    """
    with connect() as client:
        detail = client.job(job)
        frames = tuple(client.frames(detail.status.job)) if each or as_json else ()
        nodes = () if as_json else client.nodes()
    if as_json:
        print_json({**to_json(detail), "frames": frames})
    elif each:
        rows = frame_rows(detail.status.job, frames, nodes)
        print_table(("frames", "state", "done", "by"), rows, right=("frames", "done"))
    else:
        _print_job(detail, nodes)


def frame_rows(job: str, frames: Iterable[FrameStatus], nodes: Sequence[NodeStatus]) -> list[tuple[str, ...]]:
    """A line for frames that stand alike, with what is being rendered now."""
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


def _print_job(detail: JobDetail, nodes: Sequence[NodeStatus]) -> None:
    job = detail.status
    submitted = datetime.fromtimestamp(job.submitted_ms / 1000).strftime("%Y-%m-%d %H:%M:%S")
    facts = {
        "state": f"{job.state.value}, {percent(job.fraction).strip()}",
        "id": job.job,
        "by": f"{job.submitter}, {submitted}",
        "image": ", ".join(
            (*picture(job.width, job.height, job.samples), f"{job.engine} {job.build}".strip())
        ),
        "frames": f"{job.frames} ({job.frames_done} of {job.frames_total} done)",
        "done": detail.done or "none",
        "failed": detail.failed or "none",
        "time": f"{duration(job.elapsed_seconds)}, {_left(job)}",
        "treated": treatment(job),
        "safe": "on other nodes too" if job.durable else "not yet on other nodes",
    }
    if job.usage > 0:
        facts["nodes"] = f"{job.usage:.1f} at work, in the mean over ten seconds"
    if last_steps := [
        f"{node.name} is at {one.what}"
        for node in nodes
        for one in node.activities
        if one.job == job.job and one.is_last_step
    ]:
        facts["now"] = "; ".join(last_steps)
    if job.checked:
        facts["checked"] = f"{plural(job.checked, 'bucket')} rendered again elsewhere"
    if job.left_out:
        facts["left out"] = "; ".join(job.left_out)
    if job.speculated:
        facts["twice"] = f"{plural(job.speculated, 'bucket')} also started elsewhere, for a node took long"
    if job.waiting:
        facts["waits"] = job.waiting
    print_facts(job.name, job.short, facts, 7, job.verdicts)
    if job.shares:
        click.echo()
        print_table(
            ("node", "frames", "buckets", "render time", "redone"),
            [(share.name, *share.cells) for share in job.shares],
            right=("frames", "buckets", "render time", "redone"),
        )
    if detail.failures:
        click.echo()
        for failure in detail.failures:
            click.echo(f"  {failure}")


def _left(job: JobStatus) -> str:
    if job.eta_seconds is not None:
        return f"{duration(job.eta_seconds)} left"
    under_way = job.state in (JobState.WAITING, JobState.RUNNING, JobState.PAUSED)
    if under_way and job.waiting:
        return "it waits"
    return "nobody knows yet how much is left" if under_way else "nothing left"


def _action(action: JobAction, about: str, done: Callable[[JobStatus], str]) -> click.Command:
    """A command that does `action` to jobs and says what is `done` about each, as it was before."""

    def act(jobs: tuple[str, ...], as_json: bool) -> None:
        mistakes = Mistakes()
        found: dict[str, JobStatus] = {}
        with connect() as client:
            for name in jobs:
                with mistakes:
                    status = client.job(name).status
                    found[status.job] = status
            mistakes.tell()
            for job, before in found.items():
                with mistakes:
                    status = client.act(job, action)
                    if as_json:
                        print_json(status)
                    else:
                        click.echo(f"{status.name} ({status.short}) {done(before)}")
        mistakes.tell()

    act.__doc__ = f"{about}\n\nJOB is an id, the beginning of one, or a name. Of several nothing is done unless all are known."
    decorate: Callable[[Callable[..., None]], Callable[..., None]] = click.argument(
        "jobs", nargs=-1, required=True, metavar="JOB..."
    )
    return click.command(action.value, cls=MeshCommand)(decorate(json_option(act)))


def _again(job: JobStatus) -> str:
    if not job.frames_failed:
        return "has no failed frame; it waits no longer for nodes that are away."
    return f"tries {plural(job.frames_failed, 'failed frame')} again, and waits no longer for nodes that are away."


def _cancelled(job: JobStatus) -> str:
    if not job.frames_done:
        return "is cancelled."
    return f"is cancelled. Frames already rendered can still be collected: mesh collect {job.short}"


cancel = _action(
    JobAction.CANCEL,
    "Stop jobs; what is rendered stays.",
    _cancelled,
)
pause = _action(
    JobAction.PAUSE,
    "Start nothing more of jobs until resumed.",
    lambda job: f"is paused; go on with: mesh resume {job.short}",
)
resume = _action(JobAction.RESUME, "Go on with paused jobs.", lambda _job: "goes on.")
retry = _action(
    JobAction.RETRY,
    "Render failed frames again.\n\nNor does a job wait any longer for nodes that are away: what only they have is rendered again, and what they may be at.",
    _again,
)
