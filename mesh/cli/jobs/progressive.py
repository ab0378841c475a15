"""The commands finish and continue, for progressive stills."""

from __future__ import annotations

import click

from mesh.cli.following.delivering import where_frames_go
from mesh.cli.options.spec import spec_options
from mesh.cli.shared.common import connect, job_to_change, json_option, print_json
from mesh.cli.shared.completers import complete_jobs
from mesh.cli.shared.misuse import MeshCommand
from mesh.cli.shared.printed import collect_command
from mesh.engines.protocol import Existing
from mesh.model.look import Look


@click.command(cls=MeshCommand)
@click.argument("job", shell_complete=complete_jobs)
@json_option
def finish(job: str, as_json: bool) -> None:
    """Stop a progressive still and keep its picture.

    The nodes hand in the samples that they have, and the picture is denoised and composited once. The frame is then written
    like any other. You can add samples later with `mesh continue`.

    JOB is a job ID, a prefix of one, or a job name.

    \b
    Examples:
      mesh finish still-life
    """
    with connect() as client:
        status = client.finish(job_to_change(client, job))
    if as_json:
        print_json(status)
    else:
        command = collect_command(status.short, None, (), Look())
        click.echo(f"Finishing {status.name} ({status.short}). {where_frames_go(status, command)}")


@click.command("continue", cls=MeshCommand)
@click.argument("job", shell_complete=complete_jobs)
@spec_options("time_limit", "noise_limit")
@json_option
def continue_still(job: str, time_limit: float | None, noise_limit: float | None, as_json: bool) -> None:
    """Add samples to a progressive still that has stopped.

    The still keeps the samples that it has. It runs until the new limit, or without one until the total that it was
    submitted with. The new frame then replaces the old one.

    JOB is a job ID, a prefix of one, or a job name.

    \b
    Examples:
      mesh continue still-life
      mesh continue still-life --time-limit 20m
    """
    with connect() as client:
        status = client.continue_still(job_to_change(client, job), time_limit or 0.0, noise_limit or 0.0)
    if as_json:
        print_json(status)
    else:
        command = collect_command(status.short, None, (), Look(), Existing.OVERWRITE)
        click.echo(f"Continuing {status.name} ({status.short}). {where_frames_go(status, command)}")
