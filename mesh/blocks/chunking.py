"""Splits a byte stream into blocks. The result depends only on the bytes, and memory use is bounded.

Plain data uses content-defined chunking (FastCDC, Xia et al., USENIX ATC 2016). A block ends where a hash
of the preceding bytes meets a condition, which is strict below the target size and loose above it. An
insertion therefore changes only the blocks around it. Known formats (`formats.py`) are first divided into
segments that never share a block. Data that cannot be parsed is one segment.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator

from mesh.blocks.formats import UNKNOWN, Grain, Segment, head_wanted, plan
from mesh.blocks.recipe import BLOCK_MAX
from mesh.blocks.stream import Stream
from mesh.lazy.dataclasses import dataclass

_SCAN = 192 << 10
"""Bytes that are scanned at a time, so that the temporary arrays stay in the processor's cache."""


@dataclass(frozen=True, slots=True)
class _Sizes:
    """Block sizes for one grain.

    A block has `minimum` to `maximum` bytes, though a segment's last block may be shorter. One position in
    256 is a candidate boundary. One in `hard` candidates ends a block below `normal` bytes, and one in
    `easy` above.
    """

    minimum: int
    normal: int
    maximum: int
    hard: int
    easy: int


_SIZES = {
    Grain.COARSE: _Sizes(64 << 10, 224 << 10, BLOCK_MAX, 1 << 12, 1 << 8),
    Grain.PLAIN: _Sizes(16 << 10, 56 << 10, BLOCK_MAX, 1 << 10, 1 << 6),
    Grain.FINE: _Sizes(1 << 10, 2 << 10, 16 << 10, 1 << 4, 1 << 2),
}


def cut(chunks: Iterable[bytes], segments: Iterable[Segment] | None = None) -> Iterator[bytes]:
    """Yield the data as blocks of 1 to `BLOCK_MAX` bytes, using `segments` or those of the detected
    format. The result does not depend on how the input is divided into `chunks`."""
    stream = Stream(chunks)
    for segment in _plan(stream) if segments is None else segments:
        if segment.grain is Grain.WHOLE:
            yield from _cut_whole(stream, segment)
        else:
            yield from _cut_by_content(stream, segment)


def cut_bytes(data: bytes) -> list[bytes]:
    """Like `cut`, but quicker for the many files that are too short for a second block."""
    if 0 < len(data) <= _SIZES[Grain.COARSE].minimum and plan(data) == UNKNOWN:
        return [data]
    return list(cut((data,)))


def _plan(stream: Stream) -> tuple[Segment, ...]:
    """Peek at as much of the stream as its format needs, and return its segments."""
    head = 0
    while (wanted := head_wanted(bytes(stream.peek(min(head, 20))))) > head:
        head = wanted
    return plan(bytes(stream.peek(head)))


def _cut_whole(stream: Stream, segment: Segment) -> Iterator[bytes]:
    """Yield a segment as blocks of the maximum size."""
    while block := stream.take(stream.bytes_before(BLOCK_MAX, segment.stop)):
        yield block


def _cut_by_content(stream: Stream, segment: Segment) -> Iterator[bytes]:
    """Yield a segment as blocks that end at content-defined boundaries.

    `hard` and `easy` hold the positions of the latest scan that meet the strict and the loose condition.
    No position is scanned twice, and a scan skips the start of a block, where it cannot end.
    """
    sizes = _SIZES[segment.grain]
    hard: list[int] = []
    easy: list[int] = []
    start = scanned = 0
    has_more = True
    while has_more or start < scanned:
        stop = (
            _first_between(hard, start + sizes.minimum, start + sizes.normal)
            or _first_between(easy, start + sizes.normal, start + sizes.maximum)
            or start + sizes.maximum
        )
        if stop <= scanned or not has_more:
            yield stream.take(min(stop, scanned) - start)
            start = stop
            continue
        shortest = max(scanned + 1 - start, sizes.minimum)
        data = stream.peek(stream.bytes_before(shortest + _SCAN, segment.stop))
        scanned, has_more = start + len(data), len(data) == shortest + _SCAN
        if len(data) > shortest:
            from mesh.blocks.gear import WINDOW, find_candidates  # loads numpy, which many nodes never need

            ends, hashes = find_candidates(data[shortest - WINDOW :])
            ends += start + shortest - WINDOW
            hard = ends[hashes < (1 << 32) // sizes.hard].tolist()
            easy = ends[hashes < (1 << 32) // sizes.easy].tolist()


def _first_between(ends: list[int], low: int, high: int) -> int | None:
    """Return the first of the ascending `ends` with `low <= end < high`."""
    index = bisect_left(ends, low)
    return ends[index] if index < len(ends) and ends[index] < high else None
