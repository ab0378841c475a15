"""Errors for a data folder that this release cannot open."""

from __future__ import annotations

from mesh.errors import MeshError


class NewerFormat(MeshError):
    """The data folder {home} was written by a newer release of mesh ({release}): {parts}. Nothing was changed. Install that
    release again, or set MESH_HOME to another folder."""

    kind = "NewerFormat"


class NotMigrated(MeshError):
    """The data folder {home} is in the format of an earlier release. Start the node once with `mesh join`, which migrates
    it, and then run this command again."""

    kind = "NotMigrated"
