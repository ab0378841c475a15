"""Builds the commands that messages suggest. They repeat the user's options, quoted for a shell."""

from __future__ import annotations

from collections.abc import Sequence

import click

from mesh.engines.protocol import Existing
from mesh.jobs.results.outputs import Format
from mesh.jobs.spec.parts import look_words
from mesh.model.ids import short
from mesh.model.look import Look
from mesh.model.problems.actions import job_command
from mesh.model.status import JobStatus

_FLAGS = {
    Existing.REFUSE: (),
    Existing.SKIP: ("--skip-existing",),
    Existing.OVERWRITE: ("--overwrite-older",),
}
"""The user may run a command long after it was printed, so none has a plain --overwrite."""


def collect_command(
    job: str, output: str | None, formats: Sequence[Format], look: Look, existing: Existing = Existing.REFUSE
) -> str:
    """The command that fetches the frames of `job` with the same destination and look. `output` and `formats` are the user's
    -o and --format, and `existing` specifies what happens to existing files."""
    words: list[str] = []
    if output:
        words += ["-o", output]
    if formats:
        words += ["--format", ",".join(formats)]
    words += look_words(look)
    words += _FLAGS[existing]
    return job_command("collect", job, *words)


def note_if_stale(job: JobStatus) -> None:
    """Warn before something is made of frames that are no longer the current ones."""
    if job.outdated:
        click.echo(f"Note: {job.name} is outdated: {job.outdated}", err=True)
    elif job.successor:
        newer = short(bytes.fromhex(job.successor))
        click.echo(f"Note: {job.name} was resubmitted as {newer}. This command uses the old job.", err=True)
    elif job.superseded and job.newer_version:  # an update that never became a job has none
        newer = short(bytes.fromhex(job.newer_version))
        click.echo(f"Note: {job.name} has a newer version, {newer}. This command uses the old one.", err=True)
