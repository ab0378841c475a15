"""The submitter's client for the checker, a child process that loads the libraries that read scenes."""

from __future__ import annotations

import sys

from mesh.engines.protocol import Checked, CheckScene, OpenRefused, TooLargeHere
from mesh.engines.support.one_shot import ask
from mesh.errors import MeshError
from mesh.scenes.findings import Findings


class SceneRefused(MeshError):
    """{reason}"""


class CheckerDied(MeshError):
    """The process that reads {entry} exited unexpectedly (status {status}), so rendering would fail too. Export the scene again. If that does not help, run the command with --debug and report the messages that it prints."""


def look_through(request: CheckScene) -> Findings | None:
    """Check a scene in a child process, and return the problems that do not prevent rendering.

    Returns None if the scene is too large for this machine, since other machines may still render it. Raises
    SceneRefused with the message that every renderer would give, and CheckerDied.
    """
    answer, status = ask((sys.executable, "-P", "-m", "mesh.engines.builtin.checker"), request)
    if isinstance(answer, OpenRefused):
        raise SceneRefused(reason=answer.reason)
    if isinstance(answer, Checked):
        return answer.findings
    if not isinstance(answer, TooLargeHere):
        raise CheckerDied(entry=request.entry, status=status)
    return None
