"""Decides at submit how the farm can bake the simulations that a scene needs.

A bake job passes on nothing but the cache files of single frames. If those are not enough, one node bakes and renders.
Each reason is a clause that continues `because`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from graphlib import CycleError
from typing import Any

import bpy

from . import addons
from .datablocks import reachable
from .open_render import handling
from .overrides import curves, is_animated
from .pieces import scenes_of
from .sequencer import is_sequence
from .sim_bake import bakes_with_object
from .sim_graph import SceneSimulations
from .sim_links import Links, Uses, groups, influences, stages
from .sim_viewport import Viewport, layer_objects, modifier_changes, render_changes
from .simulations import Simulation, simulations, view_layer_of
from .timing import frames_ahead

_SCENE_NODES = ("GeometryNodeInputActiveCamera", "GeometryNodeCameraInfo")


@contextmanager
def listing_saved() -> Iterator[set[str]]:
    """Open a file within this block. With add-ons, the set gets its simulation keys and scene names before their handlers run."""
    saved: set[str] = set()

    def record(*_: object) -> None:
        if addons.sources:
            saved.update(
                (scene.name_full for scene in bpy.data.scenes),
                (one.key for one in simulations(bpy.context.scene)),
            )

    with handling(bpy.app.handlers.version_update, bpy.app.handlers.persistent(record)):
        yield saved


def bake_facts(scene: Any, found: SceneSimulations, last_frame: int, saved: set[str]) -> dict[str, object]:
    """Return what `baking/planning.py` needs. It describes the keys. `saved` comes from `listing_saved`."""
    wanted = found.unbaked
    uses = Uses(wanted) if wanted else None
    links = uses.links(wanted) if uses else {}
    blocks = {block for one in wanted for block in uses.blocks(one)} if uses else set()
    refused = _refusals(scene, links, max(last_frame, scene.frame_end), saved)
    able = {one: others for one, others in links.items() if one not in refused}
    matched = [one for one in wanted if one in found.rendered and render_changes(one)]
    return {
        "groups": [[one.describe() | {"matched": one in matched} for one in group] for group in groups(able)],
        "refused": {one.name: reason for one, reason in refused.items()},
        "obstacles": [*refused.values(), *reads_other_frames(scene, wanted)],
        "impossible": list(impossible(wanted)),
        "window": frames_ahead(scene),
        "reads_scene": any(map(_reads_scene, blocks)) or bool(_drivers(scene)),
        "plain": _is_plain(scene, wanted, blocks),
    }


def impossible(wanted: Sequence[Simulation]) -> Iterator[str]:
    """Yield the reasons why no single run of Blender's operators bakes these simulations."""
    fluids = [one for one in wanted if one.kind == "FLUID"]
    links = Uses(wanted).links(wanted) if fluids else {}
    for group in groups(links):
        if (fluid := next((one for one in group if one in fluids), None)) and _has_cycle(group, links):
            yield f"the fluid of {fluid.name} and other simulations affect each other"
    for one in fluids:
        if one.settings.use_guide and one.settings.guide_source == "EFFECTOR":
            yield f"the fluid of {one.name} follows guides, which need a bake of their own"


def _has_cycle(group: Sequence[Simulation], links: Links) -> bool:
    try:
        stages({one: links[one] for one in group})
    except CycleError:
        return True
    return False


def _refusals(scene: Any, links: Links, end: int, saved: set[str]) -> dict[Simulation, str]:
    found = list(links)
    own = {one: reason for one in found if (reason := next(_faults(scene, one, found, end), ""))}
    # Caches are attached to a saved copy. If that had the add-on's changes, opening it would apply them a second time.
    for one in found if addons.sources else ():
        if not saved.issuperset((one.key, scene.name_full)):
            own.setdefault(one, f"an add-on sets up the simulation of {one.name} when the file is opened")
    for group in groups(links):
        if _has_cycle(group, links):
            reason = f"{group[0].name} is among simulations of different kinds that affect each other"
            own = dict.fromkeys(group, reason) | own
    causes = {one: next((other for other in own if other in reachable([one], links)), None) for one in found}
    return {one: own.get(one, own[cause]) for one, cause in causes.items() if cause}


def _faults(scene: Any, one: Simulation, found: Sequence[Simulation], end: int) -> Iterator[str]:
    """Yield the reasons why its cache files alone would not reproduce a local bake."""
    name = one.name
    if one.owner.library or one.owner.override_library:
        yield f"{name} is linked from a library"
    if one.scene != scene:
        yield f"{name} belongs to the scene {one.scene.name}"
    if one.first >= one.last:
        yield f"the simulation of {name} has no frames within the scene"
    # Frame 0 of a point cache has no file. If it starts below 0, Blender finds none of its files after loading.
    if one.first < (1 if one.has_point_cache else 0):
        yield f"the simulation of {name} starts before frame 1"
    if one.has_point_cache and one.settings.frame_step != 1:
        yield f"the cache of {name} has a Cache Step above 1"
    if scene.render.frame_map_old != scene.render.frame_map_new:
        yield "the scene uses Time Stretching"
    if one.is_switched or (one.kind == "DYNAMIC_PAINT" and is_animated(one.surface, "is_active")):
        yield f"the simulation of {name} is switched on or off by keyframes"
    if one.emission:
        yield from _particle_faults(one, end)
    elif one.kind == "FLUID" and one.settings.use_guide:
        yield f"the fluid of {name} uses guides"
    elif one.kind == "NODES" and not bakes_with_object(one, found):
        yield f"{name} also has simulation zones that are baked or disabled"


def _particle_faults(one: Simulation, end: int) -> Iterator[str]:
    """Blender keeps the deaths of particles in the .blend, not in the cache files."""
    settings = one.emission
    colliders = (thing.collision for thing in bpy.data.objects if thing.collision and thing.collision.use)
    if settings.use_die_on_collision or any(collider.use_particle_kill for collider in colliders):
        yield f"the particles of {one.name} die on collision"
    shows_dead = settings.use_dead or any(user.show_dead for user in _particle_users(one))
    if shows_dead and settings.frame_start + settings.lifetime * (1 - settings.lifetime_random) <= end:
        yield f"the particles of {one.name} are shown after they have died"


def _particle_users(one: Simulation) -> Iterator[Any]:
    """Yield the Explode and Particle Instance modifiers that read the particles of its object."""
    yield from (modifier for modifier in one.owner.modifiers if modifier.type == "EXPLODE")
    for thing in bpy.data.objects:
        yield from (it for it in thing.modifiers if it.type == "PARTICLE_INSTANCE" and it.object == one.owner)


def reads_other_frames(scene: Any, wanted: Sequence[Simulation]) -> Iterator[str]:
    """Yield the reasons why a frame may read more of these caches than its neighbouring frames."""
    if is_sequence(scene) or scenes_of(scene) != [scene]:
        yield "the image is made of strips or of several scenes"
    if scene.render.frame_map_old != scene.render.frame_map_new:
        yield "the scene uses Time Stretching"
    if any("motion_blur" in curve.data_path for curve in curves(scene)):
        yield "motion blur is animated"
    for one in wanted:
        if one.kind == "FLUID" and one.settings.cache_frame_offset:
            yield f"the fluid cache of {one.name} has a frame offset"
        if (settings := one.emission) and (
            settings.render_type == "PATH"
            or settings.child_type == "INTERPOLATED"
            or settings.trail_count > 1
            or any(getattr(it, "use_path", False) for it in _particle_users(one))
        ):
            yield f"the particles of {one.name} are drawn with trails or paths, which read the whole cache"


def _reads_scene(block: Any) -> bool:
    """Return whether a data-block can see the scene's camera or settings, which a job's options change."""
    if isinstance(block, bpy.types.Scene):
        return True
    if any(node.bl_idname in _SCENE_NODES for node in getattr(block, "nodes", ())):
        return True
    return any(it.type == "CONTEXT_PROP" for curve in _drivers(block) for it in curve.driver.variables)


def _drivers(block: Any) -> Sequence[Any]:
    return list(block.animation_data.drivers) if getattr(block, "animation_data", None) else []


def _is_plain(scene: Any, wanted: Sequence[Simulation], blocks: set[Any]) -> bool:
    """Return whether releases up to 0.2.0 give the same pictures, whether they bake the simulations or play them.

    They count every unbaked cache of the file, play no fluid, and take the viewport to show what is rendered.
    """
    if {one.key for one in simulations(scene) if not one.is_baked} != {one.key for one in wanted}:
        return False
    if not wanted:
        return True
    root = view_layer_of(scene).layer_collection
    visible = set(layer_objects(root, "hide_render")) & set(layer_objects(root, "hide_viewport"))
    if any(influences([thing for thing in scene.objects if thing not in visible], "CLOTH")):
        return False
    return (
        all(one.kind != "FLUID" and visible.issuperset(one.objects) for one in wanted)
        and not Viewport(scene).hiding(wanted)
        and not any(map(render_changes, wanted))
        and not any(
            any(modifier_changes(modifier, scene))
            for block in blocks - {one.owner for one in wanted}
            for modifier in getattr(block, "modifiers", ())
        )
        and not any(is_animated(*one.switch) for one in wanted)
        and all(one.modifier.show_viewport and one.modifier.show_render for one in wanted if one.modifier)
    )
