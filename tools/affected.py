"""Chooses the tests for `make check`: those that can reach a changed file, and those of its package."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable
from pathlib import Path, PurePosixPath

from tools.testing.imports import ImportGraph
from tools.testing.suites import END_TO_END, ROOT, folder_of

_SLOW = ("system", *END_TO_END)
"""A file in these folders of tests/ runs only if it has changed itself."""
_RENAMED = {"system": "system_layer", "web": "server"}
"""The packages of mesh/ whose tests are in a folder of another name."""


def changed_files(since: str, root: Path = ROOT) -> list[str]:
    """The files that differ from a commit, including new and deleted ones. Exits if git does not know the commit."""
    names: list[str] = []
    for words in (
        ("diff", "--name-only", "--no-renames", "-z", since, "--"),
        ("ls-files", "-oz", "--exclude-standard"),
    ):
        done = subprocess.run(("git", *words), cwd=root, stdout=subprocess.PIPE, text=True, check=False)
        if done.returncode:
            raise SystemExit(
                f"The changes since {since} cannot be listed. Name a commit, as in `make check SINCE=main~3`."
            )
        names += filter(None, done.stdout.split("\0"))
    return names


def choose_tests(changed: Iterable[str], root: Path = ROOT) -> list[str]:
    """Return the affected test files, those nearest to the change first. Paths are relative to `root`."""
    changed = set(changed)
    deleted = [file for file in changed if file.endswith(".py") and not (root / file).exists()]
    graph = ImportGraph(root, deleted)
    modules = {module for file in changed for module in _modules_for(file, graph)}
    distances: dict[str, int] = {}
    for test in filter(_is_test, graph.files):
        if test in changed:
            distances[test] = 0
        elif folder_of(test) in _SLOW:
            continue
        elif any(_belongs_to(test, PurePosixPath(file)) for file in changed if not _is_test(file)):
            distances[test] = 1
        elif modules:
            reached = graph.distances(test)
            if found := modules & reached.keys():
                distances[test] = min(reached[module] for module in found)
    return sorted(distances, key=lambda test: distances[test])


def _is_test(file: str) -> bool:
    return file.startswith("tests/") and PurePosixPath(file).match("test_*.py")


def _modules_for(file: str, graph: ImportGraph) -> list[str]:
    """A data file of the product, such as a template, stands for the modules beside it."""
    if file.endswith(".py"):
        return [file]
    if file.startswith("mesh/"):
        folder = PurePosixPath(file).parent
        return [module for module in graph.files if PurePosixPath(module).parent == folder]
    return []


def _belongs_to(test: str, changed: PurePosixPath) -> bool:
    """Whether a test's location ties it to a changed file, which it need not import."""
    top, *folders = changed.parent.parts or ("",)
    if changed.name in ("conftest.py", "pyproject.toml", "constraints.txt"):
        return PurePosixPath(test).is_relative_to(changed.parent)
    if changed.suffix == ".md":
        return folder_of(test) == "docs"
    if top == "tests":
        return folder_of(test) in folders[:1]
    if top == "mesh":
        checks_all_packages = test.count("/") == 1
        if checks_all_packages:
            return changed.suffix == ".py"
        return folder_of(test) in (_RENAMED.get(folder, folder) for folder in folders)
    return False
