"""Version folders: each submission with `--new-version` writes to the next free one, such as `out/v003`."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import lru_cache
from pathlib import Path

from mesh.jobs.results.outputs import DEFAULT_FOLDER, UnwritableFolder, name_key, names_folder
from mesh.system.path_faults import why_unwritable

_VERSION = re.compile(r"v(\d{1,9})", re.IGNORECASE | re.ASCII)


def versions_folder(output: str | None) -> Path:
    """Return the folder that holds the version folders of `-o output`."""
    return _split(output)[0]


def existing_versions(output: str | None) -> list[str]:
    """Return the names of the version folders for `-o output`, the newest first."""
    with suppress(OSError):
        found = filter(None, map(_VERSION.fullmatch, os.listdir(versions_folder(output))))
        return [one[0] for one in sorted(found, key=lambda one: -int(one[1]))]
    return []


def with_versions(folder: Path) -> list[Path]:
    """Return an output folder, followed by its other versions, the newest first, and then the folder that holds them."""
    parent = folder.parent if _VERSION.fullmatch(folder.name) else folder
    versions = (parent / version for version in existing_versions(f"{parent}{os.sep}"))
    return list(dict.fromkeys((folder, *versions, parent)))


def next_version(
    output: str | None, *, reserve: bool = True, is_taken: Callable[[str], bool] = lambda _: False
) -> str:
    """Return the name of the next version folder for `-o output`, such as `v003`. Raises UnwritableFolder.

    With `reserve` the folder is created. Only one caller can do that, also on NFS and SMB, so no two get the same version.
    """
    folder = versions_folder(output)
    try:
        names = os.listdir(folder) if folder.exists() else []
        number = max((int(found[1]) for found in map(_VERSION.fullmatch, names) if found), default=0) + 1
        while is_taken(version := f"v{number:03d}") or (reserve and not _create(folder / version)):
            number += 1
    except OSError as error:
        raise UnwritableFolder(folder=folder, reason=why_unwritable(folder, error.strerror)) from error
    return version


def in_version(output: str | None, version: str) -> str:
    """Put the version folder before the file name: `out/shot.####` becomes `out/v003/shot.####`, and `out` becomes `out/v003/`.
    This also works for the path of a movie."""
    folder, name = _split(output)
    return os.path.join(folder, version, name)


def without_versions(folder: Path) -> Path:
    """Return the path without its version folders, which is the same for all versions of an output."""
    return Path(*(part for part in folder.parts if not _VERSION.fullmatch(part)))


@lru_cache(maxsize=4096)
def shot_key(output: str) -> str:
    """Return a text that is the same for all versions of an output file or pattern."""
    return name_key(str(without_versions(Path(output).parent) / Path(output).name))


def versions_of(folder: Path) -> Iterator[Path]:
    """Yield the folder's place in each existing version, such as `out/v002/passes` for `out/passes`. Raises OSError."""
    for parent in (folder, *folder.parents[:2]):
        for version in filter(_VERSION.fullmatch, os.listdir(parent)):
            yield parent / version / without_versions(folder.relative_to(parent))


def version_numbers(folder: Path) -> list[int]:
    """Return the numbers of the version folders in a path."""
    return [int(found[1]) for found in map(_VERSION.fullmatch, folder.parts) if found]


def _split(output: str | None) -> tuple[Path, str]:
    path = Path(output or DEFAULT_FOLDER)
    return (path, "") if names_folder(output) else (path.parent, path.name)


def _create(folder: Path) -> bool:
    folder.parent.mkdir(parents=True, exist_ok=True)
    try:
        folder.mkdir()
    except FileExistsError:
        return False
    return True
