"""Names the files that a render with scripts has written, as `File.name` describes.

Frames are rendered on many machines, so no two frames may deliver the same name. A file whose name does not identify its frame
is *shared*, and gets the frame's name as a prefix.
"""

from __future__ import annotations

import os
import re
from dataclasses import dataclass, field

import bpy

from .script_files import is_within

_NUMBER = re.compile(r"\d+")
_PADDING = 4
_PICTURE = re.compile(r"\.(png|exr|jpe?g|tiff?|tga|bmp|webp|avif|hdr|dpx|cin|jp2|j2c|rgb)$", re.IGNORECASE)
_NUMBERED = re.compile(r"(?<![~\d])\d[^/]*\.[^/]*$")
"""The names that `payloads/finished.py` accepts for other files than pictures."""
_NOT_PORTABLE = re.compile(r'[<>:"|?\\\x00-\x1f]|(?<=.)\*|(?<![^/])\.|[. ](?=/|$)')
"""What would hide a file, and what some systems do not allow."""


@dataclass
class FrameLayout:
    """Where a frame's output was sent at any time of its render. Paths are absolute, and places are below the job's output."""

    frame: int
    blend_folder: str
    own_names: bool
    """Whether the job's nodes accept other files than pictures under their own names."""
    saved_places: dict[str, str]
    """The place of each folder that a File Output node has in the file."""
    stems: set[str] = field(default_factory=set)
    """The paths of the frame's picture, without its extension."""
    node_folders: dict[str, str | None] = field(default_factory=dict)
    """Each has its place, unless a script has chosen the folder."""
    node_files: dict[re.Pattern[str], tuple[int, str]] = field(default_factory=dict)
    """The paths that nodes write, each with the node's address and its folder."""
    moved_late: dict[int, str] = field(default_factory=dict)
    """The folder under which a node's files are delivered, if that is not the one in which Blender has written them."""
    written_at: dict[str, int] = field(default_factory=dict)
    """The scene's current frame when Python code last opened each file for writing."""

    @property
    def folders(self) -> set[str]:
        return {*map(os.path.dirname, self.stems), *self.node_folders}

    def is_output(self, path: str) -> bool:
        """An output folder above the .blend, such as /tmp, does not make the whole project output."""
        top = self.blend_folder if is_within(path, self.blend_folder) else ""
        return any(is_within(path, folder) and is_within(folder, top) for folder in self.folders)

    def has_written(self, path: str) -> bool:
        """Whether a file comes from a node or from Python code."""
        return path in self.written_at or any(writes(one, self.frame, path) for one in self.node_files)

    def name_of(self, path: str) -> tuple[str, bool]:
        """Return a file's name and whether it is shared. The name is empty if the file is not part of the output."""
        name, is_shared = self._name_of(path)
        return _NOT_PORTABLE.sub("_", name), is_shared

    def _name_of(self, path: str) -> tuple[str, bool]:
        patterns = [one for one in self.node_files if writes(one, self.frame, path)]
        if patterns and path not in self.written_at:
            node, folder = self.node_files[max(patterns, key=lambda one: len(one.pattern))]
            return _join(self._place(self.moved_late.get(node, folder)), path, folder), False
        for stem in self.stems:
            if path.startswith(stem) and not path[len(stem) :][:1].isdigit():
                return "*" + path[len(stem) :].replace(os.sep, "/"), False
        name = self._below(path, {one: self._place(one) for one in self.node_folders}, os.path.dirname(path))
        prefixed = "*." + name.replace("/", "_")
        if number_in(name) != abs(self.frame):
            return prefixed if self.is_output(path) else "", True
        is_accepted = _PICTURE.search(name) or (self.own_names and _NUMBERED.search(name))
        return name if is_accepted else prefixed, False

    def of_other_frames(self) -> set[str]:
        """Return the files that handlers have written for another frame, as they do for motion blur. That frame delivers them."""
        series = {
            path: _NUMBER.sub("#", path)
            for path, frame in self.written_at.items()
            if number_in(self._below(path, {}, os.path.dirname(path))) == abs(frame)
        }
        own = {one for path, one in series.items() if self.written_at[path] == self.frame}
        return {path for path, one in series.items() if one in own and self.written_at[path] != self.frame}

    def _place(self, folder: str) -> str:
        place = self.node_folders[folder]
        return self._below(folder, self.saved_places, folder) if place is None else place

    def _below(self, path: str, places: dict[str, str], own_folder: str) -> str:
        """The nearest known folder decides. Without one, only the last folder's name is kept, as for any File Output node."""
        places = {self.blend_folder: ""} | places | dict.fromkeys(map(os.path.dirname, self.stems), "")
        nearest = max((one for one in places if is_within(path, one)), key=len, default=None)
        if nearest is None:
            return _join("", path, os.path.dirname(own_folder))
        return _join(places[nearest], path, nearest)


def _join(place: str, path: str, folder: str) -> str:
    return "/".join(filter(None, (*place.split(os.sep), *path[len(folder) :].split(os.sep))))


def pattern_of(folder: str, name: str) -> re.Pattern[str]:
    """Return a pattern for the paths that Blender makes of a name with padding or templates."""
    literal = re.split(r"\{[^{}]*\}|#+", name.replace("\\", "/").replace("/", os.sep))
    return re.compile(re.escape(os.path.join(folder, "")) + f"({'.*'.join(map(re.escape, literal))}.*)")


def writes(pattern: re.Pattern[str], frame: int, path: str) -> bool:
    """Whether a node writes this file for a frame. A slot's name may end in digits, which run into the frame's number."""
    found = pattern.fullmatch(path)
    is_picture = path.lower().endswith(tuple(bpy.path.extensions_image))
    return bool(found and is_picture and str(abs(frame)) in found[1])


def number_in(name: str) -> int | None:
    """Return the number that looks most like a frame's. It depends on the name alone, so one name belongs to only one frame."""
    folder, _, file = re.sub(r"\.\d*[^\d./][^./]*$", "", name).rpartition("/")  # without the extension
    if padded := re.search(r"(\d{4,})$", file) or re.search(r"(?<![^/])(\d{4,})$", folder):
        return int(padded[1])
    numbers = reversed(_NUMBER.findall(file) or _NUMBER.findall(folder))
    best = max(numbers, key=lambda one: min(len(one), _PADDING), default=None)
    return None if best is None else int(best)
