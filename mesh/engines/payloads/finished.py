"""Packs the files that a renderer wrote into a unit's payload, unchanged. Their names cannot escape the
output folder.

A payload begins with a magic number and a table, which holds each file's name length, size and name. The
contents of the files follow.
"""

from __future__ import annotations

import filecmp
import os
import re
import struct
from collections.abc import Generator, Iterator, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path, PurePosixPath
from typing import BinaryIO

from mesh.blocks.errors import BadTree
from mesh.blocks.tree import check_path
from mesh.engines.contract import File
from mesh.engines.payloads.complete import is_complete
from mesh.engines.protocol import MOST_FILES, Existing
from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.model.traits import ending_of
from mesh.system import files as system_files
from mesh.system import paths
from mesh.system.staging import publish_file

MARK = b"MFF1"
_COPY_MARK = b"MFF2"
"""Marks a reused frame, whose number precedes the table. Results are rejected by digest, so a copy must
not have the same digest as its source."""
_FRAME = struct.Struct("<q")
_COUNT = struct.Struct("<4sI")
_ROW = struct.Struct("<HQ")
_NAME_MAX, _FILE_NAME_MAX = 1024, 255
_PICTURE = re.compile(
    r"\.(png|exr|jpe?g|tiff?|tga|bmp|gif|webp|avif|hdr|dpx|cin|jp2|j2c|rgb|sgi|psd|mov|mp4|mkv|avi|webm|mpg|ogv)",
    re.IGNORECASE,
)
"""The image and movie extensions that renderers write beside a frame."""
_NOTES = (".txt", ".log", ".json", ".csv")
_NUMBERED = re.compile(r"(?<![~\d])\d[^/]*\.[^/]*$")
"""Matches a file name that contains a number. Programs read files such as `package.json` because of their
names, but no such name has a number."""


class BadFiles(MeshError):
    """The files of a rendered frame are damaged: {reason}. They must be rendered again."""

    kind = "BadFiles"


class FileNameRefused(BadFiles):
    """{name!r} cannot be written in {folder}: {reason}. Collect this job on another machine, or rename that output and render again."""

    kind = "BadFiles"


class FileInTheWay(MeshError):
    """{file} already exists, and frame {frame} would write a file with the same name."""

    kind = "FileInTheWay"


@dataclass(frozen=True, slots=True)
class Packed:
    """One file in a payload."""

    name: str
    start: int
    size: int


def pack(files: Sequence[File], copied_to: int | None = None) -> Iterator[bytes]:
    """Yield the payload in chunks, and delete each source file once it is read. Raises OSError, and
    BadTree for a name that could escape its folder."""
    sizes = [_size(file) for file in files]
    table = [_COUNT.pack(MARK, len(files))]
    if copied_to is not None:
        table = [_COUNT.pack(_COPY_MARK, len(files)), _FRAME.pack(copied_to)]
    for file, size in zip(files, sizes, strict=True):
        _check_name(file.name)
        name = file.name.encode()
        table.append(_ROW.pack(len(name), size) + name)
    yield b"".join(table)
    for file, size in zip(files, sizes, strict=True):
        if isinstance(file.content, bytes):
            yield file.content
            continue
        with file.content.open("rb") as source:
            while chunk := source.read(1 << 20):
                yield chunk
            if source.tell() != size:
                raise OSError(None, f"{file.name} changed while it was read", str(file.content))
        system_files.remove(file.content)


def _size(file: File) -> int:
    return len(file.content) if isinstance(file.content, bytes) else file.content.stat().st_size


def parse_table(total: int) -> Generator[int, bytes, tuple[Packed, ...]]:
    """Parse the table of an untrusted payload of `total` bytes, without I/O. The generator yields how many
    bytes it needs next, and the caller sends them. Raises BadFiles."""
    mark, count = _COUNT.unpack((yield _COUNT.size))
    if mark not in (MARK, _COPY_MARK) or not 0 < count <= MOST_FILES:
        raise BadFiles(reason="its header is not in a format that this version supports")
    frame = (yield _FRAME.size) if mark == _COPY_MARK else b""
    rows = []
    for _ in range(count):
        length, size = _ROW.unpack((yield _ROW.size))
        if not 0 < length <= _NAME_MAX:
            raise BadFiles(reason=f"a name of {length} bytes")
        rows.append(((yield length), size))
    at = _COUNT.size + len(frame) + sum(_ROW.size + len(raw) for raw, _ in rows)
    found = []
    for raw, size in rows:
        try:
            name = raw.decode()
            _check_name(name)
        except (UnicodeDecodeError, MeshError) as error:
            raise BadFiles(reason=f"{error}") from error
        found.append(Packed(name, at, size))
        at += size
    if at != total:
        raise BadFiles(reason=f"{total} bytes instead of {at}")
    return tuple(found)


def read_table(payload: BinaryIO) -> tuple[Packed, ...]:
    """Return the table of a payload on disk. Raises BadFiles."""
    return read_head(iter(partial(payload.read, 4096), b""), os.fstat(payload.fileno()).st_size)[1]


def read_head(chunks: Iterator[bytes], total: int) -> tuple[bytes, tuple[Packed, ...]]:
    """Return the bytes before the first file of a payload of `total` bytes, and what they list. Raises BadFiles."""
    table, data, at = parse_table(total), bytearray(), 0
    wanted = next(table)
    while True:
        while len(data) < at + wanted:
            if not (chunk := next(chunks, b"")):
                raise BadFiles(reason="it is truncated")
            data += chunk
        at += wanted
        try:
            wanted = table.send(bytes(data[at - wanted : at]))
        except StopIteration as end:
            return bytes(data[:at]), end.value


def extra_files(payloads: Sequence[Path]) -> list[str]:
    """The files that are not named after their frame. A damaged payload is left for `unpack` to report. Raises OSError."""
    names: list[str] = []
    for payload in payloads:
        with payload.open("rb") as source, suppress(BadFiles):
            names += (file.name for file in read_table(source) if not file.name.startswith("*"))
    return names


def unpack(
    payloads: Sequence[Path],
    frame: Path,
    existing: Existing,
    promised: Sequence[str] = (),
    work: Path | None = None,
    keep: Sequence[str] = (),
) -> dict[Path, bool]:
    """Write a frame's files to their final paths. No file is put in place until all have been checked and
    staged.

    `frame` is the frame's output path without an extension. `promised` lists the files that the job declares
    for each frame. `keep` is as in `WriteFrame`. The files are staged in `work`, by default beside their
    payload, and keep the permissions that they get there.

    Returns each path and whether it was written, since an existing file may be skipped. A promised file never
    raises FileInTheWay, because the user was already asked about it. Raises BadFiles, FileInTheWay, OSError.
    """
    files: list[Path] = []
    ready: dict[Path, Path] = {}
    for payload in payloads:
        with payload.open("rb") as source:
            for number, file in enumerate(read_table(source)):
                target = place_of(harmless_name(file.name, promised), frame)
                _check_place(target, frame.parent)
                files.append(target)
                is_kept = existing is Existing.SKIP or (existing is Existing.OVERWRITE and file.name in keep)
                if is_kept and is_complete(target):
                    continue
                ready[target] = (work or payload.parent) / f"{payload.name}-{number}{target.suffix}"
                source.seek(file.start)
                with ready[target].open("wb") as copy:
                    copy_bytes(source, copy, file.size)
                    system_files.sync_file(copy)
                is_taken = existing is Existing.REFUSE and file.name not in promised and target.exists()
                # An interrupted attempt at this frame may have written it.
                if is_taken and not filecmp.cmp(ready[target], target, shallow=False):
                    raise FileInTheWay(file=target, frame=frame.name)
    if not {folder for file in files for folder in file.parents}.isdisjoint(files):
        raise BadFiles(reason="a file and a folder have the same name")
    for target, written in ready.items():
        target.parent.mkdir(parents=True, exist_ok=True)
        publish_file(written, target)
    return {file: file in ready for file in files}


def _check_place(target: Path, folder: Path) -> None:
    """Raise BadFiles if no file can be created at `target`. That error holds up only this frame."""
    name = target.relative_to(folder).as_posix()
    if any(len(os.fsencode(part)) > _FILE_NAME_MAX for part in name.split("/")):
        raise FileNameRefused(name=name[:200], folder=folder, reason="the name is too long")
    if reason := paths.problem(folder.absolute(), name):
        raise FileNameRefused(name=name, folder=folder, reason=reason)
    if target.is_dir() or any(parent.is_file() for parent in target.parents):
        raise BadFiles(reason=f"{target} uses a file as a folder, or a folder as a file")


def copy_bytes(source: BinaryIO, target: BinaryIO, size: int) -> None:
    """Copy the next `size` bytes of a payload. Raises BadFiles if it ends early."""
    while size > 0:
        chunk = _read(source, min(size, 1 << 20))
        target.write(chunk)
        size -= len(chunk)


def harmless_name(name: str, promised: Sequence[str]) -> str:
    """Return a safe form of a file name, which any member may have chosen.

    Leading digits are separated from the frame number, so that the file cannot pass for another frame's. A
    file that is not an image, a note or of a type that the job promised gets the extension `.data`, so that
    nothing executes it.
    """
    name = f"*{ending_of(name)}" if name.startswith("*") else name
    ending = PurePosixPath(name).suffix
    known = ending in _NOTES or any(PurePosixPath(one).suffix == ending for one in promised)
    return name if (ending and known) or _PICTURE.fullmatch(ending) else f"{name}.data"


def place_of(name: str, frame: Path) -> Path:
    """Return the output path of the file `name`. A leading `*` stands for the name of `frame`."""
    if name.startswith("*"):
        return frame.parent / (frame.name + name[1:])
    return frame.parent / PurePosixPath(name)


def _check_name(name: str) -> None:
    """Raise BadTree for a name that could escape its folder, or that a program might run or read because of
    its location.

    Hidden files and folders are refused. A file that is not named after the frame must be an image or have a
    number in its name.
    """
    check_path(_example(name))
    beside = not (name.startswith("*") or _NUMBERED.search(name))
    if any(part.startswith(".") for part in PurePosixPath(_example(name)).parts) or (
        beside and _PICTURE.fullmatch(PurePosixPath(name).suffix) is None
    ):
        raise BadTree(reason=f"{name[:80]!r} is not a valid image name")


def _example(name: str) -> str:
    return f"frame{name[1:]}" if name.startswith("*") else name


def _read(payload: BinaryIO, size: int) -> bytes:
    data = payload.read(size)
    if len(data) != size:
        raise BadFiles(reason="it is truncated")
    return data
