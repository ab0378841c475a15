"""Confines the files that engines open to a scene's folder.

A job names its scene file and its environment, and the scene names buffers and images. The submitter can put any name
there, and another machine opens it with its own user's rights. So every engine must resolve names with `scene_file`.
A node unpacks the files in the scene's table into an empty folder, so any regular file in there is one from the
table.
"""

from __future__ import annotations

from pathlib import Path

from mesh.errors import MeshError


class NotOfScene(MeshError):
    """{name!r} was not submitted with the scene, so it cannot be opened. Put that file in the scene's folder and submit the scene again."""


def scene_file(folder: Path, name: str) -> Path:
    """Return the path of the file `name` of the scene that is unpacked in `folder`. `name` is relative, and uses `/`.

    Raises NotOfScene for anything else: a path outside the folder, `..`, a folder, a link or a missing file.
    """
    try:
        root = folder.resolve()
        path = root / name  # an absolute `name` replaces `root`
        # A path with a link or `..` in it differs from its resolved form.
        if path.is_relative_to(root) and path.resolve(strict=True) == path and path.is_file():
            return path
    except (OSError, ValueError, RuntimeError):
        pass  # missing, an invalid name, or a loop of links
    raise NotOfScene(name=name[:200])
