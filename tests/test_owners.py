"""Each record of a job has one owner: only the modules that its docstring names write its fields.

Others call a verb of the record (`job.work.adopt(spans)`), so whoever looks for the cause of a state reads one folder and
the record itself. Found in the syntax trees, also where a part of a record was first given a name.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from functools import cache
from itertools import pairwise
from pathlib import Path

import pytest

SCHED = Path(__file__).parent.parent / "mesh/sched"

CHANGING = {
    "add",
    "append",
    "clear",
    "discard",
    "extend",
    "insert",
    "pop",
    "popitem",
    "remove",
    "setdefault",
    "update",
}
"""Methods of Python's own containers that change them; those of ours are found in their classes."""
LOOKING = {"get", "values", "items", "setdefault"}
"""Methods that give out what is inside; all others make something new."""
WRAPPING = {"list", "sorted", "reversed", "enumerate"}

Names = dict[str, list[str]]
"""What a local name stands for."""


def classes(folder: str) -> Iterator[ast.ClassDef]:
    for path in sorted((SCHED / folder).glob("*.py")):
        yield from (node for node in ast.parse(path.read_text()).body if isinstance(node, ast.ClassDef))


def fields(record: ast.ClassDef) -> dict[str, str]:
    """Name -> type."""
    nodes = (node for node in ast.walk(record) if isinstance(node, ast.AnnAssign))
    return {
        node.target.id if isinstance(node.target, ast.Name) else node.target.attr: ast.unparse(
            node.annotation
        )
        for node in nodes
        if isinstance(node.target, ast.Name | ast.Attribute)
    }


def path_of(node: ast.AST) -> list[str]:
    """`job.stealing.likely_victims[site]` as its names, from the left; nothing for what is newly made."""
    if isinstance(node, ast.Name):
        return [node.id]
    if isinstance(node, ast.Subscript):
        return path_of(node.value)
    if isinstance(node, ast.Attribute):
        return [*path_of(node.value), node.attr]
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in LOOKING:
        return path_of(node.func.value)
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id in WRAPPING:
        return path_of(node.args[0])
    return []


def named(function: ast.AST) -> Names:
    """The names that parts of records are given in a function, its arguments by their types."""
    names: Names = {}
    for node in ast.walk(function):
        if isinstance(node, ast.arg) and node.annotation is not None:
            kind = ast.unparse(node.annotation).removesuffix(" | None")
            names[node.arg] = ["job"] if kind == "Job" else [kind]
        elif isinstance(node, ast.Assign):
            given = [(target, node.value) for target in node.targets]
        elif isinstance(node, ast.NamedExpr):
            given = [(node.target, node.value)]
        elif isinstance(node, ast.For | ast.comprehension):
            given = [(node.target, node.iter)]
        else:
            continue
        if isinstance(node, ast.arg):
            continue
        for target, value in given:
            path = path_of(value)
            for part in target.elts if isinstance(target, ast.Tuple) else [target]:
                if isinstance(part, ast.Name) and path and path[0] != part.id:
                    names[part.id] = ["job"] if path[-1] == "jobs" else path
    return names


def spelt_out(path: list[str], names: Names) -> list[str]:
    """The same path with what its first name stands for."""
    for _ in names:
        if not path or path[0] not in names:
            break
        path = [*names[path[0]], *path[1:]]
    return path


def written(tree: ast.AST, changing: set[str]) -> Iterator[tuple[int, list[str]]]:
    """(line, path) of all that is assigned, deleted, or told to change."""
    functions = [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)]
    for function in functions or [tree]:
        names = named(function)
        for node in ast.walk(function):
            found: list[str] = []
            if isinstance(node, ast.Attribute | ast.Subscript) and not isinstance(node.ctx, ast.Load):
                found = path_of(node)
            elif isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute):
                found = path_of(node.func.value) if node.func.attr in changing else []
            if found:
                yield node.lineno, spelt_out(found, names)


@cache
def verbs() -> set[str]:
    """Methods of the scheduler's data that change what they belong to."""
    return {
        method.name
        for folder in ("ledger", "state")
        for one in classes(folder)
        for method in one.body
        if isinstance(method, ast.FunctionDef)
        and any(path[0] == "self" for _, path in written(method, CHANGING))
    }


def owners(record: ast.ClassDef) -> list[str] | None:
    """Folders or modules that may write in it; None where it does not say."""
    said = re.search(r"Written by (.*)\.$", ast.get_docstring(record) or "", re.MULTILINE)
    return re.findall(r"`(\w+)`", said[1]) if said else None


STATE = {one.name: one for one in classes("state")}
PARTS = {kind: name for name, kind in fields(STATE["Job"]).items() if kind in STATE} | {"Job": "job"}
"""Records that a job consists of, and the name of each there."""
OWNERS = {PARTS.get(kind, kind): found for kind, one in STATE.items() if (found := owners(one)) is not None}
FIELDS = {
    PARTS.get(kind, kind): fields(one).keys() - OWNERS.keys()
    for kind, one in STATE.items()
    if PARTS.get(kind, kind) in OWNERS
}


def trespasses(source: str, home: str) -> list[str]:
    """What a module in the folder `home` writes and does not own."""
    return [
        f"line {line}: {'.'.join(path)} is written by {OWNERS[record]} alone"
        for line, path in written(ast.parse(source), CHANGING | verbs())
        for record, field in pairwise(path)
        if record in OWNERS and field in FIELDS[record] and home not in OWNERS[record]
    ]


@pytest.mark.parametrize(
    "source",
    [
        "job.stealing.peer_pace = 1.0",
        "del job.stealing.likely_victims[site]",
        "a, job.stealing.likely_victims_at = 1, 2",
        "job.stealing.granted_to[thief].remove_all(spans)",  # a method of ours that changes
        "job.facts.pardon(nodes)",
        "claim = job.stealing.granted_to.get(thief)\nclaim.add_all(spans)",
        "for thief, spans in list(job.stealing.granted_to.items()):\n    spans.clear()",
        "def stop(run: Run) -> None:\n    run.stop = 0",
        "def find(self) -> None:\n    for one in self._core.jobs.values():\n        one.edits.join(edits)",
    ],
)
def test_who_writes_in_anothers_record_is_found(source: str) -> None:
    assert trespasses(source, "storage")


def test_owners_and_who_calls_a_verb_or_only_looks_may() -> None:
    assert OWNERS["stealing"] == ["stealing"]
    assert not trespasses("job.stealing.peer_pace = 1.0", "stealing")
    assert not trespasses(
        "job.stealing.clear()\nx = job.stealing.peer_pace\njob.work.adopt(spans)", "storage"
    )
    assert not trespasses("spans = job.work.owned.copy()\nspans.clear()", "storage"), "it is a copy"


@pytest.mark.parametrize("path", sorted(SCHED.rglob("*.py")), ids=lambda path: str(path.relative_to(SCHED)))
def test_a_record_is_written_by_its_owner(path: Path) -> None:
    home = path.relative_to(SCHED).parts[0].removesuffix(".py")
    assert home in ("ledger", "state") or not trespasses(path.read_text(), home), path
