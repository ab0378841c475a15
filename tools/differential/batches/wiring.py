"""Runs in Blender: builds the nodes of a compositor's design."""

from __future__ import annotations

from collections.abc import Sequence
from functools import reduce
from typing import Any

from tools.differential.batches.designs import BACKDROP_NODE, SECOND, SHOWN, Compositor, FileInput, Source
from tools.differential.shot import bpy, compositor, set_format

_SOCKETS = {"mist": "Mist", "depth": "Depth", "light_group": "Combined_light_group"}
_TINT = (1.0, 0.5, 0.1, 1.0)


def build(scene: Any, design: Compositor, backdrop: Any, matte: str, folder: str) -> None:
    """Cryptomatte nodes select the object `matte`, and File Output nodes write into `folder`."""
    tree, unused, result = compositor(scene)
    tree.nodes.remove(unused)
    reader = _Reader(tree, scene, design.wiring, matte)
    picture = reader.mixed(design.main)
    if backdrop:
        picture = _mix(picture, reader.layers_node(BACKDROP_NODE, backdrop, SHOWN).outputs["Image"])
    if design.wiring == "nested_groups":
        picture = _grade_in_groups(_reroute(picture), depth=2)
    elif design.is_graded:
        picture = _grade(picture)
    if design.wiring == "muted_mix":
        picture = _mix(picture, reader.layers_node("Muted", scene, SECOND).outputs["Image"])
        picture.node.mute = True
    if design.wiring == "loose_node":
        _grade(reader.layers_node("Loose", scene, SECOND).outputs["Image"])
    tree.links.new(picture, result)
    for file in design.files:
        tree.links.new(reader.mixed(file.sources), _file_input(tree, file, folder))


class _Reader:
    """All outputs share one Render Layers node for each layer."""

    def __init__(self, tree: Any, scene: Any, wiring: str, matte: str) -> None:
        self._tree, self._scene, self._wiring, self._matte = tree, scene, wiring, matte
        self._nodes: dict[str, Any] = {}

    def mixed(self, sources: Sequence[Source]) -> Any:
        return reduce(_mix, map(self._read, sources))

    def layers_node(self, name: str, scene: Any, layer: str) -> Any:
        """A Render Layers node, or a group that contains one and has the same outputs."""
        if name in self._nodes:
            return self._nodes[name]
        tree = _new_group() if self._wiring == "layers_in_group" else self._tree
        node = tree.nodes.new("CompositorNodeRLayers")
        node.name, node.scene, node.layer = name, scene, layer
        if tree != self._tree:
            for socket in [socket for socket in node.outputs if socket.enabled]:
                tree.links.new(socket, _group_socket(tree, "OUTPUT", socket.name))
            node = _group_node(self._tree, tree)
        self._nodes[name] = node
        return node

    def _read(self, source: Source) -> Any:
        image = self._image(source)
        if not source.pass_name:
            return image
        if source.pass_name == "cryptomatte":
            return _mix(image, self._cryptomatte(source))
        node = self.layers_node(source.node, self._scene, source.layer)
        values = node.outputs[_SOCKETS.get(source.pass_name, source.pass_name)]
        return _mix(image, values, share=0.05 if source.pass_name == "depth" else 0.4)

    def _image(self, source: Source) -> Any:
        if self._wiring == "group_input" and source.layer == self._scene.view_layers[0].name:
            if "Input" not in self._nodes:
                self._nodes["Input"] = _group_socket(self._tree, "INPUT").node
                self._nodes["Input"].name = source.node
            return self._nodes["Input"].outputs[0]
        return self.layers_node(source.node, self._scene, source.layer).outputs["Image"]

    def _cryptomatte(self, source: Source) -> Any:
        node = self._tree.nodes.new("CompositorNodeCryptomatteV2")
        node.scene = self._scene
        node.layer_name, node.matte_id = f"{source.layer}.CryptoObject", self._matte
        return node.outputs["Matte"]


def _mix(first: Any, second: Any, share: float = 0.4) -> Any:
    """`second` is a socket or a colour."""
    tree = first.id_data
    if bpy.app.version < (5, 0):
        node = tree.nodes.new("CompositorNodeMixRGB")
    else:
        node = tree.nodes.new("ShaderNodeMix")
        node.data_type = "RGBA"
    one, other = (socket for socket in node.inputs if socket.type == "RGBA")
    node.inputs[0].default_value = share
    tree.links.new(first, one)
    if isinstance(second, tuple):
        other.default_value = second
    else:
        tree.links.new(second, other)
    return next(socket for socket in node.outputs if socket.type == "RGBA")


def _grade(picture: Any) -> Any:
    return _mix(picture, _TINT, share=0.2)


def _reroute(picture: Any) -> Any:
    node = picture.id_data.nodes.new("NodeReroute")
    picture.id_data.links.new(picture, node.inputs[0])
    return node.outputs[0]


def _grade_in_groups(picture: Any, depth: int) -> Any:
    if not depth:
        return _grade(picture)
    group = _new_group()
    graded = _grade_in_groups(_reroute(_group_socket(group, "INPUT")), depth - 1)
    group.links.new(graded, _group_socket(group, "OUTPUT"))
    node = _group_node(picture.id_data, group)
    picture.id_data.links.new(picture, node.inputs[0])
    return node.outputs[0]


def _new_group() -> Any:
    return bpy.data.node_groups.new("Group", "CompositorNodeTree")


def _group_node(tree: Any, group: Any) -> Any:
    node = tree.nodes.new("CompositorNodeGroup")
    node.node_tree = group
    return node


def _group_socket(group: Any, side: str, name: str = "Image") -> Any:
    """Add an input or output to a group. Returns its socket inside the group."""
    if hasattr(group, "interface"):
        group.interface.new_socket(name, in_out=side, socket_type="NodeSocketColor")
    else:
        getattr(group, f"{side.lower()}s").new("NodeSocketColor", name)
    kind = f"NodeGroup{side.title()}"
    node = next((node for node in group.nodes if node.bl_idname == kind), None) or group.nodes.new(kind)
    return (node.outputs if side == "INPUT" else node.inputs)[name]


def _file_input(tree: Any, design: FileInput, folder: str) -> Any:
    has_items = bpy.app.version >= (5, 0)
    if not (node := tree.nodes.get(design.node)):
        node = tree.nodes.new("CompositorNodeOutputFile")
        node.name = design.node
        set_format(node.format, "OPEN_EXR")
        if has_items:
            node.directory, node.file_name = folder, ""
        else:
            node.base_path = folder
            node.file_slots.clear()
    name = f"{design.name}.####"
    if has_items:
        node.file_output_items.new("RGBA", name)
        return node.inputs[name]
    node.file_slots.new(name)
    return node.inputs[-1]
