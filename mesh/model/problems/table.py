"""All kinds of problem. They are found in the files of `kinds`, so that a new area needs no entry here."""

from __future__ import annotations

import pkgutil
from functools import cache
from importlib import import_module
from typing import Any

from mesh.model.problems import kinds
from mesh.model.problems.kind import ProblemKind


@cache
def areas() -> dict[str, tuple[ProblemKind[Any], ...]]:
    """Return the kinds of each file, by the first line of its docstring."""
    found = {}
    for entry in pkgutil.iter_modules(kinds.__path__):
        module = import_module(f"{kinds.__name__}.{entry.name}")
        declared = (value for value in vars(module).values() if isinstance(value, ProblemKind))
        title = (module.__doc__ or entry.name).splitlines()[0].rstrip(".")
        found[title] = tuple(kind for kind in declared if kind.words.__module__ == module.__name__)
    return found


def all_kinds() -> dict[str, ProblemKind[Any]]:
    return {kind.name: kind for declared in areas().values() for kind in declared}
