"""What can go wrong between a command and the node of this machine, as sentences."""

from __future__ import annotations

from mesh.errors import ExitCode, MeshError


class BadRequest(MeshError):
    """The control API does not understand the request: {reason}. Its document is at /v1/openapi.json."""

    kind = "BadRequest"
    exit_code = ExitCode.USAGE


class NotAuthorised(MeshError):
    """The control API refuses the request: {reason}. Send the token in {token} as `Authorization: Bearer`."""

    kind = "NotAuthorised"


class TooLarge(MeshError):
    """The control API refuses a body of more than {limit} bytes. Send less at a time."""

    kind = "TooLarge"


class ControlPortInUse(MeshError):
    """The control API cannot listen on 127.0.0.1:{port}: {reason}. Choose another one with `port` under [control] in mesh.toml; only browsers need it."""

    kind = "ControlPortInUse"


class NoNode(MeshError):
    """No mesh node runs on this machine; start one with `mesh join`."""

    kind = "NoNode"
    exit_code = ExitCode.NO_MESH


class NodeGone(MeshError):
    """The mesh node of this machine stopped answering: {reason}. See its log in {logs}, then start it again with `mesh join`."""

    kind = "NodeGone"
    exit_code = ExitCode.NO_MESH


class NodeEnded(NodeGone):
    """The mesh node of this machine has ended. `mesh join` starts it again."""

    kind = "NodeEnded"


class SomebodyElses(MeshError):
    """The node of this machine is somebody else's: {folder} cannot be entered. Run the command as the user who runs the node."""

    kind = "SomebodyElses"


class DownloadBroken(MeshError):
    """The node stopped sending the payload of frame data {blob} midway: {reason}."""

    kind = "DownloadBroken"


class UnreadableSceneFile(MeshError):
    """{file} cannot be read: {reason}. Check that it exists and that you may read it."""

    kind = "UnreadableSceneFile"


class RefusedByNode(MeshError):
    """{sentence}"""

    kind = "RefusedByNode"


def from_node(sentence: str, kind: str, exit_code: int) -> RefusedByNode:
    """The error a node answered with, with its own sentence and exit code; `details["kind"]` is its class."""
    error = RefusedByNode(sentence=sentence, kind=kind)
    error.exit_code = ExitCode(exit_code)
    return error
