"""Talks to the node on other threads. Their results are applied on the main thread, which alone touches the state."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from functools import partial
from queue import Empty, SimpleQueue
from typing import Any

from mesh.api.client.feed import FeedRefused, feed_messages
from mesh.control.client import Client
from mesh.errors import MeshError
from mesh.ui.status.actions import KeyAction
from mesh.ui.status.farm import FarmMirror, FarmSnapshot, snapshot_of
from mesh.ui.status.notes import Explanation, Urgency
from mesh.ui.status.screens.base import Poll
from mesh.ui.status.state import ViewState

_RETRY_SECONDS = 1.0
_MAX_POLLS = 8
"""Holding down an arrow key in a log asks for many logs."""
_EXIT_SECONDS = 2.0
"""How long quitting waits for the actions of earlier keys."""

Connect = Callable[[], Client]
_Update = Callable[[ViewState], None]


def snapshots(connect: Connect) -> Iterator[FarmSnapshot]:
    """Yield the farm whenever the node reports. Raises a MeshError when the node is gone."""
    with connect() as client:
        mirror = FarmMirror()
        try:
            for message in feed_messages(client.paths):
                yield mirror.apply(message, time.time())
        except FeedRefused:
            while True:
                yield snapshot_of(client.status(), time.time())
                time.sleep(_RETRY_SECONDS)


class BackgroundWork:
    def __init__(self, connect: Connect) -> None:
        self._connect = connect
        self._updates: SimpleQueue[_Update | Exception] = SimpleQueue()
        self._polling: set[Poll[Any]] = set()
        self._last_actions: dict[str, threading.Thread] = {}

    def follow(self, farm: Iterator[FarmSnapshot]) -> None:
        """Read the rest of `farm`, and connect again whenever the node has gone."""
        self._start(partial(self._follow, farm))

    def start_requests(self, state: ViewState) -> None:
        """Send the actions that keys have requested, and the current screen's polls that are due."""
        for action in state.outbox:
            previous = self._last_actions.get(action.target)
            self._last_actions[action.target] = self._start(partial(self._perform, action, previous))
        state.outbox.clear()
        for poll in state.screen.polls(state.farm):
            if poll.due <= time.monotonic() and poll not in self._polling and len(self._polling) < _MAX_POLLS:
                self._polling.add(poll)
                self._start(partial(self._fetch, poll))

    def apply_results(self, state: ViewState) -> bool:
        """Return whether there were any. Raises the unexpected errors of the threads."""
        has_changed = False
        while True:
            try:
                update = self._updates.get_nowait()
            except Empty:
                return has_changed
            if isinstance(update, Exception):
                raise update
            update(state)
            has_changed = True

    def finish_actions(self) -> None:
        deadline = time.monotonic() + _EXIT_SECONDS
        for thread in self._last_actions.values():
            thread.join(max(0.0, deadline - time.monotonic()))

    def _start(self, work: Callable[[], None]) -> threading.Thread:
        def run() -> None:
            try:
                work()
            except Exception as error:  # noqa: BLE001  # the main thread raises it
                self._updates.put(error)

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread

    def _follow(self, farm: Iterator[FarmSnapshot]) -> None:
        while True:
            try:
                for snapshot in farm:
                    self._updates.put(partial(_show_farm, snapshot))
            except MeshError as error:
                self._updates.put(partial(_show_outage, error))
            time.sleep(_RETRY_SECONDS)
            farm = snapshots(self._connect)

    def _perform(self, action: KeyAction, previous: threading.Thread | None) -> None:
        if previous is not None:
            previous.join()
        try:
            with self._connect() as client:
                self._updates.put(partial(_show_outcome, action.perform(client)))
        except MeshError as error:
            self._updates.put(partial(_show_failure, error))

    def _fetch(self, poll: Poll[Any]) -> None:
        value, failure = poll.value, None
        try:
            with self._connect() as client:
                value = poll.fetch(client)
        except MeshError as error:
            failure = error

        def update(state: ViewState) -> None:
            self._polling.remove(poll)
            poll.value, poll.due = value, time.monotonic() + poll.seconds
            poll.error = str(state.explained(failure)) if failure else ""

        self._updates.put(update)


def _show_farm(farm: FarmSnapshot, state: ViewState) -> None:
    if state.outage:
        state.restart_ordered = 0.0
    state.farm, state.outage = farm, None


def _show_outage(error: MeshError, state: ViewState) -> None:
    """The first error says how the node went. The later ones only say that it is not running."""
    state.outage = state.outage or error


def _show_outcome(outcome: Explanation, state: ViewState) -> None:
    state.message = outcome


def _show_failure(error: MeshError, state: ViewState) -> None:
    state.message = Explanation(str(state.explained(error)), Urgency.ERROR)
