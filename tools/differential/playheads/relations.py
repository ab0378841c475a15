"""Subjects: custom properties, the variables of drivers, the NLA, simulations, and objects that others depend on."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from tools.differential.playheads.nodes import in_material, in_world
from tools.differential.playheads.objects import hair, shape_key
from tools.differential.playheads.stage import (
    HALF,
    SUBJECTS,
    Trial,
    Varied,
    assign,
    collection_of,
    drive,
    floor,
    monkey,
    path,
    place,
    primitive,
    rig,
    scene,
    some,
    subject,
    target,
)
from tools.differential.shot import bpy, key

_CUSTOM_VALUES = {"float": 0.2, "int": 0, "bool": False, "array": [0.1, 0.2, 0.3]}


def _custom_properties(create: Callable[[], Any]) -> Trial:
    """Each turns an object through a driver."""
    holder, varied = create(), []
    start = "" if holder == holder.id_data else holder.path_from_id()
    for place_in_row, (name, value) in enumerate(_CUSTOM_VALUES.items()):
        holder[name] = value
        shown = primitive("cube", name, size=0.8, location=(place_in_row * 1.2 - 1.8, -3, 0.5))
        data_path = f'{start}["{name}"]' + ("[0]" if name == "array" else "")
        drive(shown, "rotation_euler", 1, id=holder.id_data, data_path=data_path)
        varied.append(Varied(holder, f'["{name}"]'))
    return Trial(varied)


def _marker_camera() -> Any:
    scene().timeline_markers.new("Front", frame=0).camera = scene().camera
    return scene().camera


_HOLDERS: dict[str, Callable[[], Any]] = {
    "mesh_object": monkey,
    "empty": target,
    "curve_object": path,
    "rig": rig,
    "camera_object": lambda: scene().camera,
    "marker_camera": _marker_camera,
    "light_object": lambda: bpy.data.objects["Sun"],
    "pose_bone": lambda: rig().pose.bones["Control"],
    "bone": lambda: rig().data.bones["Control"],
    "armature": lambda: rig().data,
    "mesh": lambda: monkey().data,
    "material": lambda: monkey().active_material,
    "camera": lambda: scene().camera.data,
    "light": lambda: bpy.data.lights["Sun"],
    "world": lambda: scene().world,
    "scene": scene,
    "view_layer": lambda: scene().view_layers[0],
}
for _name, _create in _HOLDERS.items():
    SUBJECTS[f"custom_on_{_name}"] = partial(_custom_properties, _create)


def _attribute(kind: str, find: Callable[[], Any]) -> Trial:
    tree, result = in_material()
    node = assign(tree.nodes.new("ShaderNodeAttribute"), attribute_type=kind, attribute_name="tint")
    tree.links.new(node.outputs["Color"], result)
    find()["tint"] = [0.1, 0.2, 0.3]
    return Trial([Varied(find(), '["tint"]')])


def _instancer() -> Any:
    if "Instancer" not in bpy.data.objects:
        group = collection_of(bpy.data.objects["Subject"])
        place("Instancer", instance_type="COLLECTION", instance_collection=group)
    return bpy.data.objects["Instancer"]


SUBJECTS["attribute_of_object"] = partial(_attribute, "OBJECT", lambda: bpy.data.objects["Subject"])
SUBJECTS["attribute_of_mesh"] = partial(_attribute, "OBJECT", lambda: bpy.data.objects["Subject"].data)
SUBJECTS["attribute_of_instancer"] = partial(_attribute, "INSTANCER", _instancer)
for _name in ("scene", "world", "view_layer"):
    SUBJECTS[f"attribute_of_{_name}"] = partial(_attribute, "VIEW_LAYER", _HOLDERS[_name])


def _variable(holder: Any, name: str, index: int, kind: str, **to: object) -> Trial:
    variable = drive(holder, name, index, kind, **to)

    def remove_driver() -> None:
        holder.driver_remove(name, index)
        assign(holder, **{name: before})

    before = getattr(holder, name)[:] if index >= 0 else getattr(holder, name)
    return Trial(feature=variable, switch_off=remove_driver)


def _turned_by(kind: str, **to: object) -> Trial:
    return _variable(monkey(size=2), "delta_rotation_euler", 1, kind, **to)


def _between_objects(kind: str) -> Trial:
    trial = _turned_by(kind, id=target())
    for second in trial.feature.targets[1:]:
        second.id = bpy.data.objects["Sun"]
    return trial


for _kind in ("TRANSFORMS", "ROTATION_DIFF", "LOC_DIFF"):
    SUBJECTS[f"variable_{_kind.lower()}"] = partial(_between_objects, _kind)


def _reading(find: Callable[[], Any], data_path: str) -> Trial:
    """The path leads to a value that cannot be keyed, so reading it is tried with the variable."""
    return _turned_by("SINGLE_PROP", id=find(), data_path=data_path)


for _name in ("frame_current", "frame_current_final", "frame_float", "frame_start", "frame_end"):
    SUBJECTS[f"variable_{_name}"] = partial(_reading, scene, _name)
for _name in ("fps", "fps_base", "resolution_x", "resolution_y", "resolution_percentage"):
    SUBJECTS[f"variable_{_name}"] = partial(_reading, scene, f"render.{_name}")
SUBJECTS["variable_matrix"] = partial(_reading, target, "matrix_world[3][0]")
SUBJECTS["variable_dimensions"] = partial(_reading, partial(monkey, "Measured", 1), "dimensions[2]")
SUBJECTS["variable_bone_head"] = partial(_reading, rig, 'pose.bones["Upper"].head[0]')
SUBJECTS["variable_bone_matrix"] = partial(_reading, rig, 'pose.bones["Upper"].matrix[3][0]')
SUBJECTS["variable_scene_camera"] = partial(_reading, scene, "camera.location[0]")
SUBJECTS["variable_context"] = partial(_turned_by, "CONTEXT_PROP", data_path="frame_current")
SUBJECTS["variable_context_camera"] = partial(_turned_by, "CONTEXT_PROP", data_path="camera.location[0]")


def _with_parent() -> Any:
    return assign(target(), parent=place("Parent"))


def _with_keyed_world() -> Any:
    key(in_world()[0].nodes["Background"].inputs["Strength"], "default_value", {1: 0.2, 5: 1})
    return scene()


_PATHS: dict[str, tuple[Callable[[], Any], str]] = {
    "data": (lambda: scene().camera, "data.lens"),
    "shape_keys": (partial(monkey, "Shaped", 1), "data.shape_keys.key_blocks[1].value"),
    "parent": (_with_parent, "parent.location[0]"),
    "world": (_with_keyed_world, 'world.node_tree.nodes["Background"].inputs["Strength"].default_value'),
}
"""Paths that lead to another data-block. Some others lead to the saved data, and not to those of the frame."""
for _name, (_start, _path) in _PATHS.items():
    SUBJECTS[f"path_through_{_name}"] = partial(_reading, _start, _path)


def _own_bone(space: str, *, on_constraint: bool) -> Trial:
    arm = rig()
    bone = arm.pose.bones["Upper"]
    to = {"id": arm, "bone_target": "Upper", "transform_space": space}
    if on_constraint:
        return _variable(
            assign(bone.constraints.new("COPY_SCALE"), target=target()), "influence", -1, "TRANSFORMS", **to
        )
    return _variable(bone, "scale", 0, "TRANSFORMS", **to)


def _own_object(space: str) -> Trial:
    wheel = monkey(size=2)
    return _variable(wheel, "delta_rotation_euler", 1, "TRANSFORMS", id=wheel, transform_space=space)


for _space in ("WORLD_SPACE", "TRANSFORM_SPACE", "LOCAL_SPACE"):
    SUBJECTS[f"own_object_in_{_space.lower()}"] = partial(_own_object, _space)
    SUBJECTS[f"own_bone_in_{_space.lower()}"] = partial(_own_bone, _space, on_constraint=False)
    SUBJECTS[f"own_constraint_in_{_space.lower()}"] = partial(_own_bone, _space, on_constraint=True)


@subject
def calm_ocean() -> Trial:
    """Blender prepares no choppy waves at all if the choppiness is 0 at the playhead."""
    ocean = monkey().modifiers.new("Ocean", "OCEAN")
    assign(ocean, resolution=3, viewport_resolution=3, spatial_size=5, wave_scale=2, choppiness=0)
    return Trial([Varied(ocean, "choppiness")])


@subject
def corrective_shape() -> Trial:
    arm = rig()
    shape = shape_key(bpy.data.objects["Skin"])
    return _variable(
        shape, "value", -1, "TRANSFORMS", id=arm, bone_target="Upper", transform_space="LOCAL_SPACE"
    )


def _nla(**settings: object) -> Trial:
    """With these frames, each playhead and each rendered frame is either within a strip or outside all."""
    arm = rig()
    key(arm.pose.bones["Upper"], "scale", {2: (1.2, 1, 1), 3: (2, 1, 2)})
    animation = arm.animation_data
    track = animation.nla_tracks.new()
    strip = assign(track.strips.new("Strip", 2, animation.action), **settings)
    animation.action = None
    if strip.use_animated_influence:
        key(strip, "influence", {1: 0.2, 4: 0.9})
    return Trial(feature=track)


SUBJECTS["nla_holding"] = _nla
SUBJECTS["nla_with_gaps"] = partial(_nla, extrapolation="NOTHING")
SUBJECTS["nla_adding"] = partial(_nla, extrapolation="HOLD_FORWARD", blend_type="ADD")
SUBJECTS["nla_fading"] = partial(_nla, blend_type="COMBINE", use_animated_influence=True)


def _used(use: Callable[[Any], object]) -> Trial:
    """The visibility and the transform of a mesh, as something else reads them."""
    source = primitive("cube", "Source", size=1.5, location=(0.5, -1, 0.5))
    use(source)
    return Trial(some(source, "hide_render location"))


def _cut_by(source: Any) -> None:
    modifier = primitive("cube", "Cut", size=2.5).modifiers.new("Boolean", "BOOLEAN")
    assign(modifier, operand_type="COLLECTION", collection=collection_of(source))


def _instanced_on_vertices(source: Any) -> None:
    source.parent = assign(primitive("plane", "Instancer"), instance_type="VERTS")


def _instanced_as_hair(source: Any) -> None:
    settings = hair(primitive("plane", "Lawn", size=3)).particle_system.settings
    assign(settings, render_type="COLLECTION", instance_collection=collection_of(source), particle_size=0.2)


def _in_background_scene(source: Any) -> None:
    scene().background_set = bpy.data.scenes.new("Set")
    scene().background_set.collection.children.link(collection_of(source))


def _in_focus(source: Any) -> None:
    floor()
    assign(scene().camera.data.dof, use_dof=True, aperture_fstop=0.2, focus_object=source)


_USERS: dict[str, Callable[[Any], object]] = {
    "instance": lambda source: place(
        "Copy", instance_type="COLLECTION", instance_collection=collection_of(source)
    ),
    "boolean": _cut_by,
    "hair": _instanced_as_hair,
    "emitter": hair,
    "background_scene": _in_background_scene,
    "focus": _in_focus,
}
for _name, _use in _USERS.items():
    SUBJECTS[f"used_by_{_name}"] = partial(_used, _use)


@subject
def used_by_vertices() -> Trial:
    """Its visibility is another kind, which `hidden_instance` tries."""
    source = _used(_instanced_on_vertices).properties[0].holder
    return Trial(some(source, "location"))


def _hidden_while_moving(thing: Any) -> Trial:
    """Blender does not evaluate a hidden object, even if the picture still depends on it."""
    key(thing, "delta_location", {1: (0, 0, 0), 5: (1, 0, 0)})
    return Trial(some(thing, "hide_render"))


@subject
def hidden_instance() -> Trial:
    _instanced_on_vertices(source := monkey())
    return _hidden_while_moving(source)


@subject
def hidden_camera() -> Trial:
    monkey(size=2)
    bpy.data.objects["Gauge"].parent = None  # a visible child would keep the camera evaluated
    return _hidden_while_moving(scene().camera)


def _hair_after(kind: str, names: str, **settings: object) -> Trial:
    """Blender saves where the hairs grow, and that follows from the modifiers before them."""
    thing = monkey(size=2)
    modifier = assign(thing.modifiers.new("Before", kind), vertex_group=HALF, **settings)
    grown = hair(thing)
    assign(grown.particle_system, vertex_group_density=HALF, vertex_group_length=HALF)
    grown.particle_system.settings.use_modifier_stack = True
    return Trial(some(modifier, names), grown)


SUBJECTS["hair_after_mask"] = partial(_hair_after, "MASK", "threshold show_render", threshold=0.3)
SUBJECTS["hair_after_displace"] = partial(_hair_after, "DISPLACE", "strength show_render")
SUBJECTS["hair_after_weights"] = partial(
    _hair_after, "VERTEX_WEIGHT_EDIT", "mask_constant", falloff_type="SHARP"
)


@subject
def alembic_cache() -> Trial:
    key(shape_key(monkey()), "value", {1: 0, 5: 1})
    bpy.ops.wm.alembic_export(filepath=(file := bpy.path.abspath("//monkey.abc")), selected=True, end=5)
    bpy.data.objects.remove(bpy.data.objects["Subject"])
    bpy.ops.wm.alembic_import(filepath=file, set_frame_range=False)
    return Trial(feature=bpy.data.objects["Subject"].modifiers[0])


@subject
def second_metaball() -> Trial:
    for location in ((0, 0, 0), (1.5, 0, 0)):
        bpy.ops.object.metaball_add(location=location)
    return Trial(some(bpy.context.view_layer.objects.active, "hide_render location"))


def _baked(kind: str) -> Trial:
    thing = primitive("grid", "Subject", size=3, x_subdivisions=3, y_subdivisions=3, rotation=(1, 0, 0))
    modifier = thing.modifiers.new("Tried", kind)
    if kind == "PARTICLE_SYSTEM":
        grain = primitive("cube", "Grain", location=(0, 0, -90))
        settings = {"count": 20, "frame_end": 2, "particle_size": 0.2, "normal_factor": 5}
        assign(modifier.particle_system.settings, render_type="OBJECT", instance_object=grain, **settings)
    cache = assign(getattr(modifier, "particle_system", modifier).point_cache, frame_end=6)

    def bake() -> None:
        scene().frame_set(1)
        with bpy.context.temp_override(point_cache=cache):
            bpy.ops.ptcache.bake(bake=True)

    return Trial(feature=modifier, after_keys=bake)


for _kind in ("CLOTH", "SOFT_BODY", "PARTICLE_SYSTEM"):
    SUBJECTS[f"baked_{_kind.lower()}"] = partial(_baked, _kind)


@subject
def freestyle() -> Trial:
    primitive("cube", "Subject")
    scene().render.use_freestyle = True
    settings = scene().view_layers[0].freestyle_settings
    lines = settings.linesets.new("Lines")
    assign(lines.linestyle, color=(1, 0, 0))
    return Trial(feature=settings, switch_off=partial(setattr, scene().render, "use_freestyle", False))
