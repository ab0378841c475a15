"""Plays unbaked simulations up to the frame that is rendered, so that they look as they would after baking.

Particles are simulated while a frame is rendered, from the render geometry. Blender simulates everything else only when the
viewport shows the frame, so `blender -b` renders cloth that hangs still. Motion blur also needs the following frames, and only
the viewport's caches can hold those.
"""

from __future__ import annotations

import math
import os
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from typing import Any

import bpy

from .bakes import unbaked_zones
from .datablocks import point_caches
from .rpc import tell


def unbaked() -> Iterator[str]:
    """What moves by a simulation that has to be played from its beginning."""
    yield from (name for name, _ in _unbaked())


def _unbaked() -> Iterator[tuple[str, bool]]:
    """Yield each name, and whether it is a particle system."""
    yield from ((owner.name, system is not None) for owner, _, system in _unbaked_caches())
    yield from ((name, False) for name, domain in fluids() if not domain.has_cache_baked_data)
    yield from ((name, False) for name in unbaked_zones())


def _unbaked_caches() -> Iterator[tuple[Any, Any, Any]]:
    """Yield each point cache with its owner, and with its particle system or None."""
    for owner, cache in point_caches():
        if not (cache.is_baked or cache.use_external):
            systems = getattr(owner, "particle_systems", ())
            yield owner, cache, next((one for one in systems if one.point_cache == cache), None)


def first_frame(scene: Any) -> int:
    """Return the frame at which playing must start. A simulation can begin before the scene does."""
    starts = [scene.frame_start]
    for _, cache, system in _unbaked_caches():
        # The cache of an emitter follows its emission, and begins at frame 1 at the earliest.
        emits = system is not None and system.settings.type == "EMITTER"
        starts.append(max(1, system.settings.frame_start) if emits else cache.frame_start)
    starts += (domain.cache_frame_start for _, domain in fluids() if not domain.has_cache_baked_data)
    for name in set(unbaked_zones()):
        if scene.use_custom_simulation_range:
            starts.append(scene.simulation_frame_start)
        bakes = (bake for one in bpy.data.objects[name].modifiers for bake in getattr(one, "bakes", ()))
        starts += (bake.frame_start for bake in bakes if bake.use_custom_simulation_frame_range)
    return int(min(starts))


def frames_ahead(scene: Any) -> int:
    """Return how many frames after the rendered one its motion blur and motion vectors depend on."""
    blurs = [one for one in (scene.render, scene.eevee) if getattr(one, "use_motion_blur", False)]
    vectors = any(layer.use_pass_vector for layer in scene.view_layers)
    return max([int(vectors), *(math.ceil(float(one.motion_blur_shutter)) for one in blurs)])


def fluids() -> Iterator[tuple[str, Any]]:
    """The domains of smoke and liquids, each with the name of its object."""
    for thing in bpy.data.objects:
        for modifier in thing.modifiers:
            if modifier.type == "FLUID" and modifier.fluid_type == "DOMAIN":
                yield thing.name, modifier.domain_settings


class Play:
    """Brings the simulations of a scene to the frame that is rendered next."""

    def __init__(self, scene: Any, render: Callable[[int], None]) -> None:
        """`render(frame)` renders one by whatever engine is set."""
        kinds = [is_particles for _, is_particles in _unbaked()]
        self.needed = bool(kinds)
        self._ahead = frames_ahead(scene)
        self._seen = self.needed and (not all(kinds) or self._ahead > 0)
        """Whether they are played in the viewport."""
        self._particles = [cache for _, cache, system in _unbaked_caches() if system and self._ahead]
        """Blender blurs particles slightly differently unless their cache is marked as baked."""
        self._first = first_frame(scene)
        self._scene = scene
        self._render = render
        self._played = self._first - 1
        """The frame that was rendered last."""
        if self._seen:
            _see_what_is_rendered(scene)
        elif self.needed:
            bpy.utils.register_class(NullEngine)

    def to(self, frame: int) -> None:
        """Simulate up to a frame. Start again from the beginning if they are already past it."""
        if not self.needed:
            return
        scene = self._scene
        start = self._played + 1 if self._first <= self._played < frame else self._first
        stop = frame + self._ahead + 1 if self._ahead else frame
        _apply(bpy.ops.ptcache.free_bake, self._particles)  # this keeps the cached frames
        with nullcontext() if self._seen else _rendering_nothing(scene.render):
            for step in range(start, stop):
                tell("status", f"Simulating frame {step}")
                (scene.frame_set if self._seen else self._render)(step)
        _apply(bpy.ops.ptcache.bake_from_cache, self._particles)
        if self._seen:
            scene.frame_set(frame)
        self._played = frame


def _apply(operator: Any, caches: list[Any]) -> None:
    for cache in caches:
        with bpy.context.temp_override(point_cache=cache):
            if operator.poll():  # not for the caches of linked objects
                operator()


class NullEngine(bpy.types.RenderEngine):  # type: ignore[misc]
    """Renders nothing, for which Blender brings a scene to its frame."""

    bl_idname = "MESH_NOTHING"
    bl_label = "Nothing"

    def render(self, depsgraph: Any) -> None:
        """All is done."""


@contextmanager
def _rendering_nothing(render: Any) -> Iterator[None]:
    """Whatever is rendered meanwhile takes no time, and leaves one small file that nobody looks at."""
    with tempfile.TemporaryDirectory() as folder:
        meanwhile = {
            "engine": NullEngine.bl_idname,
            "filepath": os.path.join(folder, "nothing"),
            "resolution_x": 16,
            "resolution_y": 16,
            "resolution_percentage": 100,
            "use_compositing": False,
            "use_sequencer": False,
        }
        before = {name: getattr(render, name) for name in meanwhile}
        for name, value in meanwhile.items():
            setattr(render, name, value)
        try:
            yield
        finally:
            for name, value in before.items():
                setattr(render, name, value)


def _see_what_is_rendered(scene: Any) -> None:
    """The window may show things hidden, coarser, or in part."""
    scene.render.simplify_subdivision = scene.render.simplify_subdivision_render
    for thing in scene.objects:
        thing.hide_viewport = thing.hide_render and thing.hide_viewport
        if hasattr(thing, "use_simulation_cache"):
            thing.use_simulation_cache = True
        for modifier in thing.modifiers:
            modifier.show_viewport = modifier.show_render
            if hasattr(modifier, "render_levels"):
                modifier.levels = modifier.render_levels
    for settings in bpy.data.particles:
        settings.display_percentage = 100
