"""The errors of previews."""

from __future__ import annotations

from mesh.errors import MeshError


class PreviewFailed(MeshError):
    """{reason}"""

    kind = "PreviewFailed"


class NoFrameImage(MeshError):
    """Frame {frame} of {name} cannot be shown: {reason}."""

    kind = "NoFrameImage"
