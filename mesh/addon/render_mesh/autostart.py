# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the node starts with this computer. It runs `mesh service`, and does not use Blender."""

import json
import subprocess

from .errands import Errand
from .program import Output


class Autostart:
    """The methods run commands, so call them from a thread."""

    def __init__(self, installation):
        self._installation = installation
        self.is_on = None
        """None until `read` has finished."""

    def read(self):
        """Update `is_on`. Returns an error message, or an empty string."""
        output, error = self._run("status", "--json")
        self.is_on = bool(output) and json.loads(output)["installed"]
        return "" if output else error

    def change(self, wanted):
        """Turn it on or off, and leave the running node alone. Returns an error message, or an empty string."""
        _, error = self._run(*(("install", "--no-start") if wanted else ("remove", "--no-stop")))
        return self.read() or error

    def _run(self, *words):
        with Output() as errors:
            pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": errors.writer}
            process = self._installation.start(
                ["service", *words], with_parts=True, encoding="utf-8", errors="replace", **pipes
            )
            output, _ = process.communicate()
            return output, errors.error() if process.returncode else ""


class AutostartErrand(Errand):
    """Changes the setting to `wanted`, or reads it if that is None."""

    def __init__(self, farm, autostart, wanted=None):
        super().__init__(farm, "service")
        self._autostart = autostart
        self._wanted = wanted

    def do(self):
        return self._autostart.read() if self._wanted is None else self._autostart.change(self._wanted)
