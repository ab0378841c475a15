"""Decides whether a POV-Ray scene can do without library folders, so that nodes of 0.4.0 can still render it."""

from __future__ import annotations

import os
import re
import string
from bisect import bisect_left
from collections.abc import Collection, Sequence
from pathlib import Path, PurePath

from mesh.engines.command.scenes.scan import UnreadableEdit, read_document

_TEXT = re.compile(r'(?="([^"\n]{1,1000})")')
"""Overlapping, so that a single quotation mark in a comment hides nothing."""
_INCLUDE = re.compile(r'#\s*include\b\s*(?:"([^"\n\0]*)")?')


def may_search(scene: Path, libraries: Sequence[str], uploaded: Collection[str]) -> bool:
    """Return False only if no text in the scene or its includes can be, or begin, the name of a file in a library."""
    names = {
        Path(file).relative_to(folder).as_posix().lower()
        for folder in libraries
        for file in uploaded
        if Path(file).is_relative_to(folder)
    }
    # A computed name may begin with the frame's number.
    ordered = sorted(names | {name.lstrip(string.digits) for name in names})

    def begins_a_name(text: str) -> bool:
        at = bisect_left(ordered, text)
        return at < len(ordered) and ordered[at].startswith(text)

    queue, seen = [str(scene)], {str(scene)}
    while queue:
        try:
            source = read_document(queue.pop()).decode(errors="replace")
        except UnreadableEdit:
            return True
        texts = (re.sub(r"[\\/]+", "/", text).removeprefix("./").lower() for text in _TEXT.findall(source))
        if any(map(begins_a_name, texts)):
            return True
        for name in _INCLUDE.findall(source):
            file = os.path.normpath(scene.parent / name)
            if file in uploaded:
                queue += {file} - seen
                seen.add(file)
            elif not name or PurePath(name).name != name or os.path.lexists(file):
                return True  # it is not a standard include, and its content is unknown
    return False
