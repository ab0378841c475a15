"""The page that lists the kinds of problem."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from typing import Any

from mesh.model.problems.kind import ProblemKind
from mesh.model.problems.table import areas
from tools.reference.markdown import prose, table

_INTRODUCTION = """\
A problem says why something is not happening. `GET /v1/problems` lists them all, and `mesh jobs --json` has those of each job.
Scripts can rely on a problem's `kind`, while its words may change.

| Outlook | Meaning |
| --- | --- |
| `passes` | It ends by itself. |
| `needs-person` | It lasts until somebody acts. |
| `never` | What it waits for cannot happen, so somebody must change or replace the job. |

A routine problem is normal operation, or what a user has asked for."""


def page() -> Iterator[str]:
    yield "# Problems"
    yield _INTRODUCTION
    for title, kinds in areas().items():
        yield f"## {title}"
        yield table(("Kind", "Outlook", "Meaning", "Facts"), map(_row, kinds))


def _row(kind: ProblemKind[Any]) -> tuple[str, ...]:
    parameters = inspect.signature(kind.words).parameters.values()
    facts = (f"`{fact.name}`" for fact in parameters if fact.kind is fact.KEYWORD_ONLY)
    outlook = f"`{kind.outlook}`, routine" if kind.is_routine else f"`{kind.outlook}`"
    return f"`{kind.name}`", outlook, prose(kind.words.__doc__ or ""), ", ".join(facts)
