"""Draws the machines' transition tables into the design pages: `python -m tools.draw_tables`.

Each table stands between two comments that name it; a test fails if a page is stale.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Mapping
from enum import Enum
from pathlib import Path
from typing import Any

from mesh.gossip import states
from mesh.model.status import NodeState
from mesh.sched.state import end

DESIGN = Path(__file__).parent.parent / "docs" / "design"


def membership() -> str:
    return _table([None, *NodeState], states.MemberFact, states.TRANSITIONS)


def end_of_a_job() -> str:
    return _table(end.EndState, end.JobCondition, end.TRANSITIONS)


def _table(
    rows: Iterable[Enum | None], causes: Iterable[Enum], transitions: Mapping[Any, Enum | None]
) -> str:
    """A row for each state, a column for each cause; a dash where the cause cannot be."""
    causes = list(causes)
    lines = ["| | " + " | ".join(cause.value for cause in causes) + " |", "|---|" + "---|" * len(causes)]
    for state in rows:
        pairs = [(state, cause) for cause in causes]
        cells = [_name(transitions[pair]) if pair in transitions else "-" for pair in pairs]
        lines.append(f"| **{_name(state)}** | " + " | ".join(cells) + " |")
    return "\n".join(lines)


def _name(state: Enum | None) -> str:
    return "unknown" if state is None else str(state.value)


TABLES: dict[str, tuple[Path, Callable[[], str]]] = {
    "membership": (DESIGN / "gossip.md", membership),
    "end": (DESIGN / "scheduler.md", end_of_a_job),
}


def drawn(name: str, text: str) -> str:
    """The text with the named table as it is in the code. Raises ValueError if the text has no place for it."""
    page, draw = TABLES[name]
    begin, end = f"<!-- table: {name} -->\n", "\n<!-- end of table -->"
    head, found, rest = text.partition(begin)
    if not found or end not in rest:
        raise ValueError(f"{page.name} has no place for the table {name!r}")
    return head + begin + draw() + rest[rest.index(end) :]


def main() -> int:
    for name, (page, _) in TABLES.items():
        page.write_text(drawn(name, page.read_text()))
    return 0


if __name__ == "__main__":
    sys.exit(main())
