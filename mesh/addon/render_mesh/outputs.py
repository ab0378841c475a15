# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds out whether an animation would take files from the unfinished job of another file or scene. It does not use Blender.

The farm knows only the names of jobs, so the add-on records which scenes it has sent to each output.
"""

import hashlib
import json
import os
import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import NamedTuple

from .frames import share_frames
from .words import UNDER_WAY

_MAX_WRITERS = 20
_ENDINGS = re.compile(r"\.?\{[^{}/\\]*\}$|\.\w+$")
"""Such as `.png`, or `{_L.png,_R.png}` for a stereo scene."""


class Writer(NamedTuple):
    blend: str
    scene: str
    name: str
    frames: str
    """A frame set. It is empty for a movie, which is one file."""
    request: str = ""

    def may_have_sent(self, job: dict) -> bool:
        """A job's name may end in that of its scene, and a movie's job is named after its file."""
        has_name = f"{job['name']}-".startswith(f"{self.name}-") or not self.frames
        return has_name and share_frames(self.frames, job["frames"])


class Output:
    def __init__(self, folder: str, path: str) -> None:
        """`path` is that of a movie, or the frames' pattern without its extension. The records are kept in `folder`."""
        self.path = path
        self._file = os.path.join(folder, f"{hashlib.sha256(os.fsencode(_key(path))).hexdigest()}.output")

    def record(self, writer: Writer) -> None:
        writers = [writer, *self._writers()][:_MAX_WRITERS]
        with suppress(OSError):  # the names of the jobs then decide
            os.makedirs(os.path.dirname(self._file), exist_ok=True)
            with open(self._file, "w", encoding="ascii") as file:
                json.dump(writers, file)

    def rival(self, new: Writer, jobs: Iterable[dict], is_under_way: Callable[[str], bool]) -> str:
        """Return the name of the job that `new` would displace, if it is another scene's. The node's status may lag, so
        `is_under_way` is asked about each request."""
        writers = self._writers()
        others = [writer for writer in writers if (writer.blend, writer.scene) != (new.blend, new.scene)]
        for other in others:
            if share_frames(other.frames, new.frames) and is_under_way(other.request):
                return other.name
        for job in jobs:
            is_due = job.get("delivery") in UNDER_WAY and job["state"] != "cancelled"
            if (
                is_due
                and job.get("destination")
                and self._is_at(job["destination"])
                and share_frames(job["frames"], new.frames)
            ):
                author = next((writer for writer in (*writers, new) if writer.may_have_sent(job)), None)
                if author is None or author in others:
                    return job["name"]
        return ""

    def _is_at(self, destination: str) -> bool:
        return _key(self.path) in (_key(destination), _key(_ENDINGS.sub("", destination)))

    def _writers(self) -> list[Writer]:
        """Newest first."""
        with suppress(OSError, ValueError, TypeError), open(self._file, encoding="ascii") as file:
            return [Writer(*fields) for fields in json.load(file)]
        return []


def in_subfolder(path: str, name: str) -> str:
    """`//render/shot_` becomes `//render/NAME/shot_`."""
    cut = max(path.rfind("/"), path.rfind("\\")) + 1
    return f"{path[:cut]}{name}/{path[cut:]}"


def _key(path: str) -> str:
    return os.path.normcase(os.path.realpath(path))
