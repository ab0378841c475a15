"""Lets Blender open a copy of a .blend as if it were in the original's place.

Relative paths start at the file's folder, and disk caches are named after the file. So the copy is opened through a folder of
links that mirrors this machine's disk, in which only the link to the .blend leads elsewhere. A system without symbolic
links gets a copy in the original's folder instead.
"""

from __future__ import annotations

import filecmp
import os
import secrets
import shutil
from contextlib import suppress
from pathlib import Path
from typing import Any

from mesh.engines.blender.inside.disk import SNAPSHOT_MARK
from mesh.engines.file_map import FileMap
from mesh.engines.support.scene_view import SceneView
from mesh.errors import MeshError
from mesh.system import files, paths
from mesh.system.staging import new_folder, remove_later


class SnapshotNotCopied(MeshError):
    """The scene is inspected in a copy beside {file}, which cannot be written: {reason}. Save the file in another folder."""


def in_place_of(scene: Path, snapshot: Path) -> Path:
    """Return a path at which `snapshot` has the name and surroundings of `scene`. `remove_later` removes it."""
    if not paths.HAS_SYMLINKS:
        return _copy_beside(scene, snapshot)
    remove_later(files.remove_tree, work := new_folder(prefix="mesh-snapshot-"))
    view = SceneView(Path("/"), FileMap("/", str(scene), "/"), work)
    link = Path(view.place(str(scene)))
    files.remove(link)
    link.symlink_to(os.path.abspath(snapshot))
    return link


def _copy_beside(scene: Path, snapshot: Path) -> Path:
    copy = scene.with_stem(f"{scene.stem}.mesh-snapshot-{secrets.token_hex(4)}")
    try:
        shutil.copyfile(snapshot, copy)
    except OSError as error:
        with suppress(OSError):
            if filecmp.cmp(scene, snapshot, shallow=False):  # a saved file on a read-only share
                return scene
        raise SnapshotNotCopied(file=scene, reason=error.strerror) from error
    finally:
        remove_later(files.remove, copy)
    return copy


def with_real_paths(facts: Any, opened: Path, scene: Path) -> Any:
    """Translate the paths that Blender has found in `opened` to those that it would have found in `scene`."""
    mark = SNAPSHOT_MARK.search(opened.name) if opened.name != scene.name else None
    added = mark[0] if mark else str(opened).removesuffix(str(scene))

    def translate(value: Any) -> Any:
        if isinstance(value, dict):
            return {translate(key): translate(item) for key, item in value.items()}
        if isinstance(value, list):
            return [translate(item) for item in value]
        return value.replace(added, "") if isinstance(value, str) else value

    return translate(facts) if added else facts
