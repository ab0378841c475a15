"""Runs the status view on a terminal: draws each new status, and carries out the actions of its keys."""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import nullcontext, suppress
from queue import Empty, Queue

from rich.console import Console, Group, RenderableType
from rich.live import Live

from mesh.control.client import Client
from mesh.errors import MeshError
from mesh.model.status import MeshStatus
from mesh.system import keyboard
from mesh.ui.status_keys import Perform, StatusKeys
from mesh.ui.status_view import render_status, rows_of

_KEY_SECONDS = 0.1

_News = MeshStatus | str | Exception
"""A status, the result of an action, or the reason why no more statuses come."""


def watch(console: Console, statuses: Iterator[MeshStatus], connect: Callable[[], Client]) -> None:
    """Run until the user quits. Keys work only if standard input is a terminal. Raises what `statuses` raises."""
    status, keys = next(statuses), StatusKeys()
    news: Queue[_News] = Queue(1)
    threading.Thread(target=_follow, args=(statuses, news), daemon=True).start()
    with (
        suppress(KeyboardInterrupt, EOFError),
        keyboard.single_keys() if sys.stdin.isatty() else nullcontext() as read_key,
        Live(console=console, screen=True, auto_refresh=False) as live,
    ):
        while not keys.quit:
            live.update(render_screen(console, status, keys if read_key else None), refresh=True)
            match _next(news, read_key):
                case MeshStatus() as status:
                    pass
                case Exception() as error:
                    raise error
                case str(message):
                    keys.message = message
                case [key] if perform := keys.press(key, rows_of(status)):
                    keys.message = "Waiting for the answer."
                    threading.Thread(target=_perform, args=(perform, connect, news), daemon=True).start()


def render_screen(console: Console, status: MeshStatus, keys: StatusKeys | None) -> RenderableType:
    if keys is None:
        return render_status(status, console.width, console.height)
    footer = Group(*keys.footer(rows_of(status)))
    height = console.height - len(console.render_lines(footer, console.options.update(height=None)))
    return Group(render_status(status, console.width, height, keys.selected), footer)


def _next(news: Queue[_News], read_key: Callable[[float], str] | None) -> _News | tuple[str]:
    """Wait for news, or for a key, which is returned in a tuple."""
    while read_key is not None:
        if key := read_key(_KEY_SECONDS):
            return (key,)
        with suppress(Empty):
            return news.get_nowait()
    return news.get()


def _follow(statuses: Iterator[MeshStatus], news: Queue[_News]) -> None:
    try:
        for status in statuses:
            news.put(status)
    except Exception as error:  # noqa: BLE001  # the main thread raises it
        news.put(error)


def _perform(perform: Perform, connect: Callable[[], Client], news: Queue[_News]) -> None:
    try:
        with connect() as client:
            news.put(perform(client))
    except MeshError as error:
        news.put(str(error))
