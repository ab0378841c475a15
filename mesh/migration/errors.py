"""Errors for a data folder that this release cannot open."""

from __future__ import annotations

from mesh.errors import MeshError


class NewerFormat(MeshError):
    """The data folder {home} was written by a newer release of mesh ({release}): {parts}. Nothing was changed. Install that
    release again, or set MESH_HOME to another folder."""


class FormatsUnreadable(MeshError):
    """{path} records the format of the data folder, but it cannot be read: {reason}. Nothing was changed. Restore the file
    from a backup. If no release newer than {release} has used this folder, you can delete the file instead."""


class NotMigrated(MeshError):
    """The data folder {home} is in the format of an earlier release. Start the node once with `mesh join`, which migrates
    it, and then run this command again."""


class RootKeyNeeded(MeshError):
    """This machine created its mesh, and migrating it needs the root key, but {path} cannot be used: {reason}. Nothing was
    changed. Restore that file and start the node again. If the key is lost, move {folder} out of the data folder, create a
    new mesh with `mesh join --found`, and invite the other machines again."""
