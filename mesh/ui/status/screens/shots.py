"""The rows of `mesh shots`, and the versions of one shot."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import Any

from rich.text import Text

from mesh.model.shots import ShotState, ShotStatus
from mesh.model.words import listed
from mesh.ui.pieces import ACCENT, QUIET
from mesh.ui.shot_rows import ShotCells, VersionCells, shot_cells, state_counts, version_cells
from mesh.ui.status.farm import FarmSnapshot, matches
from mesh.ui.status.lines import LineBlock, fact_lines, highlighted, paragraph, position, rule, shortened
from mesh.ui.status.screens.base import ListWindow, PageScreen, Poll, RowSelection, StatusScreen
from mesh.ui.status.screens.viewed_shots import ViewedShots
from mesh.ui.status.table import TableColumn, table_lines

_STYLES = {
    ShotState.UP_TO_DATE: "green",
    ShotState.STALE: "yellow",
    ShotState.RENDERING: ACCENT,
    ShotState.WAITING: "yellow",
    ShotState.PAUSED: "yellow",
    ShotState.FAILED: "red",
    ShotState.UNCHECKED: QUIET,
}
_NO_SHOTS = "This machine keeps no shots. Submit one: mesh submit shot.blend --update"

_Row = tuple[ShotStatus, ShotCells]


class ShotsScreen(StatusScreen):
    """Nothing is selected at first."""

    HAS_FILTER = True

    def __init__(self) -> None:
        super().__init__()
        self.viewed = ViewedShots()
        self._selection, self._window = RowSelection(), ListWindow()

    @property
    def selected(self) -> str:
        """The ID of the selected shot, unless the filter hides it."""
        return self._selection.id if self._selection.id in self._rows() else ""

    def polls(self, farm: FarmSnapshot) -> Sequence[Poll[Any]]:
        return self.viewed.polls(farm)

    def move(self, farm: FarmSnapshot, rows: int) -> None:
        self._selection.move(list(self._rows()), rows)

    def select_match(self, farm: FarmSnapshot) -> None:
        self._selection.select(list(self._rows()), 0)

    def draw(self, farm: FarmSnapshot, width: int, height: int) -> list[Text]:
        rows = self._rows()
        ids, notes = (
            list(rows),
            shortened(self._notes([shot for shot, _ in rows.values()], width), height // 3, width),
        )
        self.page_rows = max(1, height - 2 - len(notes))
        shown = self._window.show(ids, self._selection.id, self.page_rows)
        has_films = len({shot.film for shot, _ in rows.values()}) > 1
        table = (
            _shot_lines([rows[ids[place]] for place in shown], width, with_films=has_films) if rows else []
        )
        for line, place in enumerate(shown, 1):
            if ids[place] == self._selection.id:
                table[line] = highlighted(table[line], width)
        count = position(shown, len(ids)) or str(len(ids))
        return [rule("Shots", width, count, self.viewed.age(), self.filter_remark()), *table, *notes]

    def _rows(self) -> dict[str, _Row]:
        shots = self.viewed.shots()
        return {
            shot.shot: (shot, cells)
            for shot, cells in zip(shots, shot_cells(shots), strict=True)
            if matches(f"{cells.name} {cells.state} {cells.reason} {_film_name(shot)}", self.filter)
        }

    def _notes(self, shots: Sequence[ShotStatus], width: int) -> list[Text]:
        listing = self.viewed.listing
        if listing.error or listing.value is None:
            return listing.remark(width)
        nothing = "Nothing matches." if self.filter else _NO_SHOTS
        lines = paragraph(f"{state_counts(shots)}." if shots else nothing, width, QUIET)
        if error := self.viewed.comparison.error:
            lines += paragraph(error, width, "red")
        if machines := listing.value.kept_by:
            lines += paragraph(
                f"Other shots were submitted on {listed(machines)}. Look for them there.", width, QUIET
            )
        return lines


class ShotScreen(PageScreen):
    def __init__(self, viewed: ViewedShots, shot: str) -> None:
        super().__init__()
        self.viewed, self._id = viewed, shot

    def polls(self, farm: FarmSnapshot) -> Sequence[Poll[Any]]:
        return self.viewed.polls(farm)

    def title(self, farm: FarmSnapshot) -> tuple[str, str]:
        shot = self._shot()
        return shot.name if shot else "Shot", self.viewed.age()

    def blocks(self, farm: FarmSnapshot, width: int, height: int) -> Sequence[LineBlock]:
        shot = self._shot()
        if shot is None:
            return [[Text(" This machine no longer keeps this shot.", QUIET)]]
        (cells,) = shot_cells([shot])
        facts = {
            "reason": cells.reason,
            "frames": cells.frames,
            "version": cells.version,
            "left": cells.left,
            "job file": shot.film,
            "files": shot.destination,
        }
        return [
            paragraph(cells.state, width, f"bold {_STYLES[shot.state]}"),
            fact_lines(facts, width),
            *(paragraph(text, width, "yellow", "• ") for text in shot.details),
            [rule("Versions", width, str(len(shot.versions)))],
            _version_lines(version_cells(shot), width),
        ]

    def _shot(self) -> ShotStatus | None:
        return next((shot for shot in self.viewed.shots() if shot.shot == self._id), None)


def _film_name(shot: ShotStatus) -> str:
    return os.path.basename(shot.film)


def _shot_lines(rows: Sequence[_Row], width: int, *, with_films: bool) -> list[Text]:
    columns: list[TableColumn[_Row]] = [
        TableColumn("shot", lambda row: row[1].name, cut_to=18, name=lambda row: row[1].name),
        TableColumn("job file", lambda row: _film_name(row[0]) if with_films else "", spare=1, cut_to=12),
        TableColumn("frames", lambda row: row[1].frames, cut_to=10),
        TableColumn("version", lambda row: row[1].version),
        TableColumn("state", lambda row: Text(row[1].state, _STYLES[row[0].state])),
        TableColumn("left", lambda row: row[1].left, right=True),
        TableColumn("reason", lambda row: row[1].reason, cut_to=24),
    ]
    return table_lines(columns, rows, width)


def _version_lines(versions: Sequence[VersionCells], width: int) -> list[Text]:
    """Each reason is below its row, so that it is never cut."""
    columns: list[TableColumn[VersionCells]] = [
        TableColumn("version", lambda cells: cells.version),
        TableColumn("submitted", lambda cells: cells.submitted),
        TableColumn("holds", lambda cells: cells.held, cut_to=12),
        TableColumn("will write", lambda cells: cells.coming, cut_to=12),
        TableColumn("jobs", lambda cells: cells.jobs, cut_to=19),
    ]
    titles, *rows = table_lines(columns, versions, width)
    lines = [titles]
    for row, cells in zip(rows, versions, strict=True):
        lines += [row, *(paragraph(cells.reason, width, label="  ") if cells.reason else ())]
    return lines
