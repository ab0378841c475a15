"""The scene that all subjects build on. A subject is a function that adds something to it, and says what is to be tried."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from tools.differential.shot import Shot, bpy, set_format

HALF = "Half"
"""The vertex group of `monkey`."""


class Varied(NamedTuple):
    """A property that is to be animated."""

    holder: Any
    name: str
    is_inert: bool = False
    """No render shows it, although artists key it. It passes if it leaves the frames of its subject alone."""
    other: float | None = None
    """Its other value, if Blender treats that one specially."""


@dataclass(slots=True)
class Trial:
    properties: list[Varied] = field(default_factory=list)
    feature: Any = None
    """A modifier, constraint, node, strip, NLA track or driver variable. It is tried while all objects move."""
    switch_off: Callable[[], None] | None = None
    """Turns the scene into the feature's control, if `mute` or `show_render` does not."""
    after_keys: Callable[[], None] | None = None
    """Finishes the scene when it has its animation, for example by baking it."""


Subject = Callable[[], Trial]
SUBJECTS: dict[str, Subject] = {}


def subject(function: Subject) -> Subject:
    SUBJECTS[function.__name__] = function
    return function


def every(*holders: Any, but: str = "") -> list[Varied]:
    """Return all properties that Blender lets artists key."""
    return [
        Varied(holder, name) for holder in holders for name in _animatable(holder) if name not in but.split()
    ]


def some(holder: Any, names: str, *, is_inert: bool = False) -> list[Varied]:
    """Names that this version of Blender lacks are skipped."""
    return [Varied(holder, name, is_inert) for name in _animatable(holder) if name in names.split()]


def _animatable(holder: Any) -> Iterator[str]:
    for about in holder.bl_rna.properties:
        is_choice = about.type == "ENUM" and not about.is_enum_flag and len(about.enum_items) > 1
        is_number = about.type in ("BOOLEAN", "INT", "FLOAT") and about.subtype != "MATRIX"
        is_setting = about.identifier not in bpy.types.ID.bl_rna.properties
        if is_setting and about.is_animatable and not about.is_readonly and (is_choice or is_number):
            yield about.identifier


def start(shot: Shot) -> None:
    """The gauge is a pointer in a corner of the picture, which a driver can turn."""
    shot.start_file()
    render = scene().render
    render.resolution_x, render.resolution_y, render.dither_intensity = 32, 24, 0
    render.threads_mode, render.threads, render.compositor_device = "FIXED", 1, "CPU"
    set_format(render.image_settings, "BMP")  # it has no metadata
    scene().world.cycles.sampling_method = "NONE"  # its map would take most of the time
    scene().view_settings.view_transform = "Standard"
    gauge = primitive("cone", "Gauge", vertices=3, radius1=0.03, depth=0.2)
    gauge.parent, gauge.location = scene().camera, (-0.27, 0.17, -1)
    gauge.rotation_euler = 1.57, 0, 0
    tree = material(gauge).node_tree
    tree.nodes["Principled BSDF"].inputs["Emission Strength"].default_value = 1


def scene() -> Any:
    return bpy.data.scenes["Shot"]


def assign(holder: Any, **values: object) -> Any:
    """Names that this version of Blender lacks are skipped."""
    for name, value in values.items():
        if hasattr(holder, name):
            setattr(holder, name, value)
    return holder


def place(name: str, data: Any = None, **values: object) -> Any:
    thing = bpy.data.objects.new(name, data)
    scene().collection.objects.link(thing)
    return assign(thing, **values)


def added(name: str) -> Any:
    """Name the object that an operator has just added."""
    return assign(bpy.context.view_layer.objects.active, name=name)


def primitive(kind: str, name: str, **options: object) -> Any:
    getattr(bpy.ops.mesh, f"primitive_{kind}_add")(**options)
    return added(name)


def material(thing: Any) -> Any:
    made = assign(bpy.data.materials.new(thing.name), use_nodes=True)
    thing.data.materials.append(made)
    return made


def monkey(name: str = "Subject", size: float = 3.5) -> Any:
    """Its colours show its UVs, and its smooth faces show its normals."""
    thing = primitive("monkey", name, size=size)
    thing.data.shade_smooth()
    group = thing.vertex_groups.new(name=HALF)
    for vertex in thing.data.vertices:
        if vertex.co.x > -0.5:
            group.add([vertex.index], min(1, 0.4 + vertex.co.x / 3), "REPLACE")
    tree = material(thing).node_tree
    tree.links.new(
        tree.nodes.new("ShaderNodeTexCoord").outputs["UV"], tree.nodes["Principled BSDF"].inputs["Base Color"]
    )
    return thing


def floor() -> Any:
    return primitive("plane", "Floor", size=20, location=(0, 0, -1.5))


def target(data: Any = None) -> Any:
    return place(
        "Target", data, location=(0.7, -0.4, 0.5), rotation_euler=(0.3, 0.5, 0.2), scale=(1.2, 0.8, 1.1)
    )


def path() -> Any:
    bpy.ops.curve.primitive_bezier_curve_add(radius=2, rotation=(1, 0, 0))
    return added("Path")


def clouds() -> Any:
    return assign(bpy.data.textures.new("Clouds", "CLOUDS"), noise_scale=1)


def collection_of(*things: Any) -> Any:
    """Move objects into a collection that is not in the scene."""
    collection = bpy.data.collections.new("Group")
    for thing in things:
        thing.users_collection[0].objects.unlink(thing)
        collection.objects.link(thing)
    return collection


def rig() -> Any:
    """A monkey follows the chain of the bones `Lower` and `Upper`. The bone `Control` is free. All are posed."""
    arm = place("Rig", bpy.data.armatures.new("Rig"))
    bpy.context.view_layer.objects.active = arm
    bpy.ops.object.mode_set(mode="EDIT")
    bones = arm.data.edit_bones
    for name, head in (("Lower", -1.5), ("Upper", 0), ("Control", 1.5)):
        assign(bones.new(name), head=(0, 0, head), tail=(0.1, 0, head + 1.5), bbone_segments=3)
    bones["Upper"].parent = bones["Lower"]
    bpy.ops.object.mode_set(mode="OBJECT")
    for bone in arm.pose.bones:
        assign(bone, rotation_mode="XYZ", rotation_euler=(0.1, 0.2, 0.3), location=(0.2, 0.1, 0.1))
    arm.pose.bones["Control"].location = 1, -1, 0.5
    skin = monkey("Skin")
    skin.vertex_groups[HALF].name = "Upper"
    skin.vertex_groups.new(name="Lower").add(range(len(skin.data.vertices)), 0.3, "REPLACE")
    skin.parent, skin.modifiers.new("Rig", "ARMATURE").object = arm, arm
    return arm


def drive(holder: Any, name: str, index: int = -1, kind: str = "SINGLE_PROP", **to: object) -> Any:
    """Add a driver with one variable, whose first target gets the settings `to`. Returns the variable."""
    driver = holder.driver_add(name, index).driver
    driver.type = "SUM"
    return add_variable(driver, kind, **to)


def add_variable(driver: Any, kind: str = "SINGLE_PROP", **to: Any) -> Any:
    variable = assign(driver.variables.new(), type=kind)
    if kind == "SINGLE_PROP":
        variable.targets[0].id_type = to["id"].id_type
    assign(variable.targets[0], **to)
    return variable


def use_workbench() -> None:
    scene().render.engine, scene().display.render_aa = "BLENDER_WORKBENCH", "OFF"
