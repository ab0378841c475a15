"""What can be wrong with a job for the built-in renderer, as sentences."""

from __future__ import annotations

from mesh.errors import ExitCode, MeshError


class CameraUnknown(MeshError):
    """The scene has no camera named {camera!r}. Its cameras: {known}. Omit --camera to use the first one."""


class NoEnvironmentFile(MeshError):
    """The environment image {file} does not exist. Specify an equirectangular .hdr or .exr file, or `sky` for a procedural sky."""

    exit_code = ExitCode.USAGE


class BadCombination(MeshError):
    """{reason}."""

    exit_code = ExitCode.USAGE
