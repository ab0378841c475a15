"""Files that hold secrets: only their owner can use them, and they are replaced atomically."""

from __future__ import annotations

from pathlib import Path

from mesh.config.aside import clear_way, make_folder
from mesh.identity.errors import IdentityBroken, IdentityExposed
from mesh.system import files


def make_private_folder(folder: Path) -> None:
    make_folder(folder, files.PRIVATE_FOLDER)
    files.make_private(folder)


def write_private(path: Path, data: bytes) -> None:
    """Writes `path` so that after a crash either the old or the new content is there."""
    temporary = path.with_name(f".{path.name}.new")
    clear_way(path)
    clear_way(temporary)
    files.remove(temporary)
    with files.create_private(temporary) as file:
        file.write(data)
        files.sync_file(file)
    files.replace(temporary, path)
    files.sync(path.parent)


def read_private(path: Path) -> bytes:
    """Read a file that only its owner may access. Raises IdentityExposed and IdentityBroken."""
    try:
        check_private(path)
        return path.read_bytes()
    except OSError as error:
        reason = "it is missing" if isinstance(error, FileNotFoundError) else str(error.strerror)
        raise IdentityBroken(path=path, reason=reason, folder=path.parent) from None


def check_private(path: Path) -> None:
    """Raises IdentityExposed when anybody but the owner has rights on `path`."""
    if found := files.exposure(path):
        rights, remedy = found
        raise IdentityExposed(path=path, rights=rights, remedy=remedy)
