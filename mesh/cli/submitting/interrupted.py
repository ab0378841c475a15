"""What `mesh submit` reports after Ctrl-C, before it follows any job."""

from __future__ import annotations

import sys

import click

from mesh.errors import ExitCode, MeshError


class NothingSubmitted(MeshError):
    """Interrupted: nothing was submitted. If you run the command again, files that were already stored are not read again."""

    exit_code = ExitCode.INTERRUPTED


class PerhapsSubmitted(MeshError):
    """Interrupted while submitting. Run `mesh jobs` to see whether the job was created."""

    exit_code = ExitCode.INTERRUPTED


def end_line_of_ctrl_c() -> None:
    if sys.stderr.isatty():
        click.echo(err=True)
