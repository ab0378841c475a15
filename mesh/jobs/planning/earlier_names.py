"""Finds the name under which a scene was submitted before, so that an update continues that shot.

The default name depends on the other files of the request: `sh010/shot.blend` is `shot` alone, and `sh010-shot` beside a namesake.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from mesh.jobs.planning.plan import InspectedScene
from mesh.jobs.planning.targets import possible_names


def with_earlier_name(scene: InspectedScene, has_shot: Callable[[InspectedScene], bool]) -> InspectedScene:
    """`has_shot` tells whether the same scene has files or jobs under a name."""
    target = scene.target
    base = target.prefix or target.name or target.file.stem
    if scene.wish is None or not scene.name.startswith(base) or has_shot(scene):
        return scene
    others = (name for name in possible_names(target.file, scene.spec.name) if name != base)
    renamed = (_renamed(scene, other, scene.name.removeprefix(base)) for other in others)
    return next(filter(has_shot, renamed), scene)


def _renamed(scene: InspectedScene, base: str, suffix: str) -> InspectedScene:
    target = replace(scene.target, prefix=base if suffix else "")
    return with_name(replace(scene, target=target), base + suffix)


def with_name(scene: InspectedScene, name: str) -> InspectedScene:
    return replace(
        scene,
        target=replace(scene.target, name=name),
        wish=scene.wish and replace(scene.wish, name=name),
        prepared=scene.prepared and replace(scene.prepared, name=name),
        known=scene.known and replace(scene.known, name=name),
    )
