"""Chooses the tests for `make check`: those of the packages that a change touches."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path, PurePosixPath

ROOT = Path(__file__).parents[1]
_SLOW = ("system", "journeys", "integration", "security")
"""A file in these folders of tests/ runs only if it has changed itself."""
_RENAMED = {"system": "system_layer"}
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
    """Paths are relative to `root`."""
    sources = {
        PurePosixPath(file.relative_to(root).as_posix()): file.read_text("utf-8")
        for folder in ("tests", "tools")
        for file in (root / folder).rglob("*.py")
    }
    tests = {path for path in sources if path.parts[0] == "tests" and path.name.startswith("test_")}
    quick = {test for test in tests if test.parts[1] not in _SLOW}
    paths = set(map(PurePosixPath, changed))
    chosen, helpers = paths & tests, []
    for path in paths - tests:
        folders = {test for test in quick if test.parts[1] in _folders_for(path)}
        chosen |= folders
        if path.name == "conftest.py":
            chosen |= {test for test in quick if test.is_relative_to(path.parent)}
        elif path.suffix == ".py" and not (folders and path.parts[0] == "mesh"):
            helpers.append(path)
        if path.suffix == ".py" and path.parts[0] == "mesh":
            chosen |= {test for test in quick if len(test.parts) == 2}  # the rules for all packages
    # Other code has no folder of tests, so its tests are those that import it, directly or through a helper.
    for helper in helpers:  # the list grows
        importers = set(_importers(helper, sources))
        chosen |= importers & quick
        helpers += importers - tests - set(helpers)
    return sorted(map(str, chosen))


def _folders_for(path: PurePosixPath) -> list[str]:
    if path.suffix == ".md":
        return ["docs"]
    if path.parts[0] == "mesh":
        return [_RENAMED.get(name, name) for name in path.parts[1:-1]]
    return list(path.parts[1:2]) if path.parts[0] == "tests" and len(path.parts) > 2 else []


def _importers(path: PurePosixPath, sources: Mapping[PurePosixPath, str]) -> Iterator[PurePosixPath]:
    module = (path.parent if path.stem == "__init__" else path.with_suffix("")).parts
    whole, package, name = (re.escape(".".join(parts)) for parts in (module, module[:-1], module[-1:]))
    pattern = re.compile(rf"(from|import) {whole}\s|from {package} import (\([^)]*|.*)\b{name}\b")
    return (file for file, source in sources.items() if module[-1] in source and pattern.search(source))
