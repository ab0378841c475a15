"""The resubmit command: submits a job again, for example after its renderer has changed."""

from __future__ import annotations

import click

from mesh.cli.common import connect, json_option, print_json
from mesh.cli.completers import complete_jobs
from mesh.cli.misuse import MeshCommand
from mesh.cli.printed import collect_command
from mesh.control.bodies import JobAction, SubmitRequest
from mesh.control.client import Client
from mesh.control.errors import RefusedByNode
from mesh.control.submission import find_build, picture_for, submitter
from mesh.control.terms import JobChange, JobTerms
from mesh.engines.options import unpack
from mesh.engines.registry import engine
from mesh.model.frames import parse_frames
from mesh.model.look import Look
from mesh.model.policy import FrameOrder
from mesh.model.status import ENDED, JobStatus
from mesh.node.errors import NotYourJob


@click.command(cls=MeshCommand)
@click.argument("job", shell_complete=complete_jobs)
@click.option(
    "--frames", metavar="SET", help="Render these frames instead of the original ones, such as 120-240."
)
@json_option
def resubmit(job: str, frames: str | None, as_json: bool) -> None:
    """Submit a job again with the current version of its renderer.

    A job is tied to the renderer build that it was submitted for, so that all of its frames match. If no node has that
    build after an upgrade, `mesh jobs` reports it. This command submits the same scene and settings as a new job, and
    cancels the old job if it is unfinished. You can still collect the frames that the old job has rendered.

    JOB is a job ID, a prefix of one, or a job name.

    \b
    Examples:
      mesh resubmit 7f3a-91c2
      mesh resubmit still-life --frames 120-240
    """
    with connect() as client:
        old = client.job(job).status
        new = _submit_again(client, old, frames)
        note = _cancel_old(client, old)
    if as_json:
        print_json(new)
        return
    if new.waiting:
        click.echo(f"Note: {new.waiting}.", err=True)
    if note:
        click.echo(f"Note: {note}", err=True)
    command = collect_command(new.short, None, (), Look())
    click.echo(f"{new.name} was resubmitted as {new.short}. Fetch its frames with: {command}")


def _submit_again(client: Client, old: JobStatus, frames: str | None) -> JobStatus:
    """Raises BadFrameSet, NoBuild, and the node's errors, such as BlobUnavailable if no node has the scene."""
    plan = client.plan(old.job)
    of = plan.manifest
    renderer = engine(of.engine)
    options = unpack(renderer.options, of.options, of.engine)
    build, _ = find_build(renderer, options, of.needs, client)
    receipt = client.submit(
        SubmitRequest(
            name=of.name,
            submitter=submitter(),
            files=plan.files,
            entry=of.entry,
            frames=tuple(of.frames) if frames is None else parse_frames(frames),
            picture=picture_for(renderer, options, of.picture, build),
            engine=of.engine,
            build=build,
            options=of.options,
            traits=renderer.traits(options),
            needs=of.needs,
            terms=_terms(old),
        )
    )
    new = receipt.job.hex()
    return client.change(new, JobChange(exclude=old.excluded)) if old.excluded else client.job(new).status


def _terms(old: JobStatus) -> JobTerms:
    """The old job's current policy, with its edits."""
    return JobTerms(
        priority=old.priority,
        category=old.category,
        tags=old.tags,
        on=old.on,
        chunk=old.chunk,
        order=FrameOrder(old.order),
        after=tuple(one.rpartition(" (")[2].rstrip(")") for one in old.after),
        site=old.site,
        memory_bytes=old.memory_bytes,
    )


def _cancel_old(client: Client, old: JobStatus) -> str:
    """Cancels the old job unless it has ended. Returns a note for the user if this node may not cancel it."""
    if old.state in ENDED:
        return ""
    try:
        client.act(old.job, JobAction.CANCEL)
    except RefusedByNode as error:
        if error.details["kind"] != NotYourJob.kind:
            raise
        return f"the old job {old.short} was not cancelled. {error}"
    return ""
