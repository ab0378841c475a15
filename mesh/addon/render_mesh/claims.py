# SPDX-License-Identifier: GPL-3.0-or-later
"""Who writes which frames to which output, also among commands whose Blender is closed. Knows nothing of Blender.

A claim is a locked file, which the commands that write the frames have as their standard output: so it holds for as long as
they or their Blender live, and names their job whether or not anybody has listened.
"""

import fcntl
import glob
import json
import os
import signal
import tempfile
import time
from contextlib import suppress

from .program import LOOK, Lines


class Claim:
    def __init__(self, folder, output, frames):
        """Of these `frames`, a range, in `output`; claims are kept in `folder`. Older ones of any of them are lost from now on.
        Raises OSError."""
        os.makedirs(folder, exist_ok=True)
        output = os.path.realpath(output)
        self._older = []
        for path in glob.glob(os.path.join(glob.escape(folder), "*")):
            with suppress(FileNotFoundError):  # another Blender has just seen to it
                self._meet(path, output, frames)
        handle, self._path = tempfile.mkstemp(dir=folder)
        self.file = open(handle, "r+b", buffering=0)  # noqa: SIM115 - until `release`
        fcntl.flock(self.file, fcntl.LOCK_EX)
        self.file.write(f"{json.dumps([output, frames.start, frames.stop, frames.step])}\n".encode())

    def _meet(self, path, output, frames):
        with open(path, "rb") as file:
            if not _is_held(file):
                os.unlink(path)
                return
            theirs, *numbers = json.loads(file.readline())
            if theirs == output and any(frame in frames for frame in range(*numbers)):
                os.rename(path, f"{path.removesuffix('.lost')}.lost")
                self._older.append(open(os.dup(file.fileno()), "rb"))  # noqa: SIM115 - until `release`

    @property
    def is_lost(self):
        """To a newer one."""
        return not os.path.exists(self._path)

    def end_older(self, cancel):
        """Returns once nobody else writes these frames. `cancel` gets each job that did."""
        for file in self._older:
            lines, job, ended = Lines(file), "", set()
            while True:
                is_held = _is_held(file)
                if not job and (job := _job_in(lines)):
                    cancel(job)
                if not is_held:
                    break
                if job:  # a command that is ended before it has named its job may leave one behind
                    _end_commands(file, ended)
                time.sleep(LOOK)

    def release(self):
        for file in (self.file, *self._older):
            file.close()


def _is_held(file):
    try:
        fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    return False


def _job_in(lines):
    events = (json.loads(line) for line in lines.fresh() if line.startswith("{"))
    return next((event["job"] for event in events if event["event"] == "submitted"), "")


def _end_commands(file, ended):
    """Those that print to `file`, each once: it has to clear up."""
    for output in set(glob.glob("/proc/[0-9]*/fd/1")) - ended:
        with suppress(OSError):  # it is gone, or somebody else's
            if os.path.samestat(os.stat(output), os.fstat(file.fileno())):
                ended.add(output)
                os.kill(int(output.split("/")[2]), signal.SIGTERM)
