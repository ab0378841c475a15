"""Simulations that are not baked: each step of theirs begins with the one before, so they are played up to a frame.

Particles are simulated as a frame is rendered, from what is rendered. For all else Blender waits until the frame is looked at in
the window, and takes what is seen there: without a window `blender -b` renders cloth that hangs still.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from typing import Any

import bpy

from .bakes import unbaked_zones
from .files import point_caches
from .rpc import tell


def unbaked() -> Iterator[str]:
    """What moves by a simulation that has to be played from its beginning."""
    yield from (name for name, _ in _unbaked())


def _unbaked() -> Iterator[tuple[str, bool]]:
    """Each name, and whether it is particles."""
    for owner, cache in point_caches():
        if not (cache.is_baked or cache.use_external):
            particles = getattr(owner, "particle_systems", ())
            yield owner.name, any(system.point_cache == cache for system in particles)
    yield from ((name, False) for name, domain in fluids() if not domain.has_cache_baked_data)
    yield from ((name, False) for name in unbaked_zones())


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
        self._seen = not all(kinds)
        """They are played as seen in the window."""
        self._scene = scene
        self._render = render
        self._played = 0
        """The last frame that they have reached."""
        if self._seen:
            _see_what_is_rendered(scene)
        elif self.needed:
            bpy.utils.register_class(NullEngine)

    def to(self, frame: int) -> None:
        """Have them reach a frame; all over again where they are beyond it."""
        if not self.needed:
            return
        scene = self._scene
        if not scene.frame_start <= self._played < frame:
            self._played = scene.frame_start - 1
        with nullcontext() if self._seen else _rendering_nothing(scene.render):
            while self._played < frame - 1:
                self._played += 1
                tell("status", f"Simulating frame {self._played}")
                (scene.frame_set if self._seen else self._render)(self._played)
        if self._seen:
            scene.frame_set(frame)
        self._played = frame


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
        for modifier in thing.modifiers:
            modifier.show_viewport = modifier.show_render
            if hasattr(modifier, "render_levels"):
                modifier.levels = modifier.render_levels
    for settings in bpy.data.particles:
        settings.display_percentage = 100
