"""The refusals of live sessions."""

from __future__ import annotations

from mesh.errors import ExitCode, MeshError


class UnknownSession(MeshError):
    """This node has no live session {text!r}. A session ends with its command, or 30 seconds after its viewer is closed. Start a new one with `mesh live`."""

    kind = "UnknownSession"
    exit_code = ExitCode.USAGE


class TooManySessions(MeshError):
    """This machine already has {count} live views, which is the limit. Close one of them; `mesh status` lists them."""

    kind = "TooManySessions"


class TooManyDeltas(MeshError):
    """Too many values have changed since the scene was sent. Send it again with `mesh live FILE --session {session}`."""

    kind = "TooManyDeltas"


class NotLive(MeshError):
    """The renderer {engine} cannot render a live view. Render the scene with `mesh submit` instead."""

    kind = "NotLive"
    exit_code = ExitCode.USAGE
