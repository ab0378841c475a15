"""Makes the compositor follow the view layer and the camera of one job of a batch."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from .compositor_inputs import CompositorInputs, LayerInput, node_label
from .identity import active_cameras
from .outputs import compositing_nodes, writes_layers
from .overrides import overridden, override


@dataclass
class Followed:
    """What was changed for the job."""

    replaced_layers: list[str] = field(default_factory=list)
    added_passes: list[str] = field(default_factory=list)
    unwritten: list[str] = field(default_factory=list)
    """The File Output nodes that lost an input, because it belongs to a replaced layer."""
    scenes: list[Any] = field(default_factory=list)
    """The other scenes that got the job's camera."""
    is_new: bool = False
    """Whether release 0.4.0 would not make the same changes."""


def follow_camera(scene: Any, camera: Any, followed: Followed) -> None:
    """Give `camera` to the scenes that the compositor shows, if they share the cameras of `scene`."""
    for _, other in CompositorInputs(scene).other_scenes():
        if shares_cameras(other, active_cameras(scene)) and active_cameras(other) != [camera]:
            set_camera(other, camera)
            followed.scenes.append(other)
            followed.is_new = True


def shares_cameras(scene: Any, cameras: Sequence[Any]) -> bool:
    own = active_cameras(scene)
    return bool(own) and set(own) <= set(cameras)


def set_camera(scene: Any, camera: Any) -> None:
    for marker in scene.timeline_markers:
        marker.camera = None  # first, because Blender then switches to the camera of another marker
    scene.camera = camera


def follow_layer(scene: Any, layer: Any, followed: Followed) -> None:
    """If all outputs are made from one other view layer, or at least the frame is, read `layer` in its place."""
    inputs = CompositorInputs(scene)
    is_whole = _count_layers(inputs.used) == 1
    if not is_whole and any(_count_layers(reads) > 1 for reads in inputs.pictures):
        return
    others = set(scene.view_layers.keys()) - {layer.name}
    moved = [read for read in (inputs.used if is_whole else inputs.main) if read.layer in others]
    nodes = dict.fromkeys(read.node for read in moved)
    followed.is_new |= not nodes.keys() <= _moved_by_0_4(scene)
    # Otherwise a file that is named after one layer would show another.
    for socket, reads in () if is_whole else inputs.files.items():
        if any(read.node in nodes for read in reads):
            followed.unwritten.append(node_label(socket.node))
            socket.id_data.links.remove(socket.links[0])
    for name in dict.fromkeys(read.layer for read in moved):
        followed.replaced_layers.append(name)
        reads = [read for read in moved if read.layer == name]
        followed.added_passes += _add_passes(scene, scene.view_layers[name], layer, reads)
    followed.is_new |= bool(followed.added_passes)
    for node in nodes:
        _move(node, scene, layer.name)


def _count_layers(reads: Sequence[LayerInput]) -> int:
    return len({read.layer for read in reads})


def _moved_by_0_4(scene: Any) -> set[Any]:
    """That release moves the connected Render Layers nodes, if all of them read the same layer and the frame has no layers."""
    own = (node for node in compositing_nodes(scene) if node.type == "R_LAYERS" and node.scene == scene)
    nodes = {node for node in own if any(socket.is_linked for socket in node.outputs)}
    return nodes if len({node.layer for node in nodes}) == 1 and not writes_layers(scene) else set()


def _move(node: Any, scene: Any, layer: str) -> None:
    if node.type == "R_LAYERS":
        node.layer = layer
    elif node.type == "GROUP_INPUT":
        picture = _new_layers_node(node.id_data, scene, layer).outputs[0]
        for socket in [link.to_socket for link in node.outputs[0].links if not link.is_muted]:
            node.id_data.links.new(picture, socket)
    else:
        node.layer_name = f"{layer}.{node.layer_name.rpartition('.')[2]}"


def _new_layers_node(tree: Any, scene: Any, layer: str) -> Any:
    node = tree.nodes.new("CompositorNodeRLayers")
    node.scene, node.layer = scene, layer
    return node


def _add_passes(scene: Any, source: Any, layer: Any, reads: Sequence[LayerInput]) -> list[str]:
    """Give `layer` the passes that are read from `source`, and return the new ones. Blender shows which setting adds a pass."""
    tree = reads[0].node.id_data
    probe = _new_layers_node(tree, scene, layer.name)

    def missing() -> set[str]:
        layer.update_render_passes()
        return {read.pass_name for read in reads} - {
            socket.name for socket in probe.outputs if socket.enabled
        }

    at_first = missing()
    for name in at_first:
        if name.startswith("Combined_") and name.removeprefix("Combined_") in _names(source, "lightgroups"):
            layer.lightgroups.add(name=name.removeprefix("Combined_"))
        elif name in _names(source, "aovs"):
            aov = layer.aovs.add()
            aov.name, aov.type = name, source.aovs[name].type
    lacking = missing()
    for holder, name, value in _higher_settings(source, layer) if lacking else ():
        with overridden(holder, name, value):
            helps = missing() < lacking
        if helps:
            override(holder, name, value)
            lacking = missing()
    added = at_first - missing()
    tree.nodes.remove(probe)
    return sorted(added)


def _names(layer: Any, collection: str) -> set[str]:
    return {item.name for item in getattr(layer, collection, ())}


def _higher_settings(source: Any, layer: Any) -> Iterator[tuple[Any, str, int]]:
    """Yield the switches and counts that are higher in `source`: their holder in `layer`, their name and that value."""
    parts = (name for name in ("cycles", "eevee", "freestyle_settings") if hasattr(layer, name))
    pairs = [(source, layer), *((getattr(source, name), getattr(layer, name)) for name in parts)]
    for theirs, ours in pairs:
        for setting in ours.bl_rna.properties:
            if setting.type in ("BOOLEAN", "INT") and not (setting.is_readonly or setting.is_array):
                value = getattr(theirs, setting.identifier)
                if value > getattr(ours, setting.identifier):
                    yield ours, setting.identifier, value
