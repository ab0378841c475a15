"""Finds the files that a scene needs, and the names under which the mesh stores them.

It runs in the command line's process at submission, so it loads no library and reads no pixels or vertices. Anything
plainly broken, missing or unsupported is still refused here, before it is sent. Images may be missing, because the
user decides whether the scene can do without them (`--allow-missing`).
"""

from __future__ import annotations

import os
import stat
import unicodedata
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path, PurePosixPath

from mesh.lazy.dataclasses import dataclass
from mesh.scenes.errors import MissingFiles, UnsafeReference
from mesh.scenes.gltf.cursor import Value
from mesh.scenes.gltf.document import Document, read_document
from mesh.scenes.gltf.uris import PADDING, is_data_uri, tree_path

_GLTF = (".gltf", ".glb")
_MAX_NAMED = 20


@dataclass(frozen=True, slots=True)
class SceneFile:
    """A file of a scene: its path in the scene's tree, its local path, and its size in bytes."""

    tree_path: str
    local: Path
    size: int


@dataclass(frozen=True, slots=True)
class SceneFiles:
    """A scene's files, the entry first. `extras` are the tree paths of the extra files, in their order."""

    entry: str
    files: tuple[SceneFile, ...]
    extras: tuple[str, ...] = ()
    absent: tuple[str, ...] = ()
    """The images that are missing."""

    @property
    def size(self) -> int:
        return sum(file.size for file in self.files)


@dataclass(frozen=True, slots=True)
class SceneNames:
    """The files that a scene refers to, whether or not they exist.

    `local` maps each tree path to a local path, with the entry first. `lengths` has the minimum sizes in bytes that
    are known, since a buffer states its length. `extras` is as in `SceneFiles`.
    """

    local: dict[str, Path]
    lengths: dict[str, int]
    extras: tuple[str, ...] = ()
    images: frozenset[str] = frozenset()
    """The tree paths that are used only as images."""


def find_files(entry: Path, extra: Sequence[Path] = ()) -> SceneFiles:
    """Return every file that rendering `entry` needs, and the `extra` ones, such as an environment image.

    Only images may be missing. Otherwise it raises MissingFiles, which names all missing files. It also raises the
    errors of `find_names`.
    """
    return gather(entry, find_names(entry, extra))


def gather(entry: Path, names: SceneNames) -> SceneFiles:
    """Look up the files in `names` on disk. Raises MissingFiles as `find_files` does."""
    files = _measure(entry, names)
    absent = names.images - {file.tree_path for file in files}
    return SceneFiles(entry.name, files, names.extras, tuple(sorted(absent)))


def find_names(entry: Path, extra: Sequence[Path] = ()) -> SceneNames:
    """Like `find_files`, but the scene's other files need not exist yet. A file that is not glTF needs no others.

    Raises UnsafeReference for a buffer outside the scene's folder, BadScene or UnsupportedExtension for a scene that
    could not be opened anyway, and MissingFiles if the scene file itself cannot be read.
    """
    wanted: dict[str, Path] = {entry.name: entry}
    lengths: dict[str, int] = {}
    images: set[str] = set()
    if entry.suffix.lower() in _GLTF:
        document = read_document(entry)
        for owner, uri in _references(document, "buffers"):
            path = tree_path(owner, uri)
            wanted.setdefault(path, on_disk(entry.parent, path))
            lengths[path] = max(lengths.get(path, 1), owner.integer("byteLength", 1) - PADDING)
        for owner, uri in _references(document, "images"):
            with suppress(UnsafeReference):  # it is reported later, as an unreadable image
                path = tree_path(owner, uri)
                if path not in wanted:
                    wanted[path] = on_disk(entry.parent, path)
                    images.add(path)
    extras = []
    for local in extra:
        name = _free_name(local.name, wanted, local)
        wanted[name] = local
        extras.append(name)
    _check_folders(entry, wanted)
    return SceneNames(wanted, lengths, tuple(extras), frozenset(images))


def on_disk(folder: Path, path: str) -> Path:
    """Return the local file that a scene in `folder` refers to as `path`.

    Without an exact match, accept the only name that differs just in case or Unicode normalisation, because other
    systems treat those as the same.
    """
    exact = folder / path
    if exact.exists():
        return exact
    found = folder
    for part in PurePosixPath(path).parts:
        try:
            alike = [name for name in os.listdir(found) if _plain(name) == _plain(part)]
        except OSError:
            return exact
        if len(alike) != 1 and part not in alike:
            return exact
        found = found / (part if part in alike else alike[0])
    return found


def _plain(name: str) -> str:
    return unicodedata.normalize("NFC", name).casefold()


def _references(document: Document, kind: str) -> Iterator[tuple[Value, str]]:
    """Yield each buffer or image that refers to a file, even if no mesh uses it. The exporter is trusted on that."""
    for value in document.objects(kind):
        uri = value.text("uri")
        if uri and not is_data_uri(uri):
            yield value, uri


def _free_name(name: str, wanted: dict[str, Path], local: Path) -> str:
    """`name`, or `name-2` and so on where another file already has it."""
    stem, suffix = PurePosixPath(name).stem, PurePosixPath(name).suffix
    free, number = name, 1
    while free in wanted and wanted[free] != local:
        number += 1
        free = f"{stem}-{number}{suffix}"
    return free


def _check_folders(entry: Path, wanted: dict[str, Path]) -> None:
    """Reject a path that is both a file and another file's folder, because no tree can hold that."""
    for path in wanted:
        for parent in PurePosixPath(path).parents:
            if str(parent) in wanted:
                raise UnsafeReference(
                    file=entry.name,
                    reference=path,
                    where="its files",
                    reason=f"but {parent} is a file itself",
                )


def counted(things: Sequence[object], name: str) -> str:
    """Return a count with its noun, such as `a file` or `3 files`."""
    return f"a{'n' * (name[0] in 'aeiou')} {name}" if len(things) == 1 else f"{len(things)} {name}s"


def listed(names: Sequence[str]) -> str:
    """Join the first `_MAX_NAMED` names, and say how many more there are."""
    more = f" and {len(names) - _MAX_NAMED} more" if len(names) > _MAX_NAMED else ""
    return ", ".join(names[:_MAX_NAMED]) + more


def _measure(entry: Path, names: SceneNames) -> tuple[SceneFile, ...]:
    found, missing = [], []
    for name, local in names.local.items():
        try:
            status = local.stat()
        except (OSError, ValueError):
            status = None
        if status is not None and stat.S_ISREG(status.st_mode):
            found.append(SceneFile(name, local, status.st_size))
        else:
            missing.append(name)
    if not names.images.issuperset(missing):
        raise MissingFiles(file=entry.name, count=counted(missing, "file"), names=listed(missing))
    return tuple(found)
