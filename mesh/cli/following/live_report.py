"""Reports a job's progress as a live view on a terminal."""

from __future__ import annotations

from collections import deque
from types import TracebackType
from typing import TYPE_CHECKING

from mesh.cli.following.report import (
    Closing,
    EventFilter,
    also_stored,
    writing_words,
)
from mesh.cli.following.summary import print_closing
from mesh.jobs.results.collection import Looked, Update, Writing
from mesh.model.ids import JobId, short
from mesh.model.status import EventStatus

if TYPE_CHECKING:
    from rich.console import Console
    from rich.live import Live

_CTRL_C = 2
"""Columns that the live view leaves free for the terminal's `^C`, which would otherwise wrap to a new line."""
_LEAST = 10


class LiveReport:
    """A view that is redrawn in place. Notes scroll past above it."""

    def __init__(self, console: Console, output: str) -> None:
        self._console = console
        self._output = output
        self._live = _picture(console)
        self._filter = EventFilter()
        self._recent: deque[EventStatus] = deque(maxlen=5)
        self._look: Looked | None = None

    def __enter__(self) -> LiveReport:
        self._live.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._live.stop()

    def pause(self) -> None:
        self._live.stop()

    def resume(self) -> None:
        # Restarting the old view would erase as many lines as it had, and those now hold other output.
        self._live = _picture(self._console)
        self._live.start()
        self._draw()

    def submitted(self, job: JobId, durable_on: tuple[str, ...]) -> None:
        self.note(f"submitted as {short(job)}{also_stored(durable_on)}")

    def note(self, sentence: str) -> None:
        self._console.print(f" {sentence}", highlight=False, markup=False, soft_wrap=True)

    def update(self, update: Update) -> None:
        if isinstance(update, Looked):
            self._look = update
            self._recent.extend(self._filter.distinct(update.mesh.events, update.job))
        elif isinstance(update, Writing):
            self.note(writing_words(update))
        self._draw()

    def _draw(self) -> None:
        from rich.constrain import Constrain

        from mesh.ui.progress_view import render_progress

        if self._look is not None:
            look = self._look
            width = max(_LEAST, self._console.width - _CTRL_C)
            events = tuple(self._recent)
            view = render_progress(
                look.job, look.mesh, events, look.written, self._output, width, look.held_up
            )
            self._live.update(Constrain(view, width), refresh=True)

    def close(self, closing: Closing) -> None:
        self._live.stop()
        print_closing(self._console, closing)


def _picture(console: Console) -> Live:
    from rich.live import Live

    return Live(console=console, auto_refresh=False, transient=True)
