"""Errors of the block store and the record store."""

from __future__ import annotations

from mesh.errors import ExitCode, MeshError


class DiskFault(MeshError):
    """{folder} cannot be used: {reason}. Make it writable, or stop the node and move its data to another disk. Set MESH_HOME to move all data, or `folder` under `[cache]` in mesh.toml to move only the blocks."""

    kind = "DiskFault"


class DiskFull(DiskFault):
    """The disk under {folder} is full, and everything in the cache is in use. Free {needed} there. Alternatively, stop the node, move its blocks to a larger disk, and set `folder` under `[cache]` in mesh.toml to the new location."""

    kind = "DiskFull"


class StoreTooNew(MeshError):
    """{file} was written by a newer release of mesh: it has format {found}, and this release reads format {known}. The file was not changed. Install the newer release again, or use another folder: set MESH_HOME for all data, or `folder` under `[cache]` in mesh.toml for the blocks."""

    kind = "StoreTooNew"


class StoreTooOld(MeshError):
    """{file} has format {found}, and this release reads format {known}. The file was not changed. Start the node with `mesh join`, which migrates it."""

    kind = "StoreTooOld"


class NameRefused(MeshError):
    """This machine cannot store the scene's file {path!r}: {reason}. Rename the file, or render on other machines."""

    kind = "NameRefused"


class NoRoomToUnpack(MeshError):
    """The scene takes {needed:.1f} GB of disk unpacked, and {folder} has room for {room:.1f} GB. Free some space there, or let nodes with larger disks render the job."""

    kind = "NoRoomToUnpack"


class NoRoomToStore(MeshError):
    """The scene needs {needed} more on this machine's node, and {folder} has room for {room}. Free some space there, or stop the node and set `folder` under `[cache]` in mesh.toml to a larger disk."""

    kind = "NoRoomToStore"


class SceneNeverFits(NoRoomToStore):
    """The scene needs {needed} more on this machine's node, and {folder} has room for {room}. Free some space there, or stop the node and set `folder` under `[cache]` in mesh.toml to a larger disk."""

    kind = "NoRoomToStore"
    needs_person = True


class ProjectTooLarge(MeshError):
    """The scene has {files:,} files with {size}, and the limits are {max_files:,} files and {max_size}. Leave out the files that the shot does not use, or split it into several jobs."""

    kind = "ProjectTooLarge"
    exit_code = ExitCode.USAGE


class FileChanged(MeshError):
    """{file} changed while the scene was being stored, so nothing was submitted. Submit again when the file is complete, or add --wait-for-files."""

    kind = "FileChanged"


class BlockAbsent(MeshError):
    """Block {digest} is not on this node's disk. Try again, and it will be fetched from another node."""

    kind = "BlockAbsent"


class BlockCorrupt(MeshError):
    """Block {digest} under {folder} is corrupt and was deleted. It will be fetched again from another node. Check that disk for errors."""

    kind = "BlockCorrupt"


class BadRecipe(MeshError):
    """Blob {digest} cannot be put together: {reason}. Submit the scene again from its files."""

    kind = "BadRecipe"


class BadTree(MeshError):
    """The list of a scene's files is not acceptable: {reason}. Submit the scene again from its files."""

    kind = "BadTree"


class WrongBytes(Exception):
    """A block does not match its digest. This is handled internally and never shown to the user."""
