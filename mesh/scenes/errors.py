"""Errors in scene files, worded for the submitter. They do not depend on the file format."""

from __future__ import annotations

from mesh.errors import ExitCode, MeshError


class BadScene(MeshError):
    """{file} cannot be rendered: {where} {reason}. {hint}"""


class UnsupportedExtension(MeshError):
    """{file} requires {names}, which this version does not support. Export it again without that, or use another engine."""


class MissingFiles(MeshError):
    """{file} needs {count} that cannot be read: {names}. Put missing files where the scene expects them, or save the scene as a single .glb. If the files are still being written, submit it with --wait-for-files."""


class UnsafeReference(MeshError):
    """{file} refers to {reference!r} at {where}, {reason}. Keep a scene's files in its folder, or save the scene as one .glb."""


class NoSuchChoice(MeshError):
    """{file} has no {kind} named {name!r}. {choices}"""

    exit_code = ExitCode.USAGE


class UnknownFormat(MeshError):
    """{file} is not a supported scene file: {reason}. Specify a .gltf or .glb file."""

    exit_code = ExitCode.USAGE


class NoEnvironmentFile(MeshError):
    """The environment image {file} does not exist. Specify an equirectangular .hdr or .exr file, or `sky` for a procedural sky."""

    exit_code = ExitCode.USAGE
