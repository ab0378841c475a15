"""Errors of making a package. Those of reading one are in `reading`."""

from __future__ import annotations

from mesh.errors import ExitCode, MeshError


class BadPackageRequest(MeshError):
    """The package cannot be made: {reason}."""

    kind = "BadPackageRequest"
    exit_code = ExitCode.USAGE


class NoJpeg2000Encoder(MeshError):
    """This machine cannot encode JPEG 2000: {reason}. Install Pillow 11.1 or newer from PyPI, and restart the node."""

    kind = "NoJpeg2000Encoder"


class FrameNotEncoded(MeshError):
    """A frame could not be encoded as JPEG 2000: {reason}. Try another --bit-rate or --resolution."""

    kind = "FrameNotEncoded"


class UnfitEssence(MeshError):
    """The package cannot be written: {reason}. Install the same version of mesh on all nodes, and make the package again."""

    kind = "UnfitEssence"
