"""Subjects: every type of object, its data, and the scene's own settings."""

from __future__ import annotations

import wave
from collections.abc import Callable
from functools import partial
from typing import Any

from tools.differential.playheads.stage import (
    SUBJECTS,
    Trial,
    Varied,
    added,
    assign,
    collection_of,
    every,
    floor,
    material,
    monkey,
    path,
    place,
    primitive,
    rig,
    scene,
    some,
    subject,
    use_workbench,
)
from tools.differential.shot import bpy

_TRANSFORM = "location rotation_euler scale delta_location delta_rotation_euler delta_scale rotation_mode"
_OTHER_ROTATIONS = {
    "QUATERNION": "rotation_quaternion delta_rotation_quaternion",
    "AXIS_ANGLE": "rotation_axis_angle",
}
_BLADES = "aperture_blades"
"""Blender rounds 1 and 2 up or down, depending on the value before. With it, other settings would look stuck too."""
_VIEWPORT = "hide_viewport hide_select empty_display_size display_type show_in_front"


def _by_operator(name: str, **options: object) -> Any:
    module, _, operator = name.partition(".")
    getattr(getattr(bpy.ops, module), operator)(**options)
    return added("Subject")


def _curve() -> Any:
    thing = path()
    assign(thing.data, bevel_depth=0.3, extrude=0.1)
    return thing


def _text() -> Any:
    thing = _by_operator("object.text_add", rotation=(1.5, 0, 0), location=(-2, 0, 0))
    thing.data.size = 2
    return thing


def _hair_curves() -> Any:
    curves = bpy.data.hair_curves.new("Subject")
    curves.add_curves([2])
    curves.attributes["position"].data.foreach_set("vector", (0, 0, -2, 0, 0, 2))
    curves.attributes.new("radius", "FLOAT", "POINT").data.foreach_set("value", (0.5, 0.5))
    return place("Subject", curves)


def grease_pencil() -> Any:
    operator = "grease_pencil_add" if bpy.app.version >= (4, 3) else "gpencil_add"
    return _by_operator(f"object.{operator}", type="MONKEY", radius=2)


def _light(kind: str = "POINT") -> Any:
    floor()
    monkey("Shadow", 1.5)
    light = assign(
        bpy.data.lights.new("Subject", kind), energy=3 if kind == "SUN" else 500, shadow_soft_size=0.5
    )
    return place("Subject", light, location=(0.5, -1, 2.5))


def _camera() -> Any:
    floor()
    monkey("Seen")
    return bpy.data.objects["Front"]


def _marker_camera() -> Any:
    scene().timeline_markers.new("Side", frame=-9).camera = bpy.data.objects["Side"]
    scene().timeline_markers.new("Front", frame=0).camera = camera = _camera()
    scene().frame_set(1)
    return camera


def hair(thing: Any) -> Any:
    modifier = thing.modifiers.new("Hair", "PARTICLE_SYSTEM")
    assign(modifier.particle_system.settings, type="HAIR", count=20, hair_length=1.5, radius_scale=0.1)
    return modifier


def _wind() -> Any:
    hair(primitive("plane", "Lawn", size=3, location=(0, 0, -1)))
    return _by_operator("object.effector_add", type="WIND", location=(-2, 0, 0), rotation=(0, 1.57, 0))


_RENDERED: dict[str, Callable[[], Any]] = {
    "mesh": monkey,
    "curve": _curve,
    "text": _text,
    "surface": partial(_by_operator, "surface.primitive_nurbs_surface_sphere_add"),
    "metaball": partial(_by_operator, "object.metaball_add"),
    "hair_curves": _hair_curves,
    "grease_pencil": grease_pencil,
    "light": _light,
    "area_light": partial(_light, "AREA"),  # a point light looks the same when it is turned
    "instance": lambda: place(
        "Subject", instance_type="COLLECTION", instance_collection=collection_of(monkey())
    ),
    "marker_camera": _marker_camera,
    "wind": _wind,
}
_NOT_RENDERED: dict[str, Callable[[], Any]] = {
    "empty": partial(place, "Subject"),
    "armature": rig,
    "camera": _camera,
    "lattice": lambda: place("Subject", bpy.data.lattices.new("Subject")),
    "speaker": lambda: place("Subject", bpy.data.speakers.new("Subject")),
}


def _with_child(create: Callable[[], Any]) -> Any:
    """The child shows the transform of an object that has no geometry."""
    thing = create()
    child = primitive("cube", "Child", size=0.5)
    child.parent, child.location = thing, (0.5, 0.4, -3 if thing.type == "CAMERA" else 1)
    return thing


def _object(create: Callable[[], Any], *, is_rendered: bool) -> Trial:
    thing = _with_child(create)
    thing.rotation_euler.rotate_axis("Y", 0.1)
    thing.rotation_euler.rotate_axis("Z", 0.2)
    visibility = some(thing, "hide_render", is_inert=not is_rendered)
    rays = some(
        thing, "visible_camera visible_diffuse visible_glossy visible_shadow is_holdout is_shadow_catcher"
    )
    return Trial([*some(thing, _TRANSFORM), *visibility, *rays, *some(thing, _VIEWPORT, is_inert=True)])


def _rotated(create: Callable[[], Any], mode: str) -> Trial:
    return Trial(some(assign(_with_child(create), rotation_mode=mode), _OTHER_ROTATIONS[mode]))


for _name, _create in (_RENDERED | _NOT_RENDERED).items():
    SUBJECTS[f"{_name}_object"] = partial(_object, _create, is_rendered=_name in _RENDERED)
    for _mode in _OTHER_ROTATIONS:
        SUBJECTS[f"{_name}_{_mode.lower()}"] = partial(_rotated, _create, _mode)


def _light_data(kind: str) -> Trial:
    light = assign(_light(kind).data, use_temperature=True, shape="RECTANGLE", size=1, size_y=2)
    return Trial(every(light, but="type"))


for _kind in ("POINT", "SUN", "SPOT", "AREA"):
    SUBJECTS[f"{_kind.lower()}_light"] = partial(_light_data, _kind)


@subject
def camera_data() -> Trial:
    camera = assign(_camera().data, clip_start=6.5, clip_end=12)
    assign(camera.dof, use_dof=True, aperture_fstop=0.1, focus_distance=3, aperture_blades=3)
    return Trial(every(camera, camera.dof, but=_BLADES))


@subject
def camera_lens() -> Trial:
    """The gauge is in view here, because nothing is clipped."""
    camera = _camera().data
    assign(camera.dof, use_dof=True, aperture_fstop=1, focus_distance=2)
    return Trial(every(camera, camera.dof, but=_BLADES))


@subject
def orthographic_camera() -> Trial:
    return Trial(some(assign(_camera().data, type="ORTHO"), "ortho_scale"))


@subject
def curve_data() -> Trial:
    curve = _curve().data
    return Trial(every(curve, curve.splines[0].bezier_points[0]))


@subject
def flattened_curve() -> Trial:
    """While a curve is 2D, Blender moves its points into the plane, and saves them there."""
    curve = _curve().data
    curve.splines[0].bezier_points[0].co.z = 2
    return Trial(some(curve, "dimensions"))


@subject
def path_data() -> Trial:
    curve = path()
    monkey(size=2).constraints.new("FOLLOW_PATH").target = curve
    return Trial(some(assign(curve.data, use_path=True, path_duration=2), "eval_time"))


@subject
def text_data() -> Trial:
    return Trial(every(assign(_text().data, body="A b\nc", extrude=0.1)))


@subject
def metaball_data() -> Trial:
    ball = _RENDERED["metaball"]().data
    return Trial(every(ball, ball.elements[0]))


@subject
def lattice_data() -> Trial:
    cage = assign(_NOT_RENDERED["lattice"](), scale=(3, 3, 3))
    monkey("Deformed").modifiers.new("Lattice", "LATTICE").object = cage
    return Trial(every(cage.data.points[0]))


@subject
def mesh_data() -> Trial:
    return Trial(some(primitive("cube", "Subject").data.vertices[0], "co"))


def shape_key(thing: Any) -> Any:
    thing.shape_key_add()
    shape = thing.shape_key_add(from_mix=False)
    for point in shape.data:
        point.co.z *= 1.5
    return assign(shape, value=0.5)


@subject
def shape_keys() -> Trial:
    return Trial(every(shape_key(monkey())))


@subject
def absolute_shape_keys() -> Trial:
    return Trial(some(assign(shape_key(monkey()).id_data, use_relative=False, eval_time=5), "eval_time"))


@subject
def pose_bone() -> Trial:
    arm = rig()
    return Trial(
        [*every(arm.pose.bones["Upper"], but="hide"), *some(arm.pose.bones["Upper"], "hide", is_inert=True)]
    )


def _rotated_bone(mode: str) -> Trial:
    return Trial(some(assign(rig().pose.bones["Upper"], rotation_mode=mode), _OTHER_ROTATIONS[mode]))


for _mode in _OTHER_ROTATIONS:
    SUBJECTS[f"bone_{_mode.lower()}"] = partial(_rotated_bone, _mode)


def _bent_rig() -> Any:
    arm = rig()
    bone = assign(
        arm.data.bones["Upper"], bbone_handle_type_start="ABSOLUTE", bbone_handle_type_end="ABSOLUTE"
    )
    bone.bbone_custom_handle_start = bone.bbone_custom_handle_end = arm.data.bones["Control"]
    return arm


@subject
def bendy_bone() -> Trial:
    return Trial(some(_bent_rig().pose.bones["Upper"], "bbone_easein bbone_easeout"))


@subject
def bendy_rest_bone() -> Trial:
    """Rigify drives these."""
    return Trial(some(_bent_rig().data.bones["Upper"], "bbone_easein bbone_easeout"))


@subject
def index_of_rig() -> Trial:
    """Older versions of Rigify drive it."""
    return Trial(some(rig(), "pass_index", is_inert=True))


@subject
def bone_in_ik_chain() -> Trial:
    arm = rig()
    assign(arm.pose.bones["Upper"].constraints.new("IK"), target=arm, subtarget="Control")
    return Trial(some(arm.pose.bones["Upper"], "ik_stretch ik_stiffness_x lock_ik_x lock_ik_y lock_ik_z"))


@subject
def rest_bone() -> Trial:
    armature = rig().data
    return Trial([*every(armature.bones["Upper"], but="hide hide_select"), *some(armature, "pose_position")])


@subject
def bone_visibility() -> Trial:
    armature = rig().data
    bone, group = armature.bones["Upper"], armature.collections.new("Face")
    return Trial([*some(bone, "hide hide_select", is_inert=True), *some(group, "is_visible", is_inert=True)])


@subject
def bone_shape() -> Trial:
    names = "custom_shape_scale_xyz custom_shape_translation custom_shape_rotation_euler"
    return Trial(some(rig().pose.bones["Upper"], names, is_inert=True))


@subject
def grease_pencil_layer() -> Trial:
    return Trial(some(grease_pencil().data.layers[0], "opacity hide location translation rotation scale"))


@subject
def hair_settings() -> Trial:
    return Trial(some(hair(monkey(size=2)).particle_system.settings, "radius_scale root_radius tip_radius"))


@subject
def wind_settings() -> Trial:
    return Trial(some(_wind().field, "strength flow"))  # its noise is seeded by the clock


@subject
def viewport_colours() -> Trial:
    use_workbench()
    return Trial(some(material(primitive("monkey", "Subject")), "diffuse_color metallic roughness"))


@subject
def scene_settings() -> Trial:
    """Most render settings are left out, because they show only in some combinations."""
    _camera()
    return Trial(
        [
            *some(scene().view_settings, "exposure gamma"),
            *some(scene().cycles, "seed film_exposure"),
            *some(scene(), "audio_volume", is_inert=True),
        ]
    )


@subject
def shutter() -> Trial:
    monkey().driver_add("rotation_euler", 2).driver.expression = "frame"
    return Trial(some(assign(scene().render, use_motion_blur=True), "motion_blur_shutter use_motion_blur"))


def strips() -> Any:
    editor = scene().sequence_editor_create()
    return editor.strips if hasattr(editor, "strips") else editor.sequences


def _strip(add: Callable[[], Any]) -> Trial:
    strip = assign(add(), blend_type="ALPHA_OVER", blend_alpha=0.5, frame_final_duration=50)
    return Trial(some(strip, "blend_alpha mute"), strip)


def _colour_strip() -> Any:
    length = {"length" if bpy.app.version >= (5, 0) else "frame_end": 50}
    return assign(strips().new_effect("Red", "COLOR", 2, 1, **length), color=(1, 0, 0))


def _image_strip() -> Any:
    image = assign(bpy.data.images.new("Plate", 32, 24), generated_type="COLOR_GRID")
    image.save(filepath=(file := bpy.path.abspath("//plate.png")))
    return strips().new_image("Plate", file, 2, 1)


SUBJECTS["colour_strip"] = partial(_strip, _colour_strip)
SUBJECTS["image_strip"] = partial(_strip, _image_strip)


def _stamp(field: str) -> Trial:
    _camera()
    render = assign(
        scene().render, use_stamp=True, resolution_x=96, stamp_font_size=8, stamp_note_text="Note"
    )
    for name in (name for name in dir(render) if name.startswith("use_stamp_")):
        setattr(render, name, name == f"use_stamp_{field}")
    return Trial(feature=render, switch_off=partial(setattr, render, "use_stamp", False))


for _field in ("camera", "frame", "frame_range", "lens", "marker", "note", "scene", "time"):
    SUBJECTS[f"burnt_in_{_field}"] = partial(_stamp, _field)


@subject
def sound_strip() -> Trial:
    monkey()
    with wave.open(file := bpy.path.abspath("//sound.wav"), "wb") as sound:
        sound.setparams((1, 2, 8000, 0, "NONE", ""))
        sound.writeframes(bytes(16000))
    strip = strips().new_sound("Sound", file, 1, 1)
    return Trial([Varied(strip, "volume", is_inert=True)])
