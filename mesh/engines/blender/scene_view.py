"""A folder of symbolic links that shows a job's files under the paths that they have on the submitter's machine.

Blender opens the scene in this view, so every relative path resolves as it does at home. A folder is a single link to the
unpacked scene, unless it leads to the .blend or to a file that has another name in the job's tree.
"""

from __future__ import annotations

import json
import os
import tempfile
from pathlib import Path

from mesh.engines.blender.inside.volumes import MAPPED_SUFFIX
from mesh.engines.file_map import (
    MAP_FILE,
    MAX_MAP_BYTES,
    STORED_FOLDER,
    BadFileMap,
    FileMap,
    decode_map,
    normalized,
)
from mesh.engines.playback_files import PLAYBACK_FILES
from mesh.scenes.folder import scene_file


def read_map(folder: Path) -> FileMap | None:
    """Return the file map of an unpacked scene. Jobs from release 0.1.0 have none. Raises BadFileMap."""
    if not (folder / MAP_FILE).exists():
        return None
    with scene_file(folder, MAP_FILE).open("rb") as file:
        return decode_map(file.read(MAX_MAP_BYTES))


def default_map(home: str, entry: str) -> FileMap:
    """Return a map for a job without one."""
    home = normalized(home)
    return FileMap(home, normalized(f"{home}/{entry}"), home)


class SceneView:
    def __init__(self, folder: Path, file_map: FileMap, work: Path) -> None:
        """Create a view of the scene unpacked in `folder`, in a new folder below `work`. Raises BadFileMap, NotOfScene."""
        self.map = file_map
        self.folder = os.path.realpath(folder)
        self.root = os.path.join(os.path.realpath(tempfile.mkdtemp(prefix="scene-", dir=work)), "disk")
        """The folder that stands for the root of the submitter's file system."""
        try:
            Path(self.root + MAPPED_SUFFIX).write_text(json.dumps(file_map.mapped))
            self._link(file_map.home, self.folder)
            self._expand(os.path.dirname(file_map.scene))
            for path, name in file_map.stored.items():
                self._link(path, str(scene_file(folder, name)))
            for path, name in file_map.aliases.items():
                self._link(path, name)
        except (OSError, ValueError) as error:
            raise BadFileMap(reason=error) from error

    def place(self, path: str) -> str:
        """Return the place in the view of a path on the submitter's machine."""
        return self.root + path.rstrip("/")

    def original(self, path: str) -> str | None:
        """Return the submitter's path for a path in the view or in the unpacked scene, and None for any other."""
        for here, there in ((self.root, "/"), (self.folder, self.map.home)):
            if f"{path}/".startswith(f"{here}/"):
                return normalized(there + path[len(here) :])
        return None

    def writable(self, folder: str) -> Path:
        """Return the place of a folder, made so that files can be added to it. Its uploaded files stay read-only."""
        self._expand(folder)
        return Path(self.place(folder))

    def _link(self, path: str, target: str) -> None:
        if path != "/":
            self._expand(os.path.dirname(path))
        if not os.path.lexists(self.place(path)):
            os.symlink(target, self.place(path))

    def _expand(self, folder: str) -> None:
        """Make `folder` and its parents real folders. A link is replaced by a folder of links to the same content."""
        if folder != "/":
            self._expand(os.path.dirname(folder))
        place = self.place(folder)
        if os.path.islink(place):
            target = os.path.realpath(place)
            os.unlink(place)
            os.mkdir(place)
            for name in os.listdir(target):
                if name not in (MAP_FILE, STORED_FOLDER, *PLAYBACK_FILES):
                    os.symlink(os.path.join(target, name), os.path.join(place, name))
        elif not os.path.isdir(place):
            os.mkdir(place)
