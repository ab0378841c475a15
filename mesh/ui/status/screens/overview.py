"""The first screen: the machines and the jobs, with those in trouble first.

Lines are given out in this order: machines and unfinished jobs, the explanations of trouble, finished jobs, other explanations,
and events.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from rich.text import Text

from mesh.model.status import JobStatus, NodeStatus
from mesh.ui.live_lines import live_lines
from mesh.ui.pieces import QUIET
from mesh.ui.problems import notice_of, problems_without_row
from mesh.ui.status.farm import FarmRow, FarmSnapshot, filtered, matches
from mesh.ui.status.lines import event_lines, highlighted, note_lines, paragraph, position, rule, shortened
from mesh.ui.status.notes import Explanation, Urgency
from mesh.ui.status.screens.base import ListWindow, Poll, RowSelection, StatusScreen
from mesh.ui.status.screens.columns import job_lines, machine_lines
from mesh.ui.status_view import NO_JOBS

_FARM_LINES = 6
"""For the problems that have no row, such as those of drives. The screen of problems has them all."""
_LIVE_LINES = 3
_MIN_JOB_ROWS = 3
_HEIGHT_FOR_TITLES = 12
"""Below this height, the columns have no titles."""
_SUCCESSOR_SECONDS = 5.0

_Rows = Sequence[FarmRow[Any]]


class OverviewScreen(StatusScreen):
    """Nothing is selected at first. The arrow keys pass from one list to the other."""

    HAS_FILTER = True

    def __init__(self) -> None:
        super().__init__()
        self._selection = RowSelection()
        self._other_list = ""
        """The row that was selected before Tab was last pressed."""
        self._windows = ListWindow(), ListWindow()
        self._successor: tuple[str, Poll[str]] | None = None
        """A selected request, and the question which job it has become."""

    def subject(self, farm: FarmSnapshot) -> JobStatus | NodeStatus | None:
        """A row that has gone, or that the filter hides, is not acted on."""
        selected = self._selection.id
        row: FarmRow[Any] | None = farm.nodes.get(selected) or farm.jobs.get(selected)
        return row.record if row and row.is_listed and filtered([row], self.filter) else None

    def move(self, farm: FarmSnapshot, rows: int) -> None:
        """Only a step of one row passes into the other list."""
        machines, jobs = map(_ids, self._lists(farm))
        both, selected = machines + jobs, self._selection.id
        if abs(rows) == 1 or (selected and selected not in both):
            self._selection.move(both, rows)
        elif selected in jobs or not machines:
            self._selection.move(both, rows, first=len(machines))
        else:
            self._selection.move(machines, rows)

    def switch_list(self, farm: FarmSnapshot) -> None:
        machines, jobs = map(_ids, self._lists(farm))
        other = machines if self._selection.id in jobs else jobs
        place = other.index(self._other_list) if self._other_list in other else 0
        if other:
            self._other_list = self._selection.id
            self._selection.select(machines + jobs, place + (len(machines) if other is jobs else 0))

    def deselect(self) -> None:
        self._selection, self._other_list = RowSelection(), ""

    def select_match(self, farm: FarmSnapshot) -> None:
        """A machine also matches by the job that it renders, and a job by its submitter, so a name is preferred."""
        machines, jobs = self._lists(farm)
        rows = [*machines, *jobs]
        named = (place for place, row in enumerate(rows) if matches(row.record.name, self.filter))
        if self.filter:
            self._selection.select(_ids(rows), next(named, 0))

    def polls(self, farm: FarmSnapshot) -> Sequence[Poll[Any]]:
        """A waiting shot gets a new ID when it starts, and the selection follows it."""
        selected, job = self._selection.id, farm.job(self._selection.id)
        if job is not None and job.is_request:
            find = Poll(lambda client: client.job_without_frames(selected).status.job, _SUCCESSOR_SECONDS)
            self._successor = selected, find
        if job is not None or self._successor is None or self._successor[0] != selected:
            return ()
        find = self._successor[1]
        self._selection.id = find.value or selected
        return () if find.value or find.error else (find,)

    def draw(self, farm: FarmSnapshot, width: int, height: int) -> list[Text]:
        machines, jobs = self._lists(farm)
        of_farm = _farm_lines(farm, width, min(_FARM_LINES, height // 5))
        titles = int(height >= _HEIGHT_FOR_TITLES)
        room = height - len(of_farm) - 2 * (1 + titles)
        machine_rows, job_rows = _share(room, max(1, len(machines)), _unfinished_rows(jobs))
        room -= machine_rows + job_rows

        explanations = self._explanations(machines, jobs)
        trouble = [explanation for explanation in explanations if explanation.urgency.is_trouble]
        finished = max(0, len(jobs) - job_rows)
        for_trouble = len(_notes(trouble, width, max(room - finished, room // 2))[0])
        more_jobs = max(0, min(finished, room - for_trouble))
        job_rows, room = job_rows + more_jobs, room - more_jobs
        notes, has_all_notes = _notes(explanations, width, room)
        room -= len(notes)
        live = live_lines(farm.status.live, _LIVE_LINES)[:-1][: max(0, room)]
        events = [] if self.filter else _events(farm, width, room - len(live))

        self.page_rows = job_rows if self._selection.id in farm.jobs else machine_rows
        shown = self._windows[0].show(_ids(machines), self._selection.id, machine_rows)
        nodes = [node for place in shown if (node := farm.node(machines[place].id))]
        table = machine_lines(farm, nodes, width)
        lines = [*of_farm, *self._list("Machines", machines, shown, table[1 - titles :], width, "")]
        shown = self._windows[1].show(_ids(jobs), self._selection.id, job_rows)
        table = job_lines(farm, jobs[shown.start : shown.stop], width, with_notes=not has_all_notes)
        lines += self._list(
            "Jobs", jobs, shown, table[1 - titles :], width, "" if farm.is_complete else "loading"
        )
        return [*lines, *notes, *live, *events]

    def _lists(self, farm: FarmSnapshot) -> tuple[_Rows, _Rows]:
        return filtered(farm.machine_list, self.filter), filtered(farm.job_list, self.filter)

    def _list(
        self, title: str, rows: _Rows, shown: range, table: list[Text], width: int, remark: str
    ) -> list[Text]:
        """`table` ends with a line for each row of `shown`."""
        troubled = sum(row.urgency <= Urgency.WARNING for row in rows)
        heading = rule(
            title,
            width,
            position(shown, len(rows)) or str(len(rows)),
            Text(f"{troubled} in trouble" if troubled else "", "red"),
            self.filter_remark(),
            remark,
        )
        if not rows:
            return [
                heading,
                Text(" Nothing matches." if self.filter else "" if remark else f" {NO_JOBS}", QUIET),
            ]
        for place in shown:
            if rows[place].id == self._selection.id:
                table[place - shown.stop] = highlighted(table[place - shown.stop], width)
        return [heading, *table]

    def _explanations(self, machines: _Rows, jobs: _Rows) -> list[Explanation]:
        """The most urgent come first, and among those the selected row's."""
        rows = [row for row in (*jobs, *machines) if row.explanations]
        rows.sort(key=lambda row: row.id != self._selection.id)
        found = [explanation for row in rows for explanation in row.explanations]
        return sorted(found, key=lambda explanation: not explanation.urgency.is_trouble)


def _farm_lines(farm: FarmSnapshot, width: int, room: int) -> list[Text]:
    notices = list(map(notice_of, problems_without_row(farm.status.nodes, farm.status.problems)))
    lines = [
        line for notice in notices for line in note_lines(notice.text, notice.style, notice.fixes, width)
    ]
    if len(lines) <= room:
        return lines
    texts = [line for notice in notices for line in paragraph(notice.text, width, notice.style, "• ")]
    return [*shortened(texts, room - 1, width), Text("   Press P to read all problems.", QUIET)][:room]


def _ids(rows: _Rows) -> list[str]:
    return [row.id for row in rows]


def _unfinished_rows(jobs: _Rows) -> int:
    """Count the rows up to the last job that has not ended or is in trouble."""
    last = max((place for place, row in enumerate(jobs) if row.urgency <= Urgency.WAITING), default=0)
    return max(last + 1, min(len(jobs), _MIN_JOB_ROWS))


def _share(room: int, first: int, second: int) -> tuple[int, int]:
    """Give each list the rows that it wants, up to half of the room and what the other leaves."""
    for_first = max(1, min(first, max(room // 2, room - second)))
    return for_first, max(1, min(second, room - for_first))


def _notes(explanations: Sequence[Explanation], width: int, room: int) -> tuple[list[Text], bool]:
    """Return the explanations that fit in full, because a remedy comes last. Also return whether that is all of them."""
    if not explanations or room < 2:
        return [], not explanations
    lines, count = list[Text](), 0
    for explanation in explanations:
        wrapped = note_lines(explanation.text, explanation.style, explanation.fixes, width)
        if len(lines) + len(wrapped) >= room:
            lines = lines or shortened(
                paragraph(explanation.text, width, explanation.style, "• "), room - 1, width
            )
            break
        lines, count = lines + wrapped, count + 1
    has_all = count == len(explanations)
    remark = f"{len(explanations) - count} did not fit. Press P to read all problems."
    return [rule("Notes", width, Text("" if has_all else remark, QUIET)), *lines], has_all


def _events(farm: FarmSnapshot, width: int, room: int) -> list[Text]:
    """Return the newest events that fit in full, because a cause comes last."""
    lines: list[Text] = []
    for event in reversed(farm.status.events):
        wrapped = event_lines(event, width)
        if len(lines) + len(wrapped) >= room:
            break
        lines[:0] = wrapped
    return [rule("Events", width), *lines] if lines else []
