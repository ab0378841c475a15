"""Prints problems with their fixes."""

from __future__ import annotations

from collections.abc import Iterable

import click

from mesh.ui.problems import Notice


def print_notices(notices: Iterable[Notice], indent: str = "", *, err: bool = False) -> None:
    """Long lines are left to the terminal, which keeps them whole when they are copied."""
    for notice in notices:
        headline, *fixes = notice.lines
        click.secho(indent + headline, fg=notice.style or None, err=err)
        for fix in fixes:
            click.echo(indent + fix, err=err)
