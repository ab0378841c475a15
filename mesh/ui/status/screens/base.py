"""What every screen offers to the keys and to the main loop, and the two ways to scroll."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from typing import Any, Generic, TypeVar

from rich.text import Text

from mesh.control.client import Client
from mesh.model.problems.problem import Problem
from mesh.model.status import JobStatus, NodeStatus
from mesh.ui.pieces import QUIET
from mesh.ui.problems import problems_of_machine
from mesh.ui.status.farm import FarmSnapshot
from mesh.ui.status.lines import LineBlock, paragraph, position, rule, visible_lines

Value = TypeVar("Value")

ALL_ROWS = 10**9
"""Moving by this many rows reaches the end."""


class Poll(Generic[Value]):
    """Something that a screen needs besides the feed. The main loop fetches it every `seconds` while the screen is shown."""

    def __init__(self, fetch: Callable[[Client], Value], seconds: float) -> None:
        self.fetch, self.seconds = fetch, seconds
        self.value: Value | None = None
        """The last answer."""
        self.error = ""
        """Why the last request failed."""
        self.due = 0.0

    def remark(self, width: int) -> list[Text]:
        """Return the lines that say why there is no current value."""
        if self.error:
            return paragraph(self.error, width, "red")
        return [Text(" Loading…", QUIET)] if self.value is None else []


class StatusScreen(ABC):
    HAS_FILTER = False
    ARROWS = "select"
    """What the footer calls the arrow keys."""

    def __init__(self) -> None:
        self.filter = ""
        self.page_rows = 1
        """The rows that were visible when the screen was last drawn."""

    @abstractmethod
    def draw(self, farm: FarmSnapshot, width: int, height: int) -> list[Text]: ...

    @abstractmethod
    def move(self, farm: FarmSnapshot, rows: int) -> None: ...

    def subject(self, farm: FarmSnapshot) -> JobStatus | NodeStatus | None:
        """Return the job or machine that keys act on."""
        return None

    def problems(self, farm: FarmSnapshot) -> Sequence[Problem]:
        """Return the problems whose fixes a key runs."""
        subject = self.subject(farm)
        if isinstance(subject, NodeStatus):
            return problems_of_machine(subject, farm.status.problems)
        return subject.problems if subject else ()

    def polls(self, farm: FarmSnapshot) -> Sequence[Poll[Any]]:
        return ()

    def set_filter(self, text: str) -> None:
        self.filter = text

    def select_match(self, farm: FarmSnapshot) -> None:
        """A filter has been entered. A list selects its best match."""
        return

    def filter_remark(self) -> Text:
        return Text(f"filter: {self.filter}" if self.filter else "", "bold yellow")


class PageScreen(StatusScreen):
    """Text that scrolls below a title."""

    ARROWS = "scroll"
    FOLLOWS_END = False
    """Whether it opens at its end, and stays there while lines are added."""

    def __init__(self) -> None:
        super().__init__()
        self.rewind()

    @abstractmethod
    def title(self, farm: FarmSnapshot) -> tuple[str, *tuple[str | Text, ...]]:
        """Return the title, and the remarks that follow it."""

    @abstractmethod
    def blocks(self, farm: FarmSnapshot, width: int, height: int) -> Sequence[LineBlock]: ...

    def rewind(self) -> None:
        self._top = self._last_top = ALL_ROWS if self.FOLLOWS_END else 0

    def draw(self, farm: FarmSnapshot, width: int, height: int) -> list[Text]:
        blocks = self.blocks(farm, width, height)
        count, self.page_rows = sum(map(len, blocks)), max(1, height - 1)
        is_following = self.FOLLOWS_END and self._top >= self._last_top
        self._last_top = max(0, count - self.page_rows)
        self._top = self._last_top if is_following else min(self._top, self._last_top)
        shown = range(self._top, min(count, self._top + self.page_rows))
        title, *remarks = self.title(farm)
        lines = position(shown, count)
        heading = rule(title, width, *remarks, self.filter_remark(), Text(lines and f"lines {lines}", QUIET))
        return [heading, *visible_lines(blocks, shown)]

    def move(self, farm: FarmSnapshot, rows: int) -> None:
        self._top = min(max(0, self._top + rows), self._last_top)

    def set_filter(self, text: str) -> None:
        super().set_filter(text)
        self.rewind()


class RowSelection:
    """The selected row of a list. It is remembered by its ID, so it stays selected when rows change places."""

    def __init__(self) -> None:
        self.id = ""
        self._last_place = 0

    def move(self, ids: Sequence[str], rows: int, first: int = 0) -> None:
        """Stop at the place `first`. If the selected row has gone, select the one that has taken its place."""
        place = ids.index(self.id) + rows if self.id in ids else self._last_place
        self.select(ids, max(first, place if abs(rows) < ALL_ROWS else rows))

    def select(self, ids: Sequence[str], place: int) -> None:
        if ids:
            self._last_place = min(max(place, 0), len(ids) - 1)
            self.id = ids[self._last_place]


class ListWindow:
    """The visible part of a list."""

    def __init__(self) -> None:
        self._top = 0

    def show(self, ids: Sequence[str], selected: str, rows: int) -> range:
        """Scroll no further than the selected row needs. A list without a selection shows its start."""
        if selected in ids:
            place = ids.index(selected)
            self._top = max(0, min(self._top, place, len(ids) - rows), place + 1 - rows)
        else:
            self._top = 0
        return range(self._top, min(len(ids), self._top + rows))
