"""Additions to a shot. Each brings a kind of data that a fingerprint has to cover."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from tools.differential.shot import LAST_FRAME, Shot, bpy, compositor, geometry_nodes, key, window

Extra = Callable[[Shot], None]
EXTRAS: dict[str, Extra] = {}


def _extra(function: Extra) -> Extra:
    EXTRAS[function.__name__] = function
    return function


def _place(shot: Shot, name: str, data: Any) -> Any:
    """Add an object in front of the recipe's subject, beside the previous ones."""
    thing, count = bpy.data.objects.new(name, data), len(shot.scene.collection.objects)
    thing.location, thing.scale = (count % 4 - 1.5, -3, 0.3 + count // 4 % 2), (0.45,) * 3
    shot.scene.collection.objects.link(thing)
    return thing


def _solid(shot: Shot, name: str) -> Any:
    mesh = bpy.data.meshes.new(name)
    corners = [(-1, 0, -1), (1, 0, -1), (1, 0, 1), (-1, 0, 1), (0, -1, 0)]
    mesh.from_pydata(corners, [], [(0, 1, 4), (1, 2, 4), (2, 3, 4), (3, 0, 4)])
    mesh.uv_layers.new()
    return _place(shot, name, mesh)


def _painted(thing: Any, kind: str, output: str = "Color", **settings: object) -> Any:
    """Give an object a material whose colour comes from one node, and return that node."""
    material = bpy.data.materials.new(thing.name)
    material.use_nodes = True
    thing.data.materials.append(material)
    tree = material.node_tree
    node = tree.nodes.new(f"ShaderNode{kind}")
    for name, value in settings.items():
        setattr(node, name, value)
    tree.links.new(node.outputs[output], tree.nodes["Principled BSDF"].inputs["Base Color"])
    return node


def _through(thing: Any, *kinds: str) -> list[Any]:
    """Pass an object's geometry through these nodes."""
    tree, socket, result = geometry_nodes(thing)
    nodes = [tree.nodes.new(f"GeometryNode{kind}") for kind in kinds]
    for node in nodes:
        tree.links.new(socket, node.inputs[0])
        socket = node.outputs[0]
    tree.links.new(socket, result)
    return nodes


def _composited(shot: Shot, kind: str) -> Any:
    tree, layers, result = compositor(shot.scene)
    node = tree.nodes.new(f"CompositorNode{kind}")
    tree.links.new(layers.outputs["Image"], node.inputs["Image"])
    tree.links.new(node.outputs[0], result)
    return node


def _image(shot: Shot, name: str) -> Any:
    image = bpy.data.images.new(name, 2, 2)
    image.pixels = [1, 0, 0, 1, 0, 1, 0, 0.5] * 2
    image.filepath_raw, image.file_format = str(shot.folder / f"{name}.png"), "PNG"
    image.save()
    bpy.data.images.remove(image)
    return bpy.data.images.load(f"//{name}.png")


def actor(shot: Shot) -> None:
    """Every shot has this. It holds still until the last frame."""
    thing = _solid(shot, "Actor")
    _painted(thing, "TexNoise")
    key(thing, "rotation_euler", {1: (0, 0, 0), LAST_FRAME - 1: (0, 0, 0), LAST_FRAME: (0, 0.5, 0)})


@_extra
def still_subject(_: Shot) -> None:
    for thing in (one for one in bpy.data.objects if one.name == "Subject" and not one.library):
        thing.animation_data_clear()


@_extra
def textures(shot: Shot) -> None:
    _painted(_solid(shot, "Poster"), "TexImage", image=_image(shot, "poster"))
    _painted(_solid(shot, "Label"), "TexImage", image=_image(shot, "label")).image.pack()


@_extra
def tiles(shot: Shot) -> None:
    _painted(_solid(shot, "Tiled"), "TexImage", image=_image(shot, "skin.1001")).image.source = "TILED"


@_extra
def hidden_projector(shot: Shot) -> None:
    projector = _place(shot, "Projector", None)
    projector.hide_render = projector.hide_viewport = True
    key(projector, "rotation_euler", {2: (0, 0, 0), 3: (1, 1, 0)})
    _painted(_solid(shot, "Screen"), "TexCoord", "Object", object=projector)


@_extra
def custom_property(shot: Shot) -> None:
    thing = _solid(shot, "Tinted")
    thing["tint"] = 0.3
    _painted(thing, "Attribute", attribute_type="OBJECT", attribute_name="tint")


@_extra
def frame_attribute(shot: Shot) -> None:
    _painted(_solid(shot, "Clock"), "Attribute", attribute_type="VIEW_LAYER", attribute_name="frame_current")


@_extra
def weights(shot: Shot) -> None:
    thing = _solid(shot, "Weighted")
    thing.vertex_groups.new(name="wear").add([0, 1, 4], 0.5, "REPLACE")
    _painted(thing, "Attribute", attribute_name="wear")


@_extra
def vertex_colours(shot: Shot) -> None:
    thing = _solid(shot, "Coloured")
    for name in ("one", "two"):
        thing.data.color_attributes.new(name, "BYTE_COLOR", "POINT").data[4].color = (name == "one", 0, 0, 1)
    thing.data.color_attributes.render_color_index = 0
    _painted(thing, "VertexColor")


@_extra
def shape_keys(shot: Shot) -> None:
    thing = _solid(shot, "Face")
    _painted(thing, "TexCoord", "Generated")
    thing.shape_key_add()
    smile = thing.shape_key_add()
    smile.data[4].co.z = 1
    key(smile, "value", {1: 0, 2: 1})
    thing.modifiers.new("Smooth", "SUBSURF").levels = 0


@_extra
def fur(shot: Shot) -> None:
    thing = _solid(shot, "Furry")
    settings = thing.modifiers.new("Fur", "PARTICLE_SYSTEM").particle_system.settings
    settings.type, settings.count, settings.hair_length, settings.radius_scale = "HAIR", 6, 0.7, 0.3
    settings.child_type, settings.rendered_child_count = "INTERPOLATED", 2


@_extra
def points_and_curves(shot: Shot) -> None:
    _through(_solid(shot, "Points"), "MeshToPoints")[0].inputs["Radius"].default_value = 0.5
    _through(_solid(shot, "Wires"), "MeshToCurve", "SetCurveRadius")[1].inputs["Radius"].default_value = 0.3


@_extra
def cloud(shot: Shot) -> None:
    (node,) = _through(_solid(shot, "Cloud"), "PointsToVolume")
    node.inputs["Voxel Amount"].default_value, node.inputs["Density"].default_value = 8, 4


@_extra
def instance_attribute(shot: Shot) -> None:
    thing = _solid(shot, "Crowd")
    _painted(thing, "Attribute", attribute_type="INSTANCER", attribute_name="shade")
    _, store = _through(thing, "GeometryToInstance", "StoreNamedAttribute")
    store.domain, store.inputs["Name"].default_value = "INSTANCE", "shade"
    value = next(one for one in store.inputs if one.name == "Value" and one.enabled)
    key(value, "default_value", {1: 0.1, 2: 0.9})


@_extra
def title(shot: Shot) -> None:
    thing = _place(shot, "Title", bpy.data.curves.new("Title", "FONT"))
    thing.data.body, thing.data.size, thing.rotation_euler.x = "Hi", 3, 1.5
    _painted(thing, "ValToRGB")
    _place(shot, "Blob", bpy.data.metaballs.new("Blob")).data.elements.new()


@_extra
def linked_light(shot: Shot) -> None:
    lamp = _place(shot, "Lamp", bpy.data.lights.new("Lamp", "POINT"))
    lamp.location.y, lamp.data.energy = -5, 300
    if hasattr(lamp, "light_linking"):
        lamp.light_linking.receiver_collection = bpy.data.collections.new("Receivers")
        lamp.light_linking.receiver_collection.objects.link(bpy.data.objects["Actor"])


@_extra
def focus(shot: Shot) -> None:
    settings = shot.scene.camera.data.dof
    settings.use_dof, settings.aperture_fstop, settings.focus_object = True, 0.1, _place(shot, "Focus", None)
    key(settings.focus_object, "location", {1: (0, -6, 0), 2: (0, 0, 0)})


@_extra
def camera_cut(shot: Shot) -> None:
    for frame, name in ((1, "Front"), (3, "Side")):
        shot.scene.timeline_markers.new(name, frame=frame).camera = bpy.data.objects[name, None]


@_extra
def twitch(shot: Shot) -> None:
    """The camera moves only between the frames."""
    shot.scene.render.use_motion_blur = True
    moments: dict[Any, Any] = {2: (0, 0, 0), 2.25: (0.5, 0, 0), 2.5: (0, 0, 0)}
    key(shot.scene.camera, "delta_location", moments)


@_extra
def data_passes(shot: Shot) -> None:
    layer = shot.scene.view_layers[0]
    layer.use_pass_vector = layer.use_pass_cryptomatte_asset = layer.use_pass_mist = layer.use_pass_uv = True


@_extra
def denoised(shot: Shot) -> None:
    import _cycles

    if _cycles.with_openimagedenoise:
        shot.scene.cycles.use_denoising, shot.scene.cycles.denoising_prefilter = True, "FAST"
        _composited(shot, "Denoise")


@_extra
def graded_by_curves(shot: Shot) -> None:
    _composited(shot, "CurveRGB").mapping.curves[3].points.new(0.3, 0.6)
    for frame in (2, 1):  # before Blender 4.5, the settings do not know their own path
        shot.scene.view_settings.exposure = frame - 1
        shot.scene.keyframe_insert("view_settings.exposure", frame=frame)


@_extra
def fade(shot: Shot) -> None:
    key(_composited(shot, "Exposure").inputs["Exposure"], "default_value", {1: -1, 2: 0})


@_extra
def scene_time(shot: Shot) -> None:
    node = _composited(shot, "Exposure")
    clock = node.id_data.nodes.new("CompositorNodeSceneTime")
    node.id_data.links.new(clock.outputs["Seconds"], node.inputs["Exposure"])


def _effect(shot: Shot, kind: str) -> tuple[Any, Any]:
    """Add a second compositor with an input for its exposure. Returns the effect and that input."""
    compositor(shot.scene)
    tree = bpy.data.node_groups.new("Effect", "CompositorNodeTree")
    for side in ("INPUT", "OUTPUT"):
        tree.interface.new_socket("Image", in_out=side, socket_type="NodeSocketColor")
    stops = tree.interface.new_socket("Stops", socket_type=f"NodeSocket{kind}")
    start, node, end = map(tree.nodes.new, ("NodeGroupInput", "CompositorNodeExposure", "NodeGroupOutput"))
    for pair in (*zip(start.outputs, node.inputs, strict=False), (node.outputs[0], end.inputs[0])):
        tree.links.new(*pair)
    effect = shot.scene.compositor_effects.new("Effect")
    effect.node_group = tree
    bpy.context.view_layer.update()
    return effect, stops


@_extra
def keyed_effect(shot: Shot) -> None:
    if hasattr(shot.scene, "compositor_effects"):
        effect, stops = _effect(shot, "Float")
        key(getattr(effect.properties.inputs, stops.identifier), "value", {1: -1, 2: 0})


@_extra
def frame_by_default(shot: Shot) -> None:
    if hasattr(shot.scene, "compositor_effects"):
        effect, stops = _effect(shot, "Int")
        stops.default_input, effect.enable_for_render = "SCENE_FRAME", False
        tree, layers, result = compositor(shot.scene)
        group = tree.nodes.new("CompositorNodeGroup")
        group.node_tree = stops.id_data
        tree.links.new(layers.outputs["Image"], group.inputs[0])
        tree.links.new(group.outputs[0], result)


@_extra
def animated_seed(shot: Shot) -> None:
    shot.scene.cycles.use_animated_seed = True


@_extra
def burnt_in_frame(shot: Shot) -> None:
    render = shot.scene.render
    for one in render.bl_rna.properties.keys():  # noqa: SIM118 - iterating gives the properties
        if one.startswith("use_stamp"):
            setattr(render, one, one in ("use_stamp", "use_stamp_frame"))


@_extra
def bevel(shot: Shot) -> None:
    """Blender rounds its UVs differently each time, so only the saved key can match."""
    _solid(shot, "Bevelled").modifiers.new("Bevel", "BEVEL").segments = 3


@_extra
def rig(shot: Shot) -> None:
    """An arm with IK, a driver and an Action constraint. It moves in the last frame."""
    arm = _place(shot, "Rig", bpy.data.armatures.new("Rig"))
    with bpy.context.temp_override(window=window(), scene=shot.scene):
        bpy.context.view_layer.objects.active = arm
        bpy.ops.object.mode_set(mode="EDIT")
        for name, start in (("Upper", -1), ("Lower", 0), ("Goal", 1), ("Dial", 2)):
            bone = arm.data.edit_bones.new(name)
            bone.head, bone.tail = (start, 0, 0), (start + 1, 0, 0.1)
        arm.data.edit_bones["Lower"].parent = arm.data.edit_bones["Upper"]
        bpy.ops.object.mode_set(mode="OBJECT")
    bones = arm.pose.bones
    reaching = bones["Lower"].constraints.new("IK")
    reaching.target, reaching.subtarget = arm, "Goal"
    key(bones["Upper"], "scale", {1: (1, 1, 1), 9: (2, 1, 2)})
    _played_by(bones["Upper"], arm, "Dial")
    bones["Dial"]["reach"] = 0.9
    driver = reaching.driver_add("influence").driver
    target = driver.variables.new().targets[0]
    target.id, target.data_path, driver.expression = arm, 'pose.bones["Dial"]["reach"]', "var"
    bones["Dial"].location.x = 0.7
    still = dict.fromkeys((1, LAST_FRAME - 1), (0, 0, 0))
    key(bones["Goal"], "location", {**still, LAST_FRAME: (0, -0.8, 0.8)})
    skin = _solid(shot, "Skin")
    skin.location, skin.modifiers.new("Rig", "ARMATURE").object = arm.location, arm
    for name, vertices in (("Upper", [0, 3]), ("Lower", [1, 2, 4])):
        skin.vertex_groups.new(name=name).add(vertices, 1, "REPLACE")


def _played_by(bone: Any, arm: Any, dial: str) -> None:
    """Move the armature's action into a constraint of this bone."""
    played = bone.constraints.new("ACTION")
    played.target, played.subtarget, played.target_space = arm, dial, "LOCAL"
    played.action, played.max, played.frame_start, played.frame_end = arm.animation_data.action, 1, 1, 9
    if hasattr(played, "action_slot"):
        played.action_slot = played.action.slots[0]
    arm.animation_data_clear()
    bone.scale = 1, 1, 1


@_extra
def shifted_strip(shot: Shot) -> None:
    """An NLA strip shows keys from long after the shot."""
    thing = _solid(shot, "Shifted")
    key(thing, "delta_location", {21: (0, 0, 0), 23: (0, 0, 0), 30: (2, 0, 0)})
    animation = thing.animation_data
    animation.nla_tracks.new().strips.new("Shifted", 1, animation.action)
    animation.action = None


@_extra
def follows_last_key(shot: Shot) -> None:
    """A driver reads where the keys of the Actor's action end."""
    driver = _solid(shot, "Follower").driver_add("delta_location", 2).driver
    target = driver.variables.new().targets[0]
    target.id_type, target.id = "ACTION", bpy.data.objects["Actor"].animation_data.action
    target.data_path, driver.expression = "frame_range[1]", "var / 10"


@_extra
def linked_groom(shot: Shot) -> None:
    """A library that supplies nothing but hair curves, which Blender does not list among a library's users."""
    curves, file = bpy.data.hair_curves.new("Groom"), str(shot.folder / "groom.blend")
    curves.add_curves([2])
    curves.attributes["position"].data.foreach_set("vector", (0, 0, -2, 0, 0, 2))
    curves.attributes.new("radius", "FLOAT", "POINT").data.foreach_set("value", (0.5, 0.5))
    bpy.data.libraries.write(file, {curves}, fake_user=True)
    bpy.data.hair_curves.remove(curves)
    with bpy.data.libraries.load(file, link=True, relative=True) as (_, wanted):
        wanted.hair_curves = ["Groom"]
    _place(shot, "Groomed", wanted.hair_curves[0])


@_extra
def hidden_cut(shot: Shot) -> None:
    """A marker is skipped if its camera is hidden, and a render takes that from the value at the playhead."""
    camera_cut(shot)
    key(bpy.data.objects["Side", None], "hide_render", {1: True, 2: False})
    shot.scene.frame_set(1)


@_extra
def switched_wind(shot: Shot) -> None:
    """A render takes the visibility of a force field from the playhead."""
    lawn = _solid(shot, "Lawn").modifiers.new("Lawn", "PARTICLE_SYSTEM").particle_system.settings
    lawn.type, lawn.count, lawn.hair_length, lawn.radius_scale = "HAIR", 9, 2, 0.3
    with bpy.context.temp_override(window=window(), scene=shot.scene):
        bpy.ops.object.effector_add(type="WIND", location=(-3, -3, 0), rotation=(0, 1.57, 0))
    key(bpy.data.objects["Wind", None], "hide_render", {1: True, 2: False})
    shot.scene.frame_set(1)


@_extra
def workbench(shot: Shot) -> None:
    shot.scene.render.engine = "BLENDER_WORKBENCH"
    shot.scene.display.render_aa = "OFF"


@_extra
def eevee(shot: Shot) -> None:
    is_renamed = (4, 2) <= bpy.app.version < (5, 0)
    shot.scene.render.engine = "BLENDER_EEVEE_NEXT" if is_renamed else "BLENDER_EEVEE"
    shot.scene.eevee.taa_render_samples = 1


DRAWN = frozenset(("workbench", "eevee"))
"""These need a graphics driver. A seed chooses neither, because compiling their shaders takes long without a card."""
