"""What can go wrong with stored bytes, as sentences; and the two errors that only programs meet."""

from __future__ import annotations

from mesh.errors import MeshError


class DiskFault(MeshError):
    """{folder} cannot be used: {reason}. Make it writable, or stop the node and move its data to another disk: MESH_HOME names all of it, `folder` under `[cache]` in mesh.toml the blocks alone."""

    kind = "DiskFault"


class DiskFull(DiskFault):
    """The disk under {folder} is full, and nothing in the cache may be evicted. Free {needed} there, or stop the node, move its blocks to a larger disk, and name their new place as `folder` under `[cache]` in mesh.toml."""

    kind = "DiskFull"


class StoreTooNew(MeshError):
    """{file} was written by a newer release of mesh: it has format {found}, and this release reads format {known}. The file was not changed. Install the newer release again, or use another folder: set MESH_HOME for all data, or `folder` under `[cache]` in mesh.toml for the blocks."""

    kind = "StoreTooNew"


class StoreTooOld(MeshError):
    """{file} has format {found}, and this release reads format {known}. The file was not changed. Start the node with `mesh join`, which migrates it."""

    kind = "StoreTooOld"


class NoRoomToUnpack(MeshError):
    """The scene takes {needed:.1f} GB of disk unpacked, and {folder} has room for {room:.1f} GB. Make room there, or leave it to nodes that have more."""

    kind = "NoRoomToUnpack"


class BlockAbsent(MeshError):
    """Block {digest} is not on this node's disk. Ask for the blob again; it will be fetched from another node."""

    kind = "BlockAbsent"


class BlockCorrupt(MeshError):
    """Block {digest} under {folder} no longer has the bytes it was stored with, and was dropped. It will be fetched again from another node; check that disk."""

    kind = "BlockCorrupt"


class BadRecipe(MeshError):
    """Blob {digest} cannot be put together: {reason}. Submit the scene again from its files."""

    kind = "BadRecipe"


class BadTree(MeshError):
    """The list of a scene's files is not acceptable: {reason}. Submit the scene again from its files."""

    kind = "BadTree"


class WrongBytes(Exception):
    """Bytes from a peer that are not what their name promises: the peer's fault, never a person's."""
