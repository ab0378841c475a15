"""Reads the scenes of templates with `scan = true`, to find the files that they name.

scan           what a scan finds, and how paths are resolved
mlt            Kdenlive and Shotcut projects
kdenlive       the length of a Kdenlive timeline
editor_files   the wipes that come with an editor
synfig         Synfig canvases
ffconcat       ffmpeg's lists of clips
tracks         sound tracks that ffmpeg cannot decode
povray         whether a scene needs its library folders
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

from mesh.engines.command.scenes.ffconcat import read_list
from mesh.engines.command.scenes.mlt import read_project
from mesh.engines.command.scenes.scan import SceneScan, UnreadableEdit
from mesh.engines.command.scenes.synfig import read_canvas
from mesh.engines.contract import Wish

_READERS = {
    ".kdenlive": read_project,
    ".mlt": read_project,
    ".sif": read_canvas,
    ".sifz": read_canvas,
    ".ffconcat": read_list,
}


def has_frames(scene: Path) -> bool:
    """Return whether a scene of this type specifies its frame range."""
    return _READERS.get(scene.suffix.lower()) is read_canvas


def scan_scene(scene: Path, wish: Wish[Any]) -> SceneScan:
    """A scene of any other type is taken to name no files. Raises UnreadableEdit."""
    scan = SceneScan(wish)
    if reader := _READERS.get(scene.suffix.lower()):
        try:
            scan.follow(str(scene), reader)
        except RecursionError:
            raise UnreadableEdit(file=scene.name, reason="it is nested too deeply") from None
    return scan
