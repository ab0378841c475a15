# SPDX-License-Identifier: GPL-3.0-or-later
"""Frames and their files, as Blender and the mesh write them. Pure."""

import os
import re
import struct
from array import array


def frame_set(first, last, step):
    """`1-240x2`."""
    return f"{first}-{last}x{step}" if step > 1 else f"{first}-{last}"


def output_pattern(path_of):
    """Where Blender writes an animation, as `mesh submit --output` wants it: hashes stand for the frame's number, and the ending
    is left to the mesh. `path_of` gives the path of one frame; of a movie it is always the same, and its images get their
    usual names in its folder: those are what the command looks for that makes them a movie."""
    one, two = path_of(1), path_of(2)
    if one == two:
        return os.path.join(os.path.dirname(one), "")
    end = 1 + max(
        place for place, letters in enumerate(zip(one, two, strict=False)) if letters[0] != letters[1]
    )
    digits = next(count for count in range(1, 10) if len(path_of(10**count)) > len(one))
    pattern = f"{one[: end - digits]}{'#' * digits}{one[end:]}"
    name, ending = os.path.splitext(pattern)
    return pattern if "#" in ending else name


def is_windows_path(path):
    """Whether Blender cannot resolve a path on this system. The mesh can, if the path is on a shared volume."""
    return os.name != "nt" and bool(re.match(r"[A-Za-z]:|\\\\", path))


def planes_of(name, planes):
    """Which of a job's `planes` show a pass, as red, green, blue and alpha. One that only the last step makes is shown as the
    picture itself."""
    own = [plane for plane in planes if plane.rpartition(".")[0] == name]
    return [*(own * 3)[:3], "A"] if own else ["R", "G", "B", "A"]


def buckets_of(data):
    """The pixels that a node gives of a result, as Blender draws them: each with its left, top, width and height, and its values
    by rows from the bottom."""
    at = 0
    while at < len(data):
        left, top, width, height = struct.unpack_from("<4I", data, at)
        start, row = at + 16, 16 * width
        at = start + row * height
        rows = (data[place : place + row] for place in range(at - row, start - 1, -row))
        yield left, top, width, height, array("f", b"".join(rows))
