"""Splits a scene's files into common ones and parts, according to a list in the scene's own tree.

The list is an ordinary file, so nodes of release 0.1.0 ignore it and fetch everything. In an unpacked scene, an empty
*placeholder* stands for each file that has not been fetched.
"""

from __future__ import annotations

import json
import os
from bisect import bisect_left
from collections.abc import Mapping, Sequence
from operator import attrgetter

from mesh.blocks.tree import TreeEntry
from mesh.lazy.dataclasses import dataclass
from mesh.model.scene_parts import MAX_PARTS, NO_FRAMES, FrameRange, numbers_in

FRAMES_FILE = ".mesh-frames.json"
VOLUMES_FILE = ".mesh-volumes.json"
"""Lists the files that are on shared volumes (`mesh/node/storage/volumes/listing.py`)."""
MAX_LIST_BYTES = 128 << 20


@dataclass(frozen=True, slots=True)
class SplitScene:
    common: Sequence[TreeEntry]
    ranges: tuple[FrameRange, ...] = ()
    parts: tuple[Sequence[TreeEntry], ...] = ()

    def files_of(self, parts: int) -> list[TreeEntry]:
        """Return the files of the parts that are selected by the bit mask `parts`."""
        numbers = numbers_in(parts & ((1 << len(self.parts)) - 1))
        return [entry for number in numbers for entry in self.parts[number]]


def encode_frame_list(files: Mapping[str, FrameRange]) -> bytes:
    """Group files by the frames that read them. If there are too many groups, neighbours are merged."""
    groups: dict[FrameRange, list[str]] = {}
    for name, (first, last) in sorted(files.items()):
        groups.setdefault((first, last) if first <= last else NO_FRAMES, []).append(name)
    unread, ranges = groups.pop(NO_FRAMES, []), sorted(groups)
    step = 1 + len(ranges) // (MAX_PARTS - 1)
    parts = [
        [
            merged[0][0],
            max(last for _, last in merged),
            [name for frame_range in merged for name in groups[frame_range]],
        ]
        for merged in (ranges[start : start + step] for start in range(0, len(ranges), step))
    ]
    if unread:
        parts.append([*NO_FRAMES, unread])
    return json.dumps({"parts": parts}, separators=(",", ":")).encode()


def split_scene(entries: Sequence[TreeEntry], frame_list: bytes) -> SplitScene:
    """Divide a scene's files according to its frame list.

    Any member may have written the list, so it is not trusted. If it is malformed, all files are common.
    """
    common = {entry.path: entry for entry in entries}
    try:
        listed = json.loads(frame_list)["parts"]
        ranges = tuple((first, last) for first, last, _ in listed)
        if len(ranges) > MAX_PARTS or not all(
            type(end) is int for frame_range in ranges for end in frame_range
        ):
            return SplitScene(entries)
        parts = tuple(
            [common.pop(name) for name in names if name in common and name not in (FRAMES_FILE, VOLUMES_FILE)]
            for _, _, names in listed
        )
    except (ValueError, TypeError, KeyError, RecursionError):
        return SplitScene(entries)
    return SplitScene(tuple(common.values()), ranges, parts)


def find_entry(entries: Sequence[TreeEntry], path: str) -> TreeEntry | None:
    """Look a file up in a scene's table, which is sorted."""
    at = bisect_left(entries, path, key=attrgetter("path"))
    return entries[at] if at < len(entries) and entries[at].path == path else None


def make_placeholder(path: str) -> None:
    open(path, "xb").close()
    os.utime(path, (0, 0))


def is_placeholder(path: str) -> bool:
    """Return whether `path` is a placeholder: an empty file with a modification time of 0. Links are
    followed.

    A real empty file has the time at which it was unpacked.
    """
    try:
        status = os.stat(path)
    except (OSError, ValueError):
        return False
    return status.st_size == 0 and status.st_mtime_ns == 0 and os.path.isfile(path)
