"""Errors about exports."""

from __future__ import annotations

from mesh.errors import MeshError


class UnknownExport(MeshError):
    """The node no longer has this export. It is deleted a day after it was made, and when the node restarts. Request it again."""

    kind = "UnknownExport"


class ExportNotReady(MeshError):
    """{name} is not ready yet. Wait until its state is `ready`."""

    kind = "ExportNotReady"


class ExportFailed(MeshError):
    """{name} cannot be made: {reason}."""

    kind = "ExportFailed"


class TooManyExports(MeshError):
    """The node cannot start another export, because {reason}."""

    kind = "TooManyExports"
