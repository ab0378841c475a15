"""The files command: shows the files that a job's frames wait for, and uploads them or leaves them out."""

from __future__ import annotations

import os

import click

from mesh.api.bodies.missing import FileDecision, MissingFile, MissingList, MissingState
from mesh.cli.shared.common import connect, json_option, print_json
from mesh.cli.shared.completers import complete_jobs
from mesh.cli.shared.misuse import MeshCommand
from mesh.cli.shared.named_paths import HomePath
from mesh.config.paths import with_home
from mesh.model.status import JobStatus
from mesh.model.words import listed
from mesh.ui.job_commands import job_command, open_command

_REASONS = {
    MissingState.CHECKING: "This machine is checking whether the scene needs it, and uploads it if so.",
    MissingState.UNCONFIRMED: (
        "This machine could not confirm that the scene asks for it. Upload it only if you know that the scene uses it."
    ),
    MissingState.OUTSIDE: "It is hidden or outside the project. Every node of the farm can read what you upload.",
    MissingState.FOLDER: "It is a folder that is not uploaded without asking.",
    MissingState.STUCK: "It could not be read, or a renderer reports it although it was dealt with.",
    MissingState.ELSEWHERE: "The job was not submitted from this machine's files.",
}


@click.command(cls=MeshCommand)
@click.argument("job", shell_complete=complete_jobs)
@click.option(
    "--upload",
    metavar="PATH",
    multiple=True,
    type=HomePath(readable=False),
    help="Upload this file. A folder stands for all missing files in it. Can be repeated.",
)
@click.option(
    "--without",
    metavar="PATH",
    multiple=True,
    type=with_home,  # its drive is not checked, because it may be on a server that is gone
    help="Render the frames without this file. Can be repeated.",
)
@click.option(
    "--allow-outside", is_flag=True, help="Also upload files that are hidden or outside the project."
)
@json_option
def files(
    job: str, upload: tuple[str, ...], without: tuple[str, ...], allow_outside: bool, as_json: bool
) -> None:
    """List the files that a job's frames wait for, and upload them.

    A frame waits if its renderer looked for a file that was not uploaded. The node that submitted the job uploads such a
    file by itself if the file is in the project and the scene asks for it on that machine too. You decide about all others.

    JOB is a job ID, a prefix of one, or a job name.

    \b
    Examples:
      mesh files shot
      mesh files shot --upload data/track.csv
      mesh files shot --without /mnt/library/logo.png
    """
    with connect() as client:
        status = (client.newest_version(job) if upload or without else client.job(job)).status
        if not (upload or without):
            _show(status, client.missing_files(status.job), as_json)
            return
        upload, without = (tuple(map(os.path.abspath, paths)) for paths in (upload, without))
        decided = client.decide_files(status.job, FileDecision(upload, without, allow_outside))
    if as_json:
        print_json(decided)
        return
    for path in decided.uploaded:
        click.echo(f"{status.name} continues with {path}.")
    for path in decided.without:
        click.echo(f"{status.name} continues without {path}.")


def _show(job: JobStatus, missing: tuple[MissingFile, ...], as_json: bool) -> None:
    if as_json:
        print_json(MissingList(missing))
        return
    if not missing:
        click.echo(f"No frame of {job.name} is waiting for a file.")
    for file in missing:
        click.echo(
            f"{file.path}\n  Frames {file.frames}, reported by {listed(file.nodes)}. {_REASONS[file.state]}"
        )
        outside = ("--allow-outside",) if file.state in (MissingState.OUTSIDE, MissingState.ELSEWHERE) else ()
        if not job.steered_on:
            click.echo(f"  Upload it:         {job_command(job, 'files', '--upload', file.path, *outside)}")
            click.echo(f"  Render without it: {job_command(job, 'files', '--without', file.path)}")
    if missing and job.steered_on:
        click.echo(f"To decide, run `{open_command(job, 'files')}` on {job.steered_on}.")
