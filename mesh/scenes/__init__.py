"""Scene files: reading, checking and packing them. Importing this loads no library; opening a scene does."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from mesh.scenes.folder import scene_file

if TYPE_CHECKING:
    from mesh.scenes.description import SceneDescription
    from mesh.scenes.findings import Findings


def _any(_need: int) -> None:
    """Whatever memory a scene needs is there."""


def open_scene(
    path: Path,
    *,
    scene: str = "",
    clip: str = "",
    variant: str = "",
    without: tuple[str, ...] = (),
    foreseen: Callable[[int], None] = _any,
) -> SceneDescription:
    """The scene in a .gltf or .glb file, which names only files in its folder.

    `scene`, `clip` and `variant` choose by name; left empty, they mean the file's default scene, its first
    animation clip, and the materials as they are. A clip plays over and over when the time passes its end.
    `without` names images that nothing shows, as `images[3]`. `foreseen` is told how many bytes the scene needs at least,
    before much of it is read, and may raise.
    Raises a MeshError of mesh.scenes.errors when the file is missing, damaged or asks for what is unknown.
    """
    # Loaded here, since the command line imports this package and must start at once.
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
    """What is wrong with a scene that is to be rendered at these times, found as `open_scene` finds it, but quicker.
    `locate` says where a file of its folder lies. Raises what `open_scene` raises."""
    from mesh.scenes.gltf.opening import Choices, check_gltf

    return check_gltf(path, Choices(scene, clip, variant), _any, locate, times)
