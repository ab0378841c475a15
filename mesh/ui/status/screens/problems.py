"""Every problem of the farm, with its fixes."""

from __future__ import annotations

from collections.abc import Sequence

from rich.text import Text

from mesh.model.problems.problem import Problem
from mesh.model.status import farm_and_job_problems
from mesh.ui.pieces import QUIET
from mesh.ui.problems import notice_of
from mesh.ui.status.farm import FarmSnapshot, matches
from mesh.ui.status.lines import highlighted, note_lines, position, rule
from mesh.ui.status.screens.base import ListWindow, RowSelection, StatusScreen

_USUAL_LINES = 4
"""A problem's lines, for the size of a page."""


class ProblemsScreen(StatusScreen):
    """Nothing is selected at first. Only the visible problems are formatted, because a film can have thousands."""

    HAS_FILTER = True

    def __init__(self) -> None:
        super().__init__()
        self._selection, self._window = RowSelection(), ListWindow()

    def problems(self, farm: FarmSnapshot) -> Sequence[Problem]:
        selected = self._listed(farm).get(self._selection.id)
        return (selected,) if selected else ()

    def move(self, farm: FarmSnapshot, rows: int) -> None:
        self._selection.move(list(self._listed(farm)), rows)

    def select_match(self, farm: FarmSnapshot) -> None:
        self._selection.select(list(self._listed(farm)), 0)

    def draw(self, farm: FarmSnapshot, width: int, height: int) -> list[Text]:
        listed = self._listed(farm)
        ids, self.page_rows = list(listed), max(1, height // _USUAL_LINES)
        shown = self._window.show(ids, self._selection.id, self.page_rows)
        blocks = [self._block(ids[place], listed[ids[place]], width) for place in shown]
        while len(blocks) > 1 and sum(map(len, blocks)) >= height:
            if ids[shown[-1]] == self._selection.id:
                shown, blocks = shown[1:], blocks[1:]
            else:
                shown, blocks = shown[:-1], blocks[:-1]
        heading = rule("Problems", width, position(shown, len(ids)) or str(len(ids)), self.filter_remark())
        return [heading, *([line for block in blocks for line in block] or [Text(" None.", QUIET)])]

    def _block(self, key: str, problem: Problem, width: int) -> list[Text]:
        notice = notice_of(problem)
        first, *rest = note_lines(notice.text, notice.style, notice.fixes, width)
        return [highlighted(first, width) if key == self._selection.id else first, *rest]

    def _listed(self, farm: FarmSnapshot) -> dict[str, Problem]:
        problems = farm_and_job_problems(farm.status.problems, (row.record for row in farm.job_list))
        return {
            f"{problem.kind} {problem.subject.id} {problem.short} {[fix.command for fix in problem.fixes]}": problem
            for problem in problems
            if matches(f"{problem.subject.name} {problem.kind} {problem.sentence}", self.filter)
        }
