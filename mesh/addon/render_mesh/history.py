# SPDX-License-Identifier: GPL-3.0-or-later
"""Which jobs were sent of a scene from this computer. The mesh knows names alone, and every project has its `scene.blend`. Knows
nothing of Blender."""

import glob
import hashlib
import json
import os
import tempfile
from contextlib import suppress

from .arrived import still_hold
from .movie_frames import MovieFrames
from .program import error_in


class History:
    def __init__(self, folder, blend, scene):
        """Of the scene of this name in the file `blend`; it is kept in `folder`."""
        self._blend = blend
        self._file = os.path.join(folder, hashlib.sha256(os.fsencode(f"{blend}\0{scene}")).hexdigest())

    def add(self, job, stamps=None):
        """`stamps` are those of all files that its pictures depend on, where these are known."""
        with suppress(OSError):  # the job is rendered all the same
            os.makedirs(os.path.dirname(self._file), exist_ok=True)
            with open(self._file, "a", encoding="ascii") as file:
                file.write(f"{job}\n")
            if stamps:
                before, jobs = self._newest()
                with open(f"{self._file}.json", "w", encoding="ascii") as file:
                    json.dump([stamps, [job, *jobs] if before == stamps else [job]], file)

    def movie_frames(self, folder: str) -> MovieFrames:
        key = hashlib.sha256(os.fsencode(os.path.normpath(folder))).hexdigest()[:16]
        return MovieFrames(f"{self._file}-{key}.movie")

    def new_log(self):
        """Create a file for the messages of a submission that may outlast Blender. Returns an empty string if that fails."""
        folder, name = os.path.split(self._file)
        with suppress(OSError):
            os.makedirs(folder, exist_ok=True)
            descriptor, path = tempfile.mkstemp(".log", name, folder)
            os.close(descriptor)
            return path
        return ""

    def refusal(self):
        """Return the error of a logged submission that has failed, or an empty string."""
        with suppress(OSError):
            return next(filter(None, map(error_in, self._logs())), "")
        return ""

    def clear_logs(self, keep):
        for log in set(self._logs()).difference(keep):
            with suppress(OSError):
                os.unlink(log)

    def _logs(self):
        return glob.glob(f"{glob.escape(self._file)}*.log")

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
