"""Orders test files by how recently their subjects have changed, so that a slow CI run leaves out the least relevant.

A test that starts a real node can reach every package. Its subjects are therefore only the packages that it or its helpers
import, those that its name or docstring mentions, and its own code.
"""

from __future__ import annotations

import math
import re
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path, PurePosixPath

from tools.testing.imports import ImportGraph
from tools.testing.suites import ROOT

_MAX_COMMITS = 300


def recently_changed_first(files: Iterable[str], root: Path = ROOT) -> list[str]:
    """Without git history, the order stays as it is."""
    ages = _ages(root)
    graph = ImportGraph(root)

    def ages_of_subjects(file: str) -> list[float]:
        used = graph.distances(file, follow=lambda name: not name.startswith("mesh/"))
        subjects = set(map(_subject, used))
        words = _describing_words(root, file)
        subjects.update(subject for subject in ages if _singular(PurePosixPath(subject).name) in words)
        # If two files share their newest subject, the next one decides.
        return [*sorted(ages[subject] for subject in subjects if subject in ages), math.inf]

    return sorted(files, key=ages_of_subjects)


def _ages(root: Path) -> dict[str, int]:
    """How many commits ago each subject last changed."""
    if not shutil.which("git"):
        return {}
    command = ("git", "log", f"--max-count={_MAX_COMMITS}", "--name-only", "--format=%x00", "--")
    log = subprocess.run(
        (*command, "mesh", "tests", "tools"), cwd=root, capture_output=True, text=True, check=False
    )
    ages: dict[str, int] = {}
    for age, commit in enumerate(log.stdout.split("\0")):
        for file in filter(None, commit.splitlines()):
            ages.setdefault(_subject(file), age)
    return ages


def _subject(file: str) -> str:
    """A file of the product stands for its package, such as mesh/gossip or mesh/engines/blender."""
    folders = PurePosixPath(file).parent.parts
    if folders[0] != "mesh" or len(folders) == 1:
        return file
    is_one_unit = folders[1] in ("addon", "web")
    return "/".join(folders[: 2 if is_one_unit else 3])


def _describing_words(root: Path, file: str) -> set[str]:
    """The words of a test file's name, of its subfolder, and of its docstring's first line."""
    name = file.split("/", 2)[-1]
    summary = (root / file).read_text("utf-8").partition("\n")[0]
    text = f"{name} {summary}".lower().replace("-", "")
    return set(map(_singular, re.findall("[a-z0-9]+", text)))


def _singular(word: str) -> str:
    return word.removesuffix("s")
