# SPDX-License-Identifier: GPL-3.0-or-later
"""The `mesh` program of this computer, and its commands: they go on when Blender is closed. Knows nothing of Blender."""

import json
import os
import shutil
import subprocess
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
LOOK = 0.05
"""Seconds between two looks at what a command has written."""
_PREFIX = "mesh: "
"""Begins each sentence about what went wrong."""


class Installation:
    """Where the mesh is on this computer, as `mesh addon` wrote it down."""

    def __init__(self, said="", blender=""):
        """`said` is the program that the user names; `blender` the one that runs, which the mesh may use too."""
        try:
            with open(os.path.join(HERE, "installed.json"), encoding="utf-8") as file:
                written = json.load(file)
        except OSError:
            written = {}
        self.program = next(filter(None, map(shutil.which, (said, written.get("program", ""), "mesh"))), None)
        """None where there is none."""
        self.home = os.environ.get("MESH_HOME") or written.get("home", "")
        """MESH_HOME for commands; empty where it is not set."""
        self.control = (
            os.path.join(self.home, "control")
            if self.home
            else written.get("control") or os.path.expanduser("~/.local/share/mesh/control")
        )
        """The folder in which the node has its socket."""
        self._blender = blender

    def start(self, words, **pipes):
        """Begin a command, which is its own master. Raises OSError."""
        # Blender's own Python settings are not for the Python that runs `mesh`.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
        if self.home:
            environment["MESH_HOME"] = self.home
        if self._blender:  # the mesh finds those on the PATH
            environment["PATH"] = f"{os.path.dirname(self._blender)}{os.pathsep}{environment.get('PATH', '')}"
        return subprocess.Popen([self.program, *words], env=environment, start_new_session=True, **pipes)

    def run(self, words, hear, note, wanted):
        """Run a command to its end. `hear` gets each JSON object that it prints, `note` each line for people, as they come;
        once `wanted` says no, it is ended. Gives what went wrong in its own words, empty where nothing did.
        Raises OSError."""
        # Files and not pipes: a pipe would break when Blender is closed, and the command with it.
        with tempfile.TemporaryFile() as said, tempfile.TemporaryFile() as told:
            events, lines, complaints = Lines(said), Lines(told), []
            process = self.start(words, stdin=subprocess.DEVNULL, stdout=said, stderr=told)
            while True:
                ended = process.poll() is not None
                for line in events.fresh():
                    hear(json.loads(line))
                for line in lines.fresh():
                    if complaints or line.startswith(_PREFIX):
                        complaints.append(line.removeprefix(_PREFIX))
                    else:
                        note(line)
                if ended:
                    break
                if not wanted():
                    process.terminate()
                time.sleep(LOOK)
        if process.returncode and not complaints:
            complaints.append(f"`mesh {words[0]}` exited with code {process.returncode}.")
        return " ".join(complaints)


class Lines:
    """The lines of a file that another process writes."""

    def __init__(self, file):
        self._file = file.fileno()
        self._at = 0
        self._rest = b""

    def fresh(self):
        """Those that were finished since the last look."""
        while data := os.pread(self._file, 1 << 16, self._at):
            self._at += len(data)
            self._rest += data
        *whole, self._rest = self._rest.split(b"\n")
        return [line.decode("utf-8", "replace").strip() for line in whole if line.strip()]
