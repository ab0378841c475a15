"""The simulations of the open .blend: what they are, and which frames they span. `sim_graph.py` finds those that matter."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from hashlib import blake2b
from typing import Any

import bpy

from .bakes import has_data, is_zone
from .identity import name_among
from .overrides import is_animated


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
    scene: Any
    """The scene in which it is baked."""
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

    @property
    def name(self) -> str:
        """The object by which a user knows it."""
        thing = self.owner if self.modifier else next(filter(_falls, self.objects), self.owner)
        return name_among(thing, bpy.data.objects)

    @property
    def emission(self) -> Any:
        """Its particle settings if it emits particles, and otherwise None."""
        settings = self.modifier.particle_system.settings if self.kind == "PARTICLE_SYSTEM" else None
        return settings if settings and settings.type == "EMITTER" else None

    @property
    def is_hair(self) -> bool:
        return self.kind == "PARTICLE_SYSTEM" and not self.emission

    @property
    def surface(self) -> Any:
        return self.modifier.canvas_settings.canvas_surfaces[self.part]

    @property
    def first(self) -> int:
        return int(self._range()[0])

    @property
    def last(self) -> int:
        return int(self._range()[1])

    def _range(self) -> tuple[float, float]:
        settings, scene = self.settings, self.scene
        if emission := self.emission:  # Blender derives the range of its cache from the emission
            end = max(scene.frame_end, scene.frame_preview_end if scene.use_preview_range else 0)
            return max(1, emission.frame_start), min(emission.frame_end + emission.lifetime + 1, end)
        if self.kind == "FLUID":
            return settings.cache_frame_start, settings.cache_frame_end
        if self.kind == "DYNAMIC_PAINT":
            return self.surface.frame_start, self.surface.frame_end
        if self.kind != "NODES" or settings.use_custom_simulation_frame_range:
            return settings.frame_start, settings.frame_end
        if scene.use_custom_simulation_range:
            return scene.simulation_frame_start, scene.simulation_frame_end
        return scene.frame_start, scene.frame_end

    @property
    def is_baked(self) -> bool:
        if self.kind == "NODES":
            return has_data(self.owner, self.modifier, self.settings)
        if self.kind == "FLUID":
            return bool(self.settings.has_cache_baked_data)
        return bool(self.settings.is_baked or self.settings.use_external)

    @property
    def is_idle(self) -> bool:
        """Whether it keeps no state from one frame to the next, so that there is nothing to bake."""
        if self.kind == "RIGID_BODY":
            return not (_may_be(self.owner.rigidbody_world, "enabled") and any(map(_falls, self.objects)))
        if self.kind == "NODES":
            node = self.settings.node
            return bool(node.mute or not any(socket.is_linked for socket in node.outputs))
        if self.kind == "DYNAMIC_PAINT":  # an image sequence reaches the picture as a texture
            return self.surface.surface_format != "VERTEX" or not _may_be(self.surface, "is_active")
        emission = self.emission
        return bool(emission and (not emission.count or emission.physics_type in ("NO", "KEYED")))

    @property
    def switch(self) -> tuple[Any, str]:
        """The property that enables it in the viewport."""
        return (self.modifier, "show_viewport") if self.modifier else (self.owner.rigidbody_world, "enabled")

    @property
    def is_switched(self) -> bool:
        """Whether keyframes or a driver start and stop it. Those that only spare the viewport do not count."""
        return is_animated(*self.switch) and (not self.modifier or is_animated(self.modifier, "show_render"))

    def is_on(self, switch: str) -> bool:
        """Return whether its modifier has `show_render` or `show_viewport` at some frame."""
        return self.modifier is None or _may_be(self.modifier, switch)

    def describe(self) -> dict[str, Any]:
        """Return what is needed to find it again, and to know its files."""
        modifier = self.modifier.name if self.modifier else ""
        found = {"kind": self.kind, "owner": self.owner.name, "modifier": modifier, "part": self.part}
        return {**found, "key": self.key, "first": self.first, "last": self.last}


def _may_be(holder: Any, name: str) -> bool:
    return bool(getattr(holder, name)) or is_animated(holder, name)


def _falls(thing: Any) -> bool:
    return bool(thing.rigid_body and thing.rigid_body.type == "ACTIVE")


def simulations(scene: Any) -> list[Simulation]:
    """Return all those of the file, whether or not they are baked, enabled or used. Objects are taken to be in `scene`."""
    found = [one for thing in bpy.data.objects for one in of_object(scene, thing)]
    worlds = [(owner, owner.rigidbody_world) for owner in bpy.data.scenes if owner.rigidbody_world]
    return found + [
        Simulation("RIGID_BODY", owner, None, it.point_cache, owner) for owner, it in worlds if it.point_cache
    ]


def of_object(scene: Any, thing: Any) -> list[Simulation]:
    return [one for modifier in thing.modifiers for one in _of_modifier(scene, thing, modifier)]


def _of_modifier(scene: Any, thing: Any, modifier: Any) -> Iterator[Simulation]:
    def one(settings: Any, part: str | int = "") -> Simulation:
        return Simulation(modifier.type, thing, modifier, settings, scene, part)

    if modifier.type in ("CLOTH", "SOFT_BODY"):
        yield one(modifier.point_cache)
    elif modifier.type == "DYNAMIC_PAINT" and modifier.canvas_settings:
        yield from (one(it.point_cache, it.name) for it in modifier.canvas_settings.canvas_surfaces)
    elif modifier.type == "PARTICLE_SYSTEM":
        system = modifier.particle_system
        if system.settings.type == "EMITTER" or (system.settings.type == "HAIR" and system.use_hair_dynamics):
            yield one(system.point_cache)
    elif modifier.type == "FLUID" and modifier.fluid_type == "DOMAIN":
        yield one(modifier.domain_settings)
    elif modifier.type == "NODES":
        yield from (one(bake, bake.bake_id) for bake in getattr(modifier, "bakes", ()) if is_zone(bake))


def view_layer_of(scene: Any) -> Any:
    """Return the view layer in which the scene is baked."""
    return bpy.context.view_layer if scene == bpy.context.scene else scene.view_layers[0]


def working_in(scene: Any) -> Any:
    """Return a context manager in which operators and updates act on this scene, whichever one the file shows."""
    return bpy.context.temp_override(scene=scene, view_layer=view_layer_of(scene))


def chosen(found: Sequence[Simulation], keys: Sequence[str]) -> list[Simulation]:
    """Return those with these keys. Raises RuntimeError if one is missing."""
    wanted = [one for one in found if one.key in keys]
    if len(wanted) != len(keys):
        raise RuntimeError("This version does not find all the simulations that were submitted.")
    return wanted
