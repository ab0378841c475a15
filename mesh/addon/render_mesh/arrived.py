# SPDX-License-Identifier: GPL-3.0-or-later
"""The frames of a job that are on this computer, for as long as the files stay what they were rendered of. Knows nothing of
Blender, and asks no node: F12 must not wait for one."""

import os
import time


class Arrived:
    def __init__(self, scene, sent=None):
        """Of the file `scene`, which is about to be sent, or was at the time `sent`."""
        self._scene = scene
        self._sent = sent or time.time()
        self._saved = stamp_of(scene)
        self._used = None
        """The stamps of what the scene uses, by path; None where they are not known."""
        self._frames = {}
        self.changed = []
        """The files that the scene uses and that were written while it was sent."""

    def take_plan(self, plan):
        """Learn from the job's plan which files went with the scene."""
        entry = plan["manifest"]["entry"]
        home = os.path.abspath(self._scene).removesuffix(entry)
        paths = [os.path.join(home, file["path"]) for file in plan["files"] if file["path"] != entry]
        used = {path: stamp_of(path) for path in paths}
        now = time.time()  # a later date comes from another computer's clock
        self.changed = [path for path, stamp in used.items() if stamp and self._sent <= stamp[0] <= now]
        # Of one that was written while the job was sent, nobody knows which version went.
        if all(stamp and stamp[0] < self._sent for stamp in used.values()):
            self._used = used

    @property
    def is_current(self):
        """Whether the files that the scene uses are known to be as they were sent."""
        return self._used is not None and still_hold(self._used)

    @property
    def stamps(self):
        """Of the scene and all that it uses, by path; None where they are not known."""
        return None if self._used is None else {self._scene: self._saved, **self._used}

    def add(self, frame, picture):
        self._frames[frame] = picture, stamp_of(picture)

    def picture(self, frame):
        """Its file; empty where there is none, or something was written since."""
        picture, stamp = self._frames.get(frame, ("", None))
        return picture if stamp and self.is_current and stamp_of(picture) == stamp else ""


def still_hold(stamps):
    return all(stamp_of(path) == then for path, then in stamps.items())


def stamp_of(path):
    """When a file was written, and its size; None where it is gone."""
    try:
        found = os.stat(path)
    except OSError:
        return None
    return [found.st_mtime, found.st_size]
