"""Files that hold secrets: mode 0600 in a folder of mode 0700, replaced whole or not at all."""

from __future__ import annotations

from pathlib import Path

from mesh.config.aside import clear_way, make_folder
from mesh.identity.errors import IdentityBroken, IdentityExposed
from mesh.system import files

FILE_MODE = files.PRIVATE_FILE
FOLDER_MODE = files.PRIVATE_FOLDER


def make_private_folder(folder: Path) -> None:
    make_folder(folder, FOLDER_MODE)
    files.make_private(folder)


def write_private(path: Path, data: bytes) -> None:
    """Writes `path` so that after a crash either the old or the new content is there."""
    temporary = path.with_name(f".{path.name}.new")
    clear_way(path)
    clear_way(temporary)
    temporary.unlink(missing_ok=True)
    with files.create_private(temporary) as file:
        file.write(data)
        files.sync_file(file)
    temporary.replace(path)
    files.sync(path.parent)


def read_private(path: Path) -> bytes:
    """The content of a file only its owner may read. Raises IdentityExposed and IdentityBroken."""
    try:
        check_private(path, FILE_MODE)
        return path.read_bytes()
    except OSError as error:
        reason = "it is missing" if isinstance(error, FileNotFoundError) else str(error.strerror)
        raise IdentityBroken(path=path, reason=reason, folder=path.parent) from None


def check_private(path: Path, wanted: int) -> None:
    """Raises IdentityExposed when anybody but the owner has rights on `path`."""
    mode = files.exposed_mode(path)
    if mode is not None:
        raise IdentityExposed(path=path, mode=f"{mode:04o}", wanted=f"{wanted:o}")
