# SPDX-License-Identifier: GPL-3.0-or-later
"""What the mesh is at, brought up to date by a thread that follows the node of this computer. Knows nothing of Blender."""

import subprocess
import tempfile
import threading
import time

from .node import Node, NoNode, Refused
from .program import Lines

PATIENCE = 20.0
"""Seconds that one question for news may take."""
PAUSE = 0.2
"""Between two of them at least: a mesh at work has news all the time."""
AGAIN = 1.0
"""Until a node is looked for again where none runs."""
START = 60.0
"""That a node may take to start."""


class NotStarted(Exception):
    """No node could be started here; says why."""


class Farm:
    """`status` is what the node answers at `/v1/status`; None where none runs. It is replaced and never changed, so that any
    thread may read it."""

    def __init__(self, installation):
        self.installation = installation
        self.node = Node(installation.control)
        self.status = None
        self.looked = False
        """Whether it is known by now if a node runs."""
        self.has_run = False
        """Whether one was seen to."""
        self.news = 0
        """Grows whenever something is new."""
        self.started = None
        """The process of the node that was started from here."""
        self._changed = threading.Condition()
        self._left = threading.Event()

    def watch(self):
        threading.Thread(target=self._watch, name="render mesh", daemon=True).start()

    def leave(self):
        self._left.set()

    @property
    def is_left(self):
        """Whether `status` is no longer kept up to date."""
        return self._left.is_set()

    def wait(self, seconds):
        """Until there is news, or so long. Not for Blender's own thread."""
        with self._changed:
            self._changed.wait(seconds)

    def job(self, name):
        """What is known of the job with this id; None where nothing is."""
        jobs = self.status["jobs"] if self.status else ()
        return next((job for job in jobs if job["job"] == name), None)

    def has_added_files(self, name):
        """Whether a job uses files that its plan did not list. They may have changed since, so its frames are not reused."""
        return (self.job(name) or {}).get("has_added_files", False)

    def _watch(self):
        seen = 0
        while not self._left.is_set():
            try:
                status = self.node.get("/v1/status", after=seen, wait=PATIENCE)
                seen = status["revision"]
            except (NoNode, Refused, OSError, ValueError, KeyError):  # whatever answers so is no node to us
                status, seen = None, 0
            with self._changed:
                self.news += status is not None or self.status is not None or not self.looked
                self.has_run |= status is not None
                self.status, self.looked = status, True
                self._changed.notify_all()
            self._left.wait(PAUSE if status else AGAIN)

    def _answers(self):
        try:
            self.node.get("/v1/program")
        except NoNode:
            return False
        return True

    def start_node(self, code=""):
        """Start a node on this computer, which stays when Blender is closed; in the mesh that `code` lets it into, where there
        is one. Returns once it answers. Raises NotStarted, OSError."""
        if self._answers():
            return
        words = ["join", *(["--code"] if code else [])]
        with tempfile.TemporaryFile() as told:
            self.started = process = self.installation.start(
                words, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=told
            )
            with process.stdin as line:
                line.write(f"{code}\n".encode())
            deadline = time.monotonic() + START
            while time.monotonic() < deadline:
                if process.poll() is not None:
                    raise NotStarted(" ".join(Lines(told).fresh()).replace("mesh: ", ""))
                if self._answers():
                    return
                time.sleep(PAUSE)
        raise NotStarted(f"The farm did not start on this machine within {START:.0f} s.")
