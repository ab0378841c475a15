"""Reads, checks and packs scene files. Importing the package loads no library; opening a scene does."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from mesh.scenes.folder import scene_file

if TYPE_CHECKING:
    from mesh.scenes.description import SceneDescription
    from mesh.scenes.findings import Findings


def _accept_any_memory(_need: int) -> None:
    """Accept any memory requirement."""


def open_scene(
    path: Path,
    *,
    scene: str = "",
    clip: str = "",
    variant: str = "",
    without: tuple[str, ...] = (),
    foreseen: Callable[[int], None] = _accept_any_memory,
) -> SceneDescription:
    """Open a .gltf or .glb file. It may refer only to files in its own folder.

    `scene`, `clip` and `variant` select by name. If they are empty, the result has the file's default scene, the
    clips that can play together (`gltf/clips.py`), and no material variant. A clip loops after its end. `without`
    lists images to leave out, in the form `images[3]`. `foreseen` is called with the minimum bytes of memory that the
    scene needs, before much of it is read, and may raise.

    Raises a MeshError from `mesh.scenes.errors` if the file is missing or damaged, needs something unsupported, or
    has no scene, clip or variant of the given name.
    """
    # Imported here, because the command line imports this package and must start quickly.
    from mesh.scenes.gltf.opening import Choices, open_gltf

    choices = Choices(scene, clip, variant, without)
    return open_gltf(path, choices, foreseen, partial(scene_file, path.parent))


def check_scene(
    path: Path,
    locate: Callable[[str], Path],
    *,
    scene: str = "",
    clip: str = "",
    variant: str = "",
    times: Iterable[float] = (),
) -> Findings:
    """Check a scene at these times as `open_scene` would, but faster, and return its warnings and unreadable images.

    `locate` maps a path in the scene's folder to a local file. Raises the errors of `open_scene`.
    """
    from mesh.scenes.gltf.opening import Choices, check_gltf

    return check_gltf(path, Choices(scene, clip, variant), _accept_any_memory, locate, times)
