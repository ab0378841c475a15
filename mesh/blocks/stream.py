"""Reads a sequence of chunks as one stream, with as few copies as possible."""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import islice

_AHEAD = 16


def read_ahead(chunks: Iterator[bytes]) -> Generator[bytes, None, None]:
    """Yield the chunks, while another thread produces the next few."""
    with ThreadPoolExecutor(1) as pool:
        coming = pool.submit(list, islice(chunks, _AHEAD))
        while batch := coming.result():
            coming = pool.submit(list, islice(chunks, _AHEAD))
            yield from batch


class Stream:
    def __init__(self, chunks: Iterable[bytes]) -> None:
        self._chunks = iter(chunks)
        self._unread = memoryview(b"")
        self._offset = 0

    def bytes_before(self, limit: int, stop: int | None) -> int:
        """Return `limit`, or the distance to offset `stop` of the stream if that is less."""
        return limit if stop is None else max(0, min(limit, stop - self._offset))

    def peek(self, count: int) -> memoryview:
        """Return the next `count` bytes without consuming them, or fewer at the end of the stream."""
        size = len(self._unread)
        if size >= count:
            return self._unread[:count]
        pieces: list[bytes | memoryview] = [self._unread] if size else []
        while size < count and (chunk := next(self._chunks, None)) is not None:
            pieces.append(chunk)
            size += len(chunk)
        if size > len(self._unread):
            self._unread = memoryview(b"".join(pieces))
        return self._unread[:count]

    def take_some(self, count: int) -> bytes:
        """Take up to `count` bytes without joining chunks. The result is empty only at the end of the stream."""
        self.peek(1)
        return self.take(min(count, len(self._unread)))

    def take(self, count: int) -> bytes:
        """Consume and return the next `count` bytes, or fewer at the end of the stream. A whole chunk is not copied."""
        view = self.peek(count)
        block = view.obj if isinstance(view.obj, bytes) and len(view.obj) == len(view) else bytes(view)
        self._unread = self._unread[len(block) :]
        self._offset += len(block)
        return block
