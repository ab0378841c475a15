"""What a compositor takes from view layers, scenes and cameras."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

import bpy

from .compositor_graph import CompositorGraph
from .overrides import is_animated


class LayerInput(NamedTuple):
    """One pass of a view layer that a node reads."""

    node: Any
    scene: Any
    layer: str
    pass_name: str
    """The name of the Render Layers node's socket."""

    @property
    def is_rendered(self) -> bool:
        layer = self.scene.view_layers.get(self.layer)
        return bool(layer and layer.use)


class CompositorInputs:
    """The inputs that reach the files of `scene`. Build it again after a change to the nodes."""

    def __init__(self, scene: Any) -> None:
        graph = CompositorGraph(scene)
        self._scene = scene
        self.nodes = sorted(graph.groups | {socket.node for socket in graph.used}, key=node_label)
        """All nodes that reach an output."""
        self.pictures = [self._own(sources) for sources in graph.pictures]
        """What each of `CompositorGraph.pictures` takes from the scene's own layers."""
        self.main = [read for reads in self.pictures for read in reads]
        self.files = {socket: self._own(sources) for socket, sources in graph.files.items()}
        """The same for each input of a File Output node."""
        self.used = self._own(graph.used)

    def other_scenes(self) -> Iterator[tuple[Any, Any]]:
        """Yield each node that reads a render or the camera of another scene, with that scene."""
        for node in self.nodes:
            scene = getattr(node, "scene", None)
            is_from_file = node.type == "CRYPTOMATTE_V2" and not reads_render(node)
            if scene and scene != self._scene and not is_from_file:
                yield node, scene

    def objects(self) -> Iterator[tuple[Any, Any]]:
        """Yield each node that names an object or camera data, in a field or in a driver, with what it names."""
        for node in self.nodes:
            fields = (socket for socket in node.inputs if socket.type == "OBJECT" and not socket.is_linked)
            named = [getattr(node, "object", None), *(socket.default_value for socket in fields)]
            yield from ((node, block) for block in (*named, *_driver_targets(node)) if block)

    def _own(self, sockets: Iterable[Any]) -> list[LayerInput]:
        found = {_layer_input(socket, self._scene) for socket in sockets}
        own = (read for read in found if read and read.scene == self._scene)
        return sorted(own, key=lambda read: (node_label(read.node), read.pass_name))


def reads_render(node: Any) -> bool:
    """Whether Blender renders `node.scene` for this node."""
    return bool(node.type == "R_LAYERS" or (node.type == "CRYPTOMATTE_V2" and node.source == "RENDER"))


def node_label(node: Any) -> str:
    """Name a node in a message, as the artist sees it."""
    tree = node.id_data
    name = repr(node.label or node.name)
    return name if tree.is_embedded_data else f"{name} in {tree.name_full!r}"


def _layer_input(socket: Any, own_scene: Any) -> LayerInput | None:
    node = socket.node
    if node.type == "R_LAYERS":
        return LayerInput(node, node.scene or own_scene, node.layer, socket.name)
    if reads_render(node) and node.scene:
        layer, _, kind = node.layer_name.rpartition(".")
        return LayerInput(node, node.scene, layer, f"{kind}00") if layer else None
    if node.type == "GROUP_INPUT" and socket == node.outputs[0] and bpy.app.version >= (5, 0):
        return LayerInput(node, own_scene, own_scene.view_layers[0].name, "Image")
    return None


def _driver_targets(node: Any) -> Iterator[Any]:
    animation = node.id_data.animation_data
    for curve in animation.drivers if animation else ():
        if curve.data_path.startswith(node.path_from_id()) and not curve.mute:
            yield from (target.id for variable in curve.driver.variables for target in variable.targets)


def node_reads_camera(node: Any) -> bool:
    """Without *Use Z-Buffer*, a Defocus node takes its radius from its input alone."""
    if node.type == "DEFOCUS":
        return node.use_zbuffer or is_animated(node, "use_zbuffer")
    return "Camera" in node.bl_idname
