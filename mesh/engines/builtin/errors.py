"""What can be wrong with a job for the built-in renderer, as sentences."""

from __future__ import annotations

from mesh.errors import ExitCode, MeshError


class CameraUnknown(MeshError):
    """The scene has no camera named {camera!r}. Its cameras: {known}. Omit --camera to use the first one."""


class BadCombination(MeshError):
    """{reason}."""

    exit_code = ExitCode.USAGE


class NotSummable(MeshError):
    """--progressive cannot be combined with {what}, because {reason}. {remedy}."""

    exit_code = ExitCode.USAGE


class BadView(MeshError):
    """The matrix of the live view has a scale of 0. Send a camera-to-world matrix with three independent axes."""
