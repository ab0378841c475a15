"""For scripts that a Blender runs: nodes of the compositor, which are made in another way since 5.0."""

import os
from typing import Any

import bpy

IS_GROUP = bpy.app.version >= (5, 0)


def compositor(scene: Any) -> tuple[Any, Any, Any]:
    """A new one: its tree, the outputs of its Render Layers node, and the socket that takes the picture."""
    if not IS_GROUP:
        scene.use_nodes = True
        nodes = scene.node_tree.nodes
        return scene.node_tree, nodes["Render Layers"].outputs, nodes["Composite"].inputs[0]
    tree = scene.compositing_node_group = bpy.data.node_groups.new("Compositor", "CompositorNodeTree")
    tree.interface.new_socket("Image", in_out="OUTPUT", socket_type="NodeSocketColor")
    passes, picture = (
        tree.nodes.new("CompositorNodeRLayers").outputs,
        tree.nodes.new("NodeGroupOutput").inputs[0],
    )
    tree.links.new(passes["Image"], picture)
    return tree, passes, picture


def write_files(tree: Any, path: str, outputs: dict[str, Any], *, layers: bool = False) -> None:
    """A File Output node: an EXR for each output in the folder `path`, or one of that name with all as its `layers`."""
    node = tree.nodes.new("CompositorNodeOutputFile")
    if IS_GROUP:
        node.directory, node.file_name = path.rsplit("/", 1) if layers else (path, "")
        node.format.media_type = "MULTI_LAYER_IMAGE" if layers else "IMAGE"
    else:
        node.base_path = path
        node.file_slots.clear()
    node.format.file_format = "OPEN_EXR_MULTILAYER" if layers else "OPEN_EXR"
    node.format.color_depth = "32"
    for name, output in outputs.items():
        if IS_GROUP:
            node.file_output_items.new("FLOAT" if output.type == "VALUE" else output.type, name)
        else:
            (node.layer_slots if layers else node.file_slots).new(name)
        tree.links.new(output, node.inputs[name])


def write_below(scene: Any, folder: str) -> None:
    """What its File Output nodes would write beside the .blend or above it."""
    tree, field = (scene.compositing_node_group, "directory") if IS_GROUP else (scene.node_tree, "base_path")
    for node in tree.nodes if tree else ():
        if node.type == "OUTPUT_FILE":
            setattr(node, field, os.path.join(folder, getattr(node, field).lstrip("./")))
