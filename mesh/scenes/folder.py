"""The one way in which engines open a file of a scene.

A job names files: its scene file, its environment, the buffers and images inside the scene. Whoever submits it may write
any name there, and another machine opens it, with its user's rights. So every engine asks `scene_file` where a file lies.
A node unpacks what the scene's table lists into an empty folder, hence what is a plain file inside is in the table.
"""

from __future__ import annotations

from pathlib import Path

from mesh.errors import MeshError


class NotOfScene(MeshError):
    """{name!r} was not submitted with the scene, so it cannot be opened. Put that file in the scene's folder and submit the scene again."""


def scene_file(folder: Path, name: str) -> Path:
    """Where the file lies that the scene unpacked in `folder` has under `name`, which is relative and has `/` between its
    parts. Raises NotOfScene for all else: other places, `..`, folders, links, and what is not there."""
    try:
        root = folder.resolve()
        path = root / name  # which is `name` itself where that is absolute
        # A link or `..` anywhere in it leads to another path than it says.
        if path.is_relative_to(root) and path.resolve(strict=True) == path and path.is_file():
            return path
    except (OSError, ValueError, RuntimeError):
        pass  # not there, no possible name, or links in a circle
    raise NotOfScene(name=name[:200])
