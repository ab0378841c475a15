"""Subjects: the sockets and settings of nodes, in each kind of tree, and the nodes that read the scene."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from tools.differential.playheads.stage import (
    SUBJECTS,
    Trial,
    Varied,
    assign,
    clouds,
    collection_of,
    every,
    floor,
    material,
    monkey,
    place,
    primitive,
    scene,
    some,
    subject,
    target,
)
from tools.differential.shot import bpy, compositor, geometry_nodes

Output = tuple[Any, Any]
"""A tree, and the socket whose value shows in the picture."""


def _sockets(*sockets: Any) -> list[Varied]:
    free = (socket for socket in sockets if socket.enabled and (socket.is_output or not socket.is_linked))
    return [varied for socket in free for varied in some(socket, "default_value")]


def _node(tree: Any, kind: str, into: Any, output: int | str = 0, **settings: object) -> Any:
    node = assign(tree.nodes.new(kind), **settings)
    tree.links.new(node.outputs[output], into)
    return node


def in_material() -> Output:
    tree = material(primitive("monkey", "Subject", size=3.5)).node_tree
    return tree, tree.nodes["Principled BSDF"].inputs["Base Color"]


def in_world() -> Output:
    tree = assign(scene().world, use_nodes=True).node_tree
    return tree, tree.nodes["Background"].inputs["Color"]


def in_light() -> Output:
    floor()
    tree = assign(bpy.data.lights["Sun"], use_nodes=True).node_tree
    return tree, tree.nodes["Emission"].inputs["Color"]


def _in_group(outer: Callable[[], Output], kind: str) -> Output:
    tree, result = outer()
    group = bpy.data.node_groups.new("Inner", tree.bl_idname)
    group.interface.new_socket(
        "Result", in_out="OUTPUT", socket_type=result.bl_idname.replace("Translation", "")
    )
    inner_result = group.nodes.new("NodeGroupOutput").inputs[0]
    _node(tree, kind, result, node_tree=group)
    return group, inner_result


def _shader_sockets(where: Callable[[], Output]) -> Trial:
    tree, result = where()
    mix = _node(tree, "ShaderNodeMixRGB", result)
    checker = _node(tree, "ShaderNodeTexChecker", mix.inputs[1])
    mapping = _node(tree, "ShaderNodeMapping", checker.inputs[0])
    _node(tree, "ShaderNodeNewGeometry", mapping.inputs[0])
    colour, value = _node(tree, "ShaderNodeRGB", mix.inputs[2]), _node(tree, "ShaderNodeValue", mix.inputs[0])
    value.outputs[0].default_value = 0.3
    sockets = _sockets(*checker.inputs, *mapping.inputs, colour.outputs[0], value.outputs[0])
    return Trial([*sockets, *some(checker, "mute"), *some(mix, "blend_type use_clamp")])


_SHADER_TREES: dict[str, Callable[[], Output]] = {
    "material": in_material,
    "world": in_world,
    "light": in_light,
    "shader_group": partial(_in_group, in_material, "ShaderNodeGroup"),
}
for _name, _where in _SHADER_TREES.items():
    SUBJECTS[f"{_name}_sockets"] = partial(_shader_sockets, _where)


@subject
def principled_shader() -> Trial:
    tree, _ = in_material()
    return Trial(_sockets(*tree.nodes["Principled BSDF"].inputs))


@subject
def shader_group_inputs() -> Trial:
    group, result = _in_group(in_material, "ShaderNodeGroup")
    combined = _node(group, "ShaderNodeCombineColor", result)
    for index, kind in enumerate(("Int", "Bool")):
        group.interface.new_socket(kind, socket_type=f"NodeSocket{kind}")
        _node(group, "NodeGroupInput", combined.inputs[index], index)
    return Trial(_sockets(*bpy.data.materials["Subject"].node_tree.nodes["Group"].inputs))


def _ramp(where: Callable[[], Output], prefix: str = "ShaderNode") -> Trial:
    tree, result = where()
    ramp = _node(tree, f"{prefix}ValToRGB", result).color_ramp
    return Trial(every(*ramp.elements))


@subject
def shader_ramp() -> Trial:
    return _ramp(in_material)


def _image_sequence() -> Any:
    image = bpy.data.images.new("Plate", 1, 1)
    for number in range(1, 30):
        image.pixels = number / 30, number % 3 / 3, 0, 1
        image.save(filepath=bpy.path.abspath(f"//plate{number:02}.png"))
    return assign(bpy.data.images.load("//plate01.png"), source="SEQUENCE")


@subject
def image_offset() -> Trial:
    tree, result = in_material()
    node = _node(tree, "ShaderNodeTexImage", result, image=_image_sequence())
    return Trial(some(assign(node.image_user, frame_duration=1), "frame_offset"))


@subject
def sky() -> Trial:
    tree, result = in_world()
    tree.nodes["Background"].inputs["Strength"].default_value = 0.1
    return Trial(some(_node(tree, "ShaderNodeTexSky", result), "sun_elevation sun_rotation"))


def _object_info(output: str, name: str) -> Trial:
    tree, result = in_material()
    _node(tree, "ShaderNodeObjectInfo", result, output)
    return Trial(some(bpy.data.objects["Subject"], name))


SUBJECTS["object_colour"] = partial(_object_info, "Color", "color")
SUBJECTS["object_index"] = partial(_object_info, "Object Index", "pass_index")


@subject
def texture_coordinates() -> Trial:
    tree, result = in_material()
    return Trial(feature=_node(tree, "ShaderNodeTexCoord", result, "Object", object=target()))


@subject
def displacement_texture() -> Trial:
    texture = monkey().modifiers.new("Displace", "DISPLACE").texture = clouds()
    return Trial(some(texture, "noise_scale noise_depth intensity contrast"))


def _transformed() -> tuple[Any, Any]:
    tree, geometry, result = geometry_nodes(monkey(size=2.5))
    transform = _node(tree, "GeometryNodeTransform", result)
    tree.links.new(geometry, transform.inputs[0])
    return tree, transform


def _in_geometry() -> Output:
    tree, transform = _transformed()
    return tree, transform.inputs["Translation"]


def _geometry_sockets(where: Callable[[], Output]) -> Trial:
    tree, result = where()
    switch = _node(tree, "GeometryNodeSwitch", result, input_type="VECTOR")
    total = _node(tree, "ShaderNodeVectorMath", switch.inputs["False"], operation="MULTIPLY_ADD")
    total.inputs[1].default_value = 1, 1, 1
    combined = _node(tree, "ShaderNodeCombineXYZ", total.inputs[0])
    value = _node(tree, "ShaderNodeValue", combined.inputs[0])
    chosen = _node(tree, "GeometryNodeIndexSwitch", combined.inputs[1], data_type="RGBA")
    chosen.inputs[1].default_value, chosen.inputs[2].default_value = (0.3, 0.3, 0.3, 1), (1, 1, 1, 1)
    sockets = _sockets(
        switch.inputs[0], *total.inputs, *combined.inputs, value.outputs[0], *chosen.inputs[:2]
    )
    return Trial([*sockets, *some(total, "mute")])


SUBJECTS["geometry_sockets"] = partial(_geometry_sockets, _in_geometry)
SUBJECTS["geometry_group_sockets"] = partial(
    _geometry_sockets, partial(_in_group, _in_geometry, "GeometryNodeGroup")
)


@subject
def geometry_transform() -> Trial:
    sockets = _sockets(*_transformed()[1].inputs)
    modifier = bpy.data.objects["Subject"].modifiers[0]
    modifier.node_group.nodes["Transform Geometry"].inputs["Translation"].default_value = 0.3, 0, 0
    switches = [*some(modifier, "show_render"), *some(modifier, "show_viewport", is_inert=True)]
    return Trial([*sockets, *switches], modifier)


def _geometry_constant(kind: str, name: str) -> Trial:
    tree, result = _in_geometry()
    return Trial(some(_node(tree, f"FunctionNodeInput{kind}", result), name))


for _kind, _name in (("Vector", "vector"), ("Int", "integer"), ("Bool", "boolean"), ("Color", "value")):
    SUBJECTS[f"geometry_{_kind.lower()}"] = partial(_geometry_constant, _kind, _name)
SUBJECTS["geometry_ramp"] = partial(_ramp, _in_geometry)


def _modifier_input(kind: str) -> Trial:
    tree, transform = _transformed()
    socket = tree.interface.new_socket("Input", socket_type=f"NodeSocket{kind}")
    _node(
        tree, "NodeGroupInput", transform.inputs["Rotation" if kind == "Rotation" else "Translation"], "Input"
    )
    modifier = bpy.data.objects["Subject"].modifiers[0]
    if hasattr(modifier, "properties"):  # since Blender 5.2
        return Trial(some(getattr(modifier.properties.inputs, socket.identifier), "value"))
    return Trial([Varied(modifier, f'["{socket.identifier}"]')])


for _kind in ("Float", "Int", "Bool", "Vector", "Color", "Rotation"):
    SUBJECTS[f"modifier_input_{_kind.lower()}"] = partial(_modifier_input, _kind)


def _information(source: str = "") -> Trial:
    """The Subject is turned like another object, which a `source` node may supply."""
    tree, transform = _transformed()
    node = _node(tree, "GeometryNodeObjectInfo", transform.inputs["Rotation"], "Rotation")
    if source:
        assign(bpy.data.objects["Subject"], rotation_euler=(0.3, 0, 0))
        node = _node(tree, source, node.inputs["Object"])
    if source in ("", "GeometryNodeInputObject"):
        assign(node, object=(followed := target()))
        for socket in node.inputs[:1]:
            socket.default_value = followed
    return Trial(feature=node)


SUBJECTS["object_info"] = _information
SUBJECTS["self_object"] = partial(_information, "GeometryNodeSelfObject")
SUBJECTS["active_camera"] = partial(_information, "GeometryNodeInputActiveCamera")
SUBJECTS["object_constant"] = partial(_information, "GeometryNodeInputObject")


def _geometry_of(kind: str) -> Trial:
    """Another object supplies the geometry, and may be hidden in renders."""
    tree, _, result = geometry_nodes(place("Subject", bpy.data.meshes.new("Subject")))
    source = monkey("Source")
    node = _node(tree, f"GeometryNode{kind}Info", result, -1)
    node.inputs[0].default_value = source if kind == "Object" else collection_of(source)
    return Trial(some(source, "hide_render location"), node)


SUBJECTS["object_geometry"] = partial(_geometry_of, "Object")
SUBJECTS["collection_geometry"] = partial(_geometry_of, "Collection")


def _in_compositor() -> Output:
    monkey()
    tree, _, result = compositor(scene())
    return tree, result


def _shared(name: str) -> str:
    """Since Blender 5.0, the compositor uses the shader's node."""
    return f"CompositorNode{name}" if hasattr(bpy.types, f"CompositorNode{name}") else f"ShaderNode{name}"


def _compositor_sockets(where: Callable[[], Output]) -> Trial:
    tree, result = where()
    mix = _node(tree, _shared("MixRGB"), result)
    exposure = _node(tree, "CompositorNodeExposure", mix.inputs[1])
    colour, value = (
        _node(tree, "CompositorNodeRGB", mix.inputs[2]),
        _node(tree, _shared("Value"), mix.inputs[0]),
    )
    value.outputs[0].default_value, exposure.inputs[1].default_value = 0.3, -1
    exposure.inputs[0].default_value = 0.3, 0.3, 0.3, 1
    return Trial([*_sockets(*exposure.inputs, colour.outputs[0], value.outputs[0]), *some(exposure, "mute")])


SUBJECTS["compositor_sockets"] = partial(_compositor_sockets, _in_compositor)
SUBJECTS["compositor_group_sockets"] = partial(
    _compositor_sockets, partial(_in_group, _in_compositor, "CompositorNodeGroup")
)


def _filter(kind: str, **settings: Any) -> Any:
    tree, result = _in_compositor()
    node = _node(tree, f"CompositorNode{kind}", result, **settings)
    tree.links.new(tree.nodes["Render Layers"].outputs["Image"], node.inputs["Image"])
    return node


def _filter_settings(kind: str, **settings: object) -> Trial:
    node = _filter(kind, **settings)
    # Blender 4.2 gives other pixels each time that it rotates an image.
    inputs = [socket for socket in node.inputs if socket.name != "Angle"]
    return Trial([*_sockets(*inputs), *some(node, "size_x size_y lift gamma gain mix threshold")])


@subject
def blur() -> Trial:
    """Its size is a setting until Blender 4.4, and a socket since."""
    trial = _filter_settings("Blur", size_x=3, size_y=3)
    if (size := trial.properties[0].holder).type == "VECTOR":
        size.default_value = 3, 3
    return trial


for _kind in ("ColorBalance", "HueSat", "Transform", "Lensdist"):
    SUBJECTS[f"compositor_{_kind.lower()}"] = partial(_filter_settings, _kind)


@subject
def render_layers() -> Trial:
    return Trial(feature=_in_compositor()[0].nodes["Render Layers"])


@subject
def defocus() -> Trial:
    scene().view_layers[0].use_pass_z = True
    node = _filter("Defocus", use_zbuffer=True, f_stop=0.1, blur_max=5)
    node.id_data.links.new(node.id_data.nodes["Render Layers"].outputs["Depth"], node.inputs[1])
    camera = scene().camera.data
    camera.dof.focus_distance, bpy.data.cameras["Side"].dof.focus_distance = 4, 0.5
    return Trial([*some(camera.dof, "focus_distance"), *some(camera, "lens")], node)
