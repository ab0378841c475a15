"""How the subject reaches the picture.

A `stand_in` shows the subject even if that is not in the view layer, and a `follower` even if it is disabled in renders.
"""

from __future__ import annotations

from typing import Any

from tools.differential.recipes import Slot, choice
from tools.differential.shot import (
    Shot,
    asset,
    bpy,
    compositor,
    furnish,
    geometry_nodes,
    move,
    subject,
    window,
)

_FOLLOWER = "stand_in follower"
_LIBRARY = "library.blend"


def _follower(shot: Shot, kind: str = "cube", **options: Any) -> Any:
    """A mesh outside the asset."""
    getattr(bpy.ops.mesh, f"primitive_{kind}_add")(**options)
    follower = bpy.context.view_layer.objects.active
    move(follower, shot.scene.collection)
    return follower


def link_asset(shot: Shot, library: str = _LIBRARY) -> Any:
    """Save the open file as a library, and link its asset into a new file."""
    shot.save(library)
    shot.start_file()
    with bpy.data.libraries.load(str(shot.folder / library), link=True, relative=True) as (_, wanted):
        wanted.collections = ["Asset"]
    return asset()


def override_hierarchy(shot: Shot, original: Any) -> Any:
    """Add an override of a linked collection to the scene, and return it."""
    children = shot.scene.collection.children
    children.link(original)  # Blender 5.3 overrides nothing that is unused
    override = original.override_hierarchy_create(
        shot.scene, shot.scene.view_layers[0], do_fully_editable=True
    )
    if original in children.values():
        children.unlink(original)
    return override


def _outer_scene(shot: Shot) -> Any:
    """Create the scene that is rendered, and return the one with the subject."""
    inner, outer = shot.scene, furnish(bpy.data.scenes.new("Outer"))
    shot.rendered, window().scene = outer.name, outer
    return inner


@choice(Slot.ROUTE)
def direct(_: Shot) -> None:
    pass


@choice(Slot.ROUTE, has="stand_in")
def instanced(shot: Shot) -> None:
    empty = bpy.data.objects.new("Instance", None)
    empty.instance_type, empty.instance_collection, empty.location = "COLLECTION", asset(), (-1, -0.5, 0.2)
    shot.scene.collection.objects.link(empty)


@choice(Slot.ROUTE, has="library")
def linked(shot: Shot) -> None:
    collection = link_asset(shot)
    shot.scene.collection.children.link(collection)
    shot.baked_in = _LIBRARY


@choice(Slot.ROUTE, has="library")
def overridden(shot: Shot) -> None:
    override_hierarchy(shot, link_asset(shot))
    if not shot.bakes_in_overrides:
        shot.baked_in = _LIBRARY


@choice(Slot.ROUTE, has=_FOLLOWER, needs="geometry")
def object_info(shot: Shot) -> None:
    tree, _, result = geometry_nodes(_follower(shot))
    about, shift = tree.nodes.new("GeometryNodeObjectInfo"), tree.nodes.new("GeometryNodeTransform")
    about.transform_space, about.inputs["Object"].default_value = "RELATIVE", subject()
    shift.inputs["Translation"].default_value = (-1, -0.5, 0.2)
    tree.links.new(about.outputs["Geometry"], shift.inputs["Geometry"])
    tree.links.new(shift.outputs["Geometry"], result)


@choice(Slot.ROUTE, has=_FOLLOWER, needs="surface")
def surface_deform(shot: Shot) -> None:
    follower = _follower(shot, "grid", size=2.4, x_subdivisions=4, y_subdivisions=4, location=(0, 0, 1))
    follower.rotation_euler.x = 0.4  # or the camera would see only its edge
    follower.modifiers.new("Follow", "SURFACE_DEFORM").target = subject()
    bpy.ops.object.surfacedeform_bind(modifier="Follow")


@choice(Slot.ROUTE, has=_FOLLOWER, needs="moves")
def constraint(shot: Shot) -> None:
    """The follower is placed at the centre of the subject's vertices."""
    target = subject()
    target.vertex_groups.new(name="all").add(range(len(target.data.vertices)), 1, "REPLACE")
    copy = _follower(shot, size=1.2, location=(-1, -1, 0)).constraints.new("COPY_LOCATION")
    copy.target, copy.subtarget, copy.use_offset = target, "all", True


@choice(Slot.ROUTE, has=_FOLLOWER, needs="emitter")
def particle_instance(shot: Shot) -> None:
    _follower(shot, size=0.5).modifiers.new("Follow", "PARTICLE_INSTANCE").object = subject()


@choice(Slot.ROUTE, has="other_scene")
def background_scene(shot: Shot) -> None:
    inner = _outer_scene(shot)
    shot.scene.background_set = inner


@choice(Slot.ROUTE, has="other_scene")
def scene_strip(shot: Shot) -> None:
    inner = _outer_scene(shot)
    editor = shot.scene.sequence_editor_create()
    (editor.strips if hasattr(editor, "strips") else editor.sequences).new_scene("Strip", inner, 1, 1)


@choice(Slot.ROUTE, has="other_scene compositor")
def composited_scene(shot: Shot) -> None:
    inner = _outer_scene(shot)
    compositor(shot.scene)[1].scene = inner


@choice(Slot.ROUTE, has="compositor")
def second_layer(shot: Shot) -> None:
    """The first view layer excludes the asset, and the compositor shows the second."""
    scene = shot.scene
    second = scene.view_layers.new("Second")
    scene.view_layers[0].layer_collection.children["Asset"].exclude = True
    compositor(scene)[1].layer = second.name
