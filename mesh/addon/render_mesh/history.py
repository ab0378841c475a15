# SPDX-License-Identifier: GPL-3.0-or-later
"""Which jobs were sent of a scene from this computer. The mesh knows names alone, and every project has its `scene.blend`. Knows
nothing of Blender."""

import hashlib
import json
import os
from contextlib import suppress
from typing import NamedTuple

from .arrived import still_hold
from .movie_frames import MovieFrames


class Take(NamedTuple):
    """The scene at the moment at which a button was pressed."""

    time: float
    cameras: list
    """Pairs of a frame and the name of the camera that is active from then on, in order."""
    stamp: list | None = None
    """That of the .blend, if it held the scene."""

    def camera_at(self, frame: int) -> str:
        return next((name for first, name in reversed(self.cameras) if first <= frame), self.cameras[0][1])


class History:
    def __init__(self, folder, blend, scene, take=None):
        """Of the scene of this name in the file `blend`; it is kept in `folder`. The jobs that are added show `take`."""
        self.take = take
        self._blend = blend
        self._file = os.path.join(folder, hashlib.sha256(os.fsencode(f"{blend}\0{scene}")).hexdigest())

    def add(self, job, stamps=None):
        """`stamps` are those of all files that its pictures depend on, where these are known."""
        with suppress(OSError):  # the job is rendered all the same
            os.makedirs(os.path.dirname(self._file), exist_ok=True)
            with open(self._file, "a", encoding="ascii") as file:
                file.write(f"{job}\n")
            if self.take:
                with open(f"{self._file}.takes", "a", encoding="ascii") as file:
                    file.write(json.dumps([job, *self.take]) + "\n")
            if stamps:
                before, jobs = self._newest()
                with open(f"{self._file}.json", "w", encoding="ascii") as file:
                    json.dump([stamps, [job, *jobs] if before == stamps else [job]], file)

    def movie_frames(self, folder: str) -> MovieFrames:
        key = hashlib.sha256(os.fsencode(os.path.normpath(folder))).hexdigest()[:16]
        return MovieFrames(f"{self._file}-{key}.movie")

    def takes(self) -> dict[str, Take]:
        """By job. Add-ons up to 0.3.0 have recorded none."""
        found = {}
        with suppress(OSError), open(f"{self._file}.takes", "rb") as file:
            for line in file:
                with suppress(ValueError, TypeError):
                    job, *take = json.loads(line)
                    found[job] = Take(*take)
        return found

    def jobs_as_of(self, stamp):
        """Those of the file with this stamp, of which nothing was written since; newest first."""
        stamps, jobs = self._newest()
        return jobs if stamp and stamps.get(self._blend) == stamp and still_hold(stamps) else []

    def _newest(self):
        try:
            with open(f"{self._file}.json", encoding="ascii") as file:
                return json.load(file)
        except (OSError, ValueError):
            return {}, []

    def jobs(self):
        """Newest first. Raises OSError."""
        try:
            with open(self._file, encoding="ascii") as file:
                return file.read().split()[::-1]
        except FileNotFoundError:
            return []
