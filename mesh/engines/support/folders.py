"""Lists the files in a folder that is to be uploaded."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterable, Iterator

from mesh.errors import marked
from mesh.model.litter import is_litter


def walk_files(folder: str, left_out: Callable[[str], None], *, hidden: bool = False) -> Iterator[str]:
    """Yield the regular files below `folder`, without litter.

    `left_out` is called with each folder that is a link or cannot be read.
    """
    try:
        with os.scandir(folder) as listing:
            wanted = (it for it in listing if (hidden or it.name[0] != ".") and not is_litter(it.name))
            entries = sorted(wanted, key=lambda it: it.name)
    except OSError:
        left_out(folder)
        return
    for entry in entries:
        if os.path.isfile(entry) if entry.is_symlink() else entry.is_file():  # only links cost a system call
            yield entry.path
        elif entry.is_symlink() and os.path.isdir(entry):
            left_out(entry.path)
    for entry in entries:
        if entry.is_dir(follow_symlinks=False):
            yield from walk_files(entry.path, left_out, hidden=hidden)


def left_out_notes(folders: Iterable[str], uploaded: Collection[str]) -> Iterator[str]:
    for folder in dict.fromkeys(folders):
        if not any(file.startswith(folder + os.sep) for file in uploaded):
            yield marked(
                "{folder} is not uploaded, because it is a link or cannot be read. To upload a link, name it with --with",
                folder=folder,
            )
