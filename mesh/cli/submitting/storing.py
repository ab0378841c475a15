"""Prints the progress of storing a scene on standard error."""

from __future__ import annotations

import shutil
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager

import click

from mesh.cli.shared.common import telling
from mesh.model.transfer import TransferStatus

LOG_SECONDS = 2.0
"""The interval between lines if the output is not a terminal."""
ERASE = "\r\x1b[K"


@contextmanager
def storing_progress() -> Iterator[Callable[[TransferStatus], None]]:
    """Yield a function that shows progress. A terminal gets one line, which is redrawn and erased at the end."""
    terminal = sys.stderr.isatty()
    shown: float | None = None

    def show(transfer: TransferStatus) -> None:
        nonlocal shown
        until_progress.close()
        line = f"Storing the scene: {transfer.text}"  # the add-on shows this line in its panel
        if terminal:
            click.echo(ERASE + line[: shutil.get_terminal_size().columns - 1], err=True, nl=False)
        elif shown is None or time.monotonic() - shown >= LOG_SECONDS:
            click.echo(line, err=True)
        else:
            return
        shown = time.monotonic()

    try:
        with ExitStack() as until_progress:
            until_progress.enter_context(telling("Storing the scene on this machine's node."))
            yield show
    finally:
        if terminal and shown is not None:
            click.echo(ERASE, err=True, nl=False)
