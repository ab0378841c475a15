"""Draws the machines' transition tables into ARCHITECTURE.md: `python -m tools.draw_tables`.

Each table stands between two comments that name it; a test fails where the document is not current.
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

DOCUMENT = Path(__file__).parent.parent / "ARCHITECTURE.md"


def membership() -> str:
    return _table([None, *NodeState], states.Fact, states.TRANSITIONS)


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


TABLES: dict[str, Callable[[], str]] = {"membership": membership, "end": end_of_a_job}


def drawn(document: str) -> str:
    """The document with every table as it is in the code. Raises ValueError where a place is missing."""
    for name, draw in TABLES.items():
        begin, end = f"<!-- table: {name} -->\n", "\n<!-- end of table -->"
        head, found, rest = document.partition(begin)
        if not found or end not in rest:
            raise ValueError(f"ARCHITECTURE.md has no place for the table {name!r}")
        document = head + begin + draw() + rest[rest.index(end) :]
    return document


def main() -> int:
    DOCUMENT.write_text(drawn(DOCUMENT.read_text()))
    return 0


if __name__ == "__main__":
    sys.exit(main())
