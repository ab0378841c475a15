"""Chooses the tests for `make check`: those of the packages that a change touches."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path, PurePosixPath

ROOT = Path(__file__).parents[1]
_SLOW = ("system", "journeys", "integration", "security")
"""A file in these folders of tests/ runs only if it has changed itself."""
_RENAMED = {"system": "system_layer"}
"""The packages of mesh/ whose tests are in a folder of another name."""


def changed_files(since: str = "HEAD", root: Path = ROOT) -> list[str]:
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
    tests = [PurePosixPath(file.relative_to(root).as_posix()) for file in root.glob("tests/**/test_*.py")]
    quick = {test: (root / test).read_text("utf-8") for test in tests if test.parts[1] not in _SLOW}
    paths = set(map(PurePosixPath, changed))
    chosen = paths.intersection(tests).union(*(_affected_by(path, quick) for path in paths))
    return sorted(map(str, chosen))


def _affected_by(path: PurePosixPath, quick: dict[PurePosixPath, str]) -> Iterator[PurePosixPath]:
    def in_folder(name: str) -> list[PurePosixPath]:
        return [test for test in quick if test.parts[1] == name]

    if path.suffix == ".md":
        yield from in_folder("docs")
    if path.suffix != ".py":
        return
    if path.name == "conftest.py":
        yield from (test for test in quick if test.is_relative_to(path.parent))
    if path.parts[0] == "mesh":
        yield from (test for test in quick if len(test.parts) == 2)  # the rules for all packages
        if own := in_folder(_RENAMED.get(path.parts[1], path.parts[1])):
            yield from own
            return
    # Other code has no folder of tests, so its tests are those that import it.
    module = path.parent if path.stem == "__init__" else path.with_suffix("")
    package, name = re.escape(".".join(module.parent.parts)), re.escape(module.name)
    pattern = re.compile(rf"(from|import) {package}\.{name}\b|from {package} import (\([^)]*|.*)\b{name}\b")
    yield from (test for test, source in quick.items() if pattern.search(source))
