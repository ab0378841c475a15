"""Finds the job files that the scan of a watched folder passes over. It reads the folder, so only `mesh doctor` calls it."""

from __future__ import annotations

import os
import re
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path

from mesh.config.watch import OTHER_TOML, WatchConfig
from mesh.model.doctor import CheckResult, warned
from mesh.model.litter import is_litter
from mesh.model.words import harmless

_MAX_ENTRIES = 50_000
"""A project may hold millions of frames. The upper folders are read first."""
_MAX_READ = 16_384
_NAME = re.compile(r"\.(toml|tml|tom|tmol|txt|job|ini|cfg)\s*$|\.toml\.rtf$", re.IGNORECASE)
_CONTENT = re.compile(rb"""^\s*(\[\[job\]\]|file\s*=\s*["'])""", re.MULTILINE)
_OF_TOOLS = (".git", ".svn", ".mesh", ".stversions", ".snapshot", ".Trash")


def check_ignored_files(watch: WatchConfig) -> Iterator[CheckResult]:
    """Report the first file for each reason. Its path is relative, because another machine may be asking."""
    root, reasons = Path(watch.folder).expanduser(), set()
    for file in islice(_entries(root), _MAX_ENTRIES):
        if not _NAME.search(file.name) or file.name in OTHER_TOML:
            continue
        found = _why_ignored(root, file, watch.depth)
        if found and found[0] not in reasons and _looks_like_job_file(file):
            reason, fix = found
            reasons.add(reason)
            name = harmless(file.relative_to(root.parent).as_posix())
            yield warned("watch", f"{name} looks like a job file, but is ignored because {reason}.", fix)


def _entries(root: Path) -> Iterator[Path]:
    """A link to a folder is followed only one level, so a cycle of links ends."""
    folders = deque([root])
    while folders:
        folder = folders.popleft()
        is_link = folder != root and os.path.islink(folder)
        with suppress(OSError), os.scandir(folder) as listing:  # the watcher reports what it cannot read
            for entry in listing:
                if is_litter(entry.name) or entry.name.startswith(_OF_TOOLS):
                    continue
                if not is_link and os.path.isdir(entry):
                    folders.append(Path(entry))
                yield Path(entry)


def _why_ignored(root: Path, file: Path, depth: int) -> tuple[str, str] | None:
    """Return the reason and its fix. These are the rules of `FolderScanner`."""
    parts = file.relative_to(root).parts
    if any(part.startswith(".") for part in parts):
        return "its name or its folder's starts with a dot", "Remove the dot."
    if not file.name.lower().endswith(".toml"):
        return "its name does not end in .toml", "Rename it."
    if os.path.islink(file) or (file.parent != root and os.path.islink(file.parent)):
        return "it is reached through a link", "Put the file itself into the watched folder."
    if (level := len(parts) - 1) > depth:
        fix = f"Move it up, or set `depth = {level}` under [[watch]] in mesh.toml and restart the node."
        return f"it is deeper than `depth = {depth}` allows", fix
    return None


def _looks_like_job_file(file: Path) -> bool:
    with suppress(OSError):
        if file.is_file():
            with file.open("rb") as stream:
                return bool(_CONTENT.search(stream.read(_MAX_READ)))
    return False
