"""One file of a frame, out of the payload in which all of them travel: passed on as it comes."""

from __future__ import annotations

from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing

from mesh.engines.payloads.finished import BadFiles, Packed, parse_table
from mesh.errors import ExitCode, MeshError


class FrameNotRendered(MeshError):
    """Frame {frame} of {name} has not been rendered yet."""

    kind = "FrameNotRendered"


class FramesArePixels(MeshError):
    """The frames of {name} are stored as pixels, not as files. Use `mesh collect` to write them to files."""

    kind = "FramesArePixels"


class UnknownFile(MeshError):
    """The frame has no file {name!r}. Its files are {files}."""

    kind = "UnknownFile"
    exit_code = ExitCode.USAGE


async def file_in(payload: AsyncGenerator[bytes, None], size: int, name: str) -> AsyncIterator[bytes]:
    """The bytes of the file `name`, as `File.name` writes it, of a payload of `size` bytes; of the first where that is empty.
    Raises BadFiles, UnknownFile, and what the payload does."""
    async with aclosing(payload):
        source = _Source(payload)
        file = _chosen(await _table(source, size), name)
        while source.at < file.start:
            await source.some(file.start - source.at)
        while source.at < file.start + file.size:
            yield await source.some(file.start + file.size - source.at)


async def files_in(
    payload: AsyncGenerator[bytes, None], size: int
) -> AsyncGenerator[tuple[Packed, int] | bytes, None]:
    """Yield each file's entry with the number of files, and then its bytes. Raises BadFiles and the payload's errors."""
    async with aclosing(payload):
        source = _Source(payload)
        files = await _table(source, size)
        for file in files:
            yield file, len(files)
            while source.at < file.start + file.size:
                yield await source.some(file.start + file.size - source.at)


async def first_file(payload: AsyncGenerator[bytes, None], size: int) -> Packed:
    """Return where a payload's first file is. Raises BadFiles, UnknownFile and the payload's errors."""
    async with aclosing(payload):
        return _chosen(await _table(_Source(payload), size), "")


async def _table(source: _Source, size: int) -> tuple[Packed, ...]:
    table = parse_table(size)
    wanted = next(table)
    while True:
        part = b""
        while len(part) < wanted:
            part += await source.some(wanted - len(part))
        try:
            wanted = table.send(part)
        except StopIteration as end:
            found: tuple[Packed, ...] = end.value
            return found


def _chosen(files: tuple[Packed, ...], name: str) -> Packed:
    for file in files:
        if name in ("", file.name):
            return file
    raise UnknownFile(name=name, files=", ".join(file.name for file in files))


class _Source:
    """Bytes that come in chunks of any size."""

    def __init__(self, chunks: AsyncIterator[bytes]) -> None:
        self._chunks = chunks
        self._held = b""
        self.at = 0
        """Bytes that were taken so far."""

    async def some(self, most: int) -> bytes:
        """The next few, at least one. Raises BadFiles where there are none."""
        while not self._held:
            try:
                self._held = await anext(self._chunks)
            except StopAsyncIteration:
                raise BadFiles(reason="it is truncated") from None
        taken, self._held = self._held[:most], self._held[most:]
        self.at += len(taken)
        return taken
