"""Decides at submit which simulations the farm can bake, and whether frames can be rendered from a part of their caches.

Each reason is a clause that continues `because`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from graphlib import CycleError
from typing import Any

import bpy

from .bakes import is_zone
from .datablocks import curves
from .pieces import scenes_of
from .sequencer import is_sequence
from .sim_links import Links, dependencies, groups, reachable, stages
from .simulate import frames_ahead, unbaked
from .simulations import Simulation, simulations, view_layer_of


def bake_facts(scene: Any) -> dict[str, object]:
    """Return the independent `groups` that can be baked, the `refused` simulations by owner, the `obstacles` to rendering
    behind the bake, and the `window` of neighbouring frames that a frame reads."""
    found = simulations(scene)
    links = dependencies(scene, found) if found else {}
    refused = _refusals(scene, links)
    able = {one: others for one, others in links.items() if one not in refused}
    obstacles = [
        *refused.values(),
        *(f"{name} is not part of the scene" for name in set(unbaked()) - {one.owner.name for one in found}),
        *(_scene_obstacles(scene) if found else ()),
        *(reason for one in able for reason in _obstacles(one)),
    ]
    return {
        "groups": [[one.describe() for one in group] for group in groups(able)],
        "refused": {one.owner.name: reason for one, reason in refused.items()},
        "obstacles": obstacles,
        "window": frames_ahead(scene),
    }


def _refusals(scene: Any, links: Links) -> dict[Simulation, str]:
    enabled = set(_enabled_objects(view_layer_of(scene).layer_collection)) if links else set()
    found = list(links)
    own = {one: reason for one in found if (reason := next(_faults(scene, one, enabled, found), ""))}
    for group in groups(links):
        try:
            stages({one: links[one] for one in group})
        except CycleError:
            reason = f"{group[0].owner.name} is among simulations of different kinds that affect each other"
            own = dict.fromkeys(group, reason) | own
    causes = {one: next((other for other in own if other in reachable([one], links)), None) for one in found}
    return {one: own.get(one, own[cause]) for one, cause in causes.items() if cause}


def _enabled_objects(layer: Any) -> Iterator[Any]:
    if not (layer.exclude or layer.collection.hide_viewport):
        yield from (one for one in layer.collection.objects if not one.hide_viewport)
        for child in layer.children:
            yield from _enabled_objects(child)


def _faults(scene: Any, one: Simulation, enabled: set[Any], found: Sequence[Simulation]) -> Iterator[str]:
    """Yield the reasons why its cache files alone would not reproduce a local bake."""
    name = one.owner.name
    if one.owner.library or one.owner.override_library:
        yield f"{name} is linked from a library"
    for thing in one.objects:
        if thing not in enabled:
            yield f"{thing.name} is disabled in viewports or is not in the view layer"
    if one.first >= one.last or not one.objects or _is_empty(one):
        yield f"{name} has nothing to simulate"
    # Frame 0 of a point cache has no file. If it starts below 0, Blender finds none of its files after loading.
    if one.first < (1 if one.has_point_cache else 0):
        yield f"the simulation of {name} starts before frame 1"
    if one.has_point_cache and one.settings.frame_step != 1:
        yield f"the cache of {name} has a Cache Step above 1"
    if scene.render.frame_map_old != scene.render.frame_map_new:
        yield "the scene uses Time Stretching"
    if one.kind == "PARTICLE_SYSTEM":
        yield from _particle_faults(scene, one)
    elif one.kind == "DYNAMIC_PAINT":
        surface = one.modifier.canvas_settings.canvas_surfaces[one.part]
        if surface.surface_format != "VERTEX" or not surface.is_active:
            yield f"a paint surface of {name} is inactive or writes an image sequence"
    elif one.kind == "FLUID" and one.settings.use_guide:
        yield f"the fluid of {name} uses guides"
    elif one.kind == "NODES":
        zones = sum(is_zone(bake) for other in one.owner.modifiers for bake in getattr(other, "bakes", ()))
        if zones > sum(other.kind == one.kind and other.owner == one.owner for other in found):
            yield f"{name} also has simulation zones that are baked or disabled"


def _is_empty(one: Simulation) -> bool:
    if one.kind == "NODES":
        return not any(socket.is_linked for socket in one.settings.node.outputs)
    if one.kind == "PARTICLE_SYSTEM":
        settings = one.modifier.particle_system.settings
        return settings.type == "EMITTER" and not settings.count
    return False


def _particle_faults(scene: Any, one: Simulation) -> Iterator[str]:
    """Blender keeps the deaths of particles in the .blend, not in the cache files."""
    settings, name = one.modifier.particle_system.settings, one.owner.name
    if settings.type != "EMITTER":
        return
    if settings.physics_type in ("NO", "KEYED"):
        yield f"the particles of {name} have no physics to bake"
    colliders = (thing.collision for thing in scene.objects if thing.collision and thing.collision.use)
    if settings.use_die_on_collision or any(collider.use_particle_kill for collider in colliders):
        yield f"the particles of {name} die on collision"
    shows_dead = settings.use_dead or any(user.show_dead for user in _particle_users(one))
    if (
        shows_dead
        and settings.frame_start + settings.lifetime * (1 - settings.lifetime_random) <= scene.frame_end
    ):
        yield f"the particles of {name} are shown after they have died"


def _particle_users(one: Simulation) -> Iterator[Any]:
    """Yield the Explode and Particle Instance modifiers that read the particles of its object."""
    yield from (modifier for modifier in one.owner.modifiers if modifier.type == "EXPLODE")
    for thing in bpy.data.objects:
        yield from (it for it in thing.modifiers if it.type == "PARTICLE_INSTANCE" and it.object == one.owner)


def _scene_obstacles(scene: Any) -> Iterator[str]:
    if is_sequence(scene) or scenes_of(scene) != [scene]:
        yield "the image is made of strips or of several scenes"
    if any("motion_blur" in curve.data_path for curve in curves(scene)):
        yield "motion blur is animated"


def _obstacles(one: Simulation) -> Iterator[str]:
    """Yield the reasons why a frame could be wrong if it is rendered from the neighbouring frames of this cache."""
    name = one.owner.name
    if one.kind == "FLUID" and one.settings.cache_frame_offset:
        yield f"the fluid cache of {name} has a frame offset"
    if (
        one.kind == "PARTICLE_SYSTEM"
        and (settings := one.modifier.particle_system.settings).type == "EMITTER"
    ):
        draws_paths = settings.render_type == "PATH" or settings.child_type == "INTERPOLATED"
        if (
            draws_paths
            or settings.trail_count > 1
            or any(getattr(it, "use_path", 0) for it in _particle_users(one))
        ):
            yield f"the particles of {name} are drawn with trails or paths, which read the whole cache"
    stack = one.owner.modifiers[: one.owner.modifiers.find(one.modifier.name)] if one.modifier else ()
    for modifier in stack:
        levels = getattr(modifier, "levels", 0), getattr(modifier, "render_levels", 0)
        if modifier.show_viewport != modifier.show_render or (
            modifier.show_render and levels[0] != levels[1]
        ):
            yield f"the modifier {modifier.name} of {name} differs between the viewport and the render"
