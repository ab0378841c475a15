# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds out whether an animation would take files from the unfinished job of another file or scene. It does not use Blender.

The farm knows only the names of jobs, so the add-on records which scene it has last sent to each output.
"""

import hashlib
import json
import os
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import NamedTuple

from .frames import share_frames
from .words import UNDER_WAY


class Writer(NamedTuple):
    blend: str
    scene: str
    name: str
    frames: str
    """A frame set. It is empty for a movie, which is one file."""
    request: str = ""


class Output:
    def __init__(self, folder: str, path: str) -> None:
        """`path` is that of a movie, or the frames' pattern without its extension. The records are kept in `folder`."""
        self.path = path
        self._file = os.path.join(folder, f"{hashlib.sha256(os.fsencode(_key(path))).hexdigest()}.output")

    def record(self, writer: Writer) -> None:
        with suppress(OSError):  # the names of the jobs then decide
            os.makedirs(os.path.dirname(self._file), exist_ok=True)
            with open(self._file, "w", encoding="ascii") as file:
                json.dump(writer, file)

    def rival(self, new: Writer, jobs: Iterable[dict], is_under_way: Callable[[str], bool]) -> str:
        """Return the name of the job that `new` would displace, if it is another scene's. The node's status may lag, so
        `is_under_way` is asked about the last request."""
        last = self._last() or new
        is_other = (last.blend, last.scene) != (new.blend, new.scene)
        if is_other and is_under_way(last.request) and share_frames(last.frames, new.frames):
            return last.name
        for job in jobs:
            is_due = job.get("delivery") in UNDER_WAY and job["state"] != "cancelled"
            if is_due and job.get("destination") and self._is_at(job["destination"]):
                is_own = not is_other and (job["name"] + "-").startswith((f"{last.name}-", f"{new.name}-"))
                # A movie's job is named after its file.
                if not (is_own or (not new.frames and not is_other)) and share_frames(
                    job["frames"], new.frames
                ):
                    return job["name"]
        return ""

    def _is_at(self, destination: str) -> bool:
        return _key(self.path) in (_key(destination), _key(os.path.splitext(destination)[0]))

    def _last(self) -> Writer | None:
        with suppress(OSError, ValueError, TypeError), open(self._file, encoding="ascii") as file:
            return Writer(*json.load(file))
        return None


def in_subfolder(path: str, name: str) -> str:
    """`//render/shot_` becomes `//render/NAME/shot_`."""
    cut = max(path.rfind("/"), path.rfind("\\")) + 1
    return f"{path[:cut]}{name}/{path[cut:]}"


def _key(path: str) -> str:
    return os.path.normcase(os.path.realpath(path))
