"""The unbaked simulations of the open .blend: what they are, and which frames they span."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from hashlib import blake2b
from typing import Any

import bpy

from .bakes import is_unbaked_zone


@dataclass(frozen=True, eq=False)
class Simulation:
    """One cache."""

    kind: str
    """The type of its modifier, or `RIGID_BODY`."""
    owner: Any
    """Its object, or the scene of a rigid body world."""
    modifier: Any
    settings: Any
    """Its point cache, fluid domain or zone bake."""
    first: int
    last: int
    part: str | int = ""
    """Which of its modifier's paint surfaces or zones it is."""

    @property
    def key(self) -> str:
        """Identifies it in every copy of the file, and names its cache files."""
        identity = (self.kind, self.owner.name_full, self.modifier and self.modifier.name, self.part)
        return blake2b(repr(identity).encode(), digest_size=6).hexdigest()

    @property
    def has_point_cache(self) -> bool:
        return self.kind not in ("NODES", "FLUID")

    @property
    def objects(self) -> list[Any]:
        """The objects that it moves or deforms."""
        if self.modifier:
            return [self.owner]
        world = self.owner.rigidbody_world
        return [one for group in (world.collection, world.constraints) if group for one in group.all_objects]

    def describe(self) -> dict[str, Any]:
        """Return what is needed to find it again, and to know its files."""
        modifier = self.modifier.name if self.modifier else ""
        found = {"kind": self.kind, "owner": self.owner.name, "modifier": modifier, "part": self.part}
        return {**found, "key": self.key, "first": self.first, "last": self.last}


def simulations(scene: Any) -> list[Simulation]:
    """Return those that may affect a scene. Hidden ones are included, because they may drive visible objects."""
    found: list[Simulation] = []
    for thing in bpy.data.objects:
        if thing.users and (scene in thing.users_scene or not thing.hide_render or thing.animation_data):
            for modifier in thing.modifiers:
                if modifier.show_render or modifier.show_viewport:
                    found += _of_modifier(scene, thing, modifier)
    world = scene.rigidbody_world
    if world and world.enabled and (cache := world.point_cache):
        found.append(Simulation("RIGID_BODY", scene, None, cache, cache.frame_start, cache.frame_end))
    return [one for one in found if not (one.has_point_cache and _has_data(one.settings))]


def _has_data(cache: Any) -> bool:
    return bool(cache.is_baked or cache.use_external)


def _of_modifier(scene: Any, thing: Any, modifier: Any) -> Iterator[Simulation]:
    def one(settings: Any, first: float, last: float, part: str | int = "") -> Simulation:
        return Simulation(modifier.type, thing, modifier, settings, int(first), int(last), part)

    if modifier.type in ("CLOTH", "SOFT_BODY"):
        yield one(modifier.point_cache, modifier.point_cache.frame_start, modifier.point_cache.frame_end)
    elif modifier.type == "DYNAMIC_PAINT" and modifier.canvas_settings:
        for surface in modifier.canvas_settings.canvas_surfaces:
            yield one(surface.point_cache, surface.frame_start, surface.frame_end, surface.name)
    elif modifier.type == "PARTICLE_SYSTEM":
        system = modifier.particle_system
        settings, cache = system.settings, system.point_cache
        if settings.type == "EMITTER":  # Blender derives the range of its cache from the emission
            last = min(settings.frame_end + settings.lifetime + 1, _last_played(scene))
            yield one(cache, max(1, settings.frame_start), last)
        elif system.use_hair_dynamics:
            yield one(cache, cache.frame_start, cache.frame_end)
    elif modifier.type == "FLUID" and modifier.fluid_type == "DOMAIN":
        if not (domain := modifier.domain_settings).has_cache_baked_data:
            yield one(domain, domain.cache_frame_start, domain.cache_frame_end)
    elif modifier.type == "NODES":
        for bake in getattr(modifier, "bakes", ()):
            if is_unbaked_zone(thing, modifier, bake):
                yield one(bake, *_zone_range(scene, bake), bake.bake_id)


def _last_played(scene: Any) -> int:
    return int(max(scene.frame_end, scene.frame_preview_end if scene.use_preview_range else scene.frame_end))


def _zone_range(scene: Any, bake: Any) -> tuple[int, int]:
    if bake.use_custom_simulation_frame_range:
        return bake.frame_start, bake.frame_end
    if scene.use_custom_simulation_range:
        return scene.simulation_frame_start, scene.simulation_frame_end
    return scene.frame_start, scene.frame_end


def view_layer_of(scene: Any) -> Any:
    """Return the view layer in which the scene is baked."""
    return bpy.context.view_layer if scene == bpy.context.scene else scene.view_layers[0]


def chosen(found: list[Simulation], keys: list[str]) -> list[Simulation]:
    """Return those with these keys. Raises RuntimeError if one is missing."""
    wanted = [one for one in found if one.key in keys]
    if len(wanted) != len(keys):
        raise RuntimeError("This version does not find all the simulations that were submitted.")
    return wanted
