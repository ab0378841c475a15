"""Subjects: the data that read an object which is hidden from the render. Blender may leave it where the playhead has."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from tools.differential.playheads.nodes import Output, in_light, in_material, in_world
from tools.differential.playheads.objects import grease_pencil, hair, shape_key
from tools.differential.playheads.stage import (
    SUBJECTS,
    Trial,
    assign,
    drive,
    floor,
    monkey,
    path,
    place,
    primitive,
    rig,
    scene,
    target,
)
from tools.differential.shot import bpy, geometry_nodes, key, move


def _read_by(read: Callable[[Any], object], create: Callable[[], Any] = target) -> Trial:
    """In the control, the object stands still."""
    hidden = create()
    read(hidden)
    collection = bpy.data.collections.new("Hidden")
    collection.hide_render = True
    scene().collection.children.link(collection)
    move(hidden, collection)
    return Trial(feature=hidden, switch_off=hidden.animation_data_clear)


def _focus(hidden: Any) -> None:
    floor()
    monkey()
    hidden.location.y = -6
    for camera in bpy.data.cameras:
        assign(camera.dof, use_dof=True, aperture_fstop=0.1, focus_object=hidden)


def _coordinates(where: Callable[[], Output], hidden: Any) -> None:
    tree, result = where()
    tree.links.new(assign(tree.nodes.new("ShaderNodeTexCoord"), object=hidden).outputs["Object"], result)


def _geometry(hidden: Any) -> None:
    tree, _, result = geometry_nodes(place("Subject", bpy.data.meshes.new("Subject")))
    node = assign(tree.nodes.new("GeometryNodeObjectInfo"), transform_space="RELATIVE")
    node.inputs["Object"].default_value = hidden
    tree.links.new(node.outputs["Geometry"], result)


def _text_on(hidden: Any) -> None:
    place("Subject", assign(bpy.data.curves.new("Text", "FONT"), body="ABC", extrude=1, follow_curve=hidden))


def _hair_of(hidden: Any) -> None:
    settings = hair(primitive("plane", "Lawn", size=3)).particle_system.settings
    assign(settings, render_type="OBJECT", instance_object=hidden, particle_size=0.2)


def _shape(hidden: Any) -> None:
    drive(shape_key(monkey()), "value", -1, "TRANSFORMS", id=hidden, transform_type="LOC_Z")


def _custom_property(create: Callable[[], Any], hidden: Any) -> None:
    holder = create()
    holder["value"] = 0.0
    drive(holder, '["value"]', -1, "TRANSFORMS", id=hidden)
    shown = primitive("cube", "Shown", location=(0, -3, 0))
    drive(shown, "rotation_euler", 1, id=holder, data_path='["value"]')


def _line_colour(hidden: Any) -> None:
    primitive("cube", "Subject")
    scene().render.use_freestyle = True
    style = scene().view_layers[0].freestyle_settings.linesets.new("Lines").linestyle
    assign(style.color_modifiers.new("Distance", "DISTANCE_FROM_OBJECT"), target=hidden, range_max=4)


def _layer_parent(hidden: Any) -> None:
    for layer in grease_pencil().data.layers:
        layer.parent = hidden


def _hair_curves() -> Any:
    return place("Hair", bpy.data.hair_curves.new("Hair")).data


def _growing(create: Callable[[], Any]) -> Any:
    """Its readers ignore its location."""
    thing = create()
    key(thing, "scale", {1: (1, 1, 1), 5: (2, 2, 2)})
    return thing


_SUBJECTS = {
    "camera": partial(_read_by, _focus),
    "material": partial(_read_by, partial(_coordinates, in_material)),
    "world": partial(_read_by, partial(_coordinates, in_world)),
    "light": partial(_read_by, partial(_coordinates, in_light)),
    "node_tree": partial(_read_by, _geometry, monkey),
    "text": partial(_read_by, _text_on, partial(_growing, path)),
    "particles": partial(_read_by, _hair_of, partial(_growing, monkey)),
    "shape_key": partial(_read_by, _shape),
    "armature": partial(_read_by, partial(_custom_property, lambda: rig().data)),
    "mesh": partial(_read_by, partial(_custom_property, lambda: monkey().data)),
    "hair_curves": partial(_read_by, partial(_custom_property, _hair_curves)),
    "line_style": partial(_read_by, _line_colour),
    "drawing": partial(_read_by, _layer_parent),
}
for _name, _subject in _SUBJECTS.items():
    SUBJECTS[f"hidden_from_{_name}"] = _subject
