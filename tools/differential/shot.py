"""The scene that the choices build on, and the few helpers that they share.

Every file has the scene "Shot". Its collection "Asset" holds the object "Subject", which carries the feature under test.
Opening a file invalidates Python's references to data, so functions that run later must look it up by name.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

bpy: Any = sys.modules.get("bpy")
"""None outside Blender, where only the choices' names and traits are read."""

FILE = "shot.blend"
GONE = "gone"
"""The folder beside it whose files are missing when it is submitted."""
VOLUME = "volume"
"""The name of a folder that the submitter's settings describe as a shared volume."""
VOLUME_SPELLINGS = {"drive": "P:", "share": "//nas/projects", "mac": "/Volumes/projects"}
LAST_FRAME = 4
LAST_CACHED = 7
"""Caches reach past the scene's end, as they do by default, and beyond the last frame that a request names."""


def _disable_modifier() -> None:
    subject().modifiers[-1].show_render = False


@dataclass(slots=True)
class Shot:
    folder: Path
    rendered: str = "Shot"
    """The name of the scene that is rendered."""
    baked_in: str = FILE
    """The file in which an artist would bake the subject."""
    bakes_in_overrides: bool = True
    """False if Blender forgets a bake of this kind when it saves an override."""
    frames: range = range(1, LAST_FRAME + 1)
    arguments: list[str] = field(default_factory=list)
    """Options for `mesh submit`."""
    overrides: list[Callable[[], None]] = field(default_factory=list)
    """What an artist would change in the file instead of passing those options."""
    batch: dict[str, Callable[[], None]] = field(default_factory=dict)
    """For each job of a batch, its folder and a further override."""
    output: str = "shot.####"
    keeps_passes: bool = False
    """Whether the request also asks for each frame as a multilayer EXR."""
    after_route: list[Callable[[], None]] = field(default_factory=list)
    """Changes to the shot's own scene and view layer, which a route may create anew."""
    remove_feature: Callable[[], None] = _disable_modifier
    """Turns the scene into its control."""
    is_exact: bool = True
    """False if the manual allows rounding errors."""

    @property
    def scene(self) -> Any:
        return bpy.data.scenes[self.rendered]

    def save(self, name: str = FILE) -> None:
        (self.folder / name).parent.mkdir(exist_ok=True)
        bpy.ops.wm.save_as_mainfile(filepath=str(self.folder / name), compress=False)

    def open(self, name: str = FILE) -> None:
        bpy.ops.wm.open_mainfile(filepath=str(self.folder / name), use_scripts=True)

    def start_file(self, name: str = FILE) -> None:
        """A new file with a sun and two cameras. It is saved at once, so that relative paths work."""
        bpy.ops.wm.read_homefile(use_empty=True, use_factory_startup=True)
        bpy.context.preferences.filepaths.save_version = 0
        world = bpy.data.worlds.new("World")
        world.color = (0.1, 0.1, 0.2)
        sun = bpy.data.objects.new("Sun", bpy.data.lights.new("Sun", "SUN"))
        sun.rotation_euler, sun.data.energy = (0.9, 0.3, 0), 3
        for view, location, turn in (("Front", (0, -8, 2), 0), ("Side", (5, -6, 2), 0.7)):
            camera = bpy.data.objects.new(view, bpy.data.cameras.new(view))
            camera.location, camera.rotation_euler = location, (1.35, 0, turn)
        scene = bpy.data.scenes[0]
        scene.name = "Shot"
        furnish(scene)
        self.save(name)


def furnish(scene: Any) -> Any:
    """Give a scene the sun, the cameras and the cheapest render settings."""
    for name in ("Sun", "Front", "Side"):
        scene.collection.objects.link(bpy.data.objects[name, None])
    scene.camera, scene.world = bpy.data.objects["Front", None], bpy.data.worlds["World", None]
    scene.frame_end = LAST_FRAME
    scene.render.engine, scene.render.filepath = "CYCLES", "//render/shot."
    scene.render.resolution_x, scene.render.resolution_y = 48, 32
    scene.cycles.samples, scene.cycles.max_bounces = 1, 1
    scene.cycles.use_denoising = scene.cycles.use_adaptive_sampling = False
    return scene


def window() -> Any:
    return bpy.data.window_managers[0].windows[0]


def subject() -> Any:
    return _local_or_linked(bpy.data.objects, "Subject")


def asset() -> Any:
    return _local_or_linked(bpy.data.collections, "Asset")


def _local_or_linked(blocks: Any, name: str) -> Any:
    return min((block for block in blocks if block.name == name), key=lambda block: bool(block.library))


def add(kind: str = "cube", name: str = "Subject", **options: Any) -> Any:
    """Add a mesh primitive to the asset."""
    getattr(bpy.ops.mesh, f"primitive_{kind}_add")(**options)
    return adopt(name)


def adopt(name: str = "Subject") -> Any:
    """Name the object that an operator has just added, and move it to the asset."""
    added = bpy.context.view_layer.objects.active
    added.name = name
    move(added, asset())
    return added


def move(thing: Any, collection: Any) -> None:
    old = [one for one in thing.users_collection if one != collection]
    if thing.name not in collection.objects:
        collection.objects.link(thing)
    for one in old:
        one.objects.unlink(thing)


def key(owner: Any, path: str, values: dict[int, Any]) -> None:
    """Insert keyframes, and leave the property at its first value."""
    for frame, value in sorted(values.items(), reverse=True):
        setattr(owner, path, value)
        owner.keyframe_insert(path, frame=frame)


def geometry_nodes(thing: Any) -> tuple[Any, Any, Any]:
    """Add a Geometry Nodes modifier. Returns its tree, and the sockets by which the geometry enters and leaves."""
    tree = bpy.data.node_groups.new("Nodes", "GeometryNodeTree")
    for side in ("INPUT", "OUTPUT"):
        if hasattr(tree, "interface"):
            tree.interface.new_socket("Geometry", in_out=side, socket_type="NodeSocketGeometry")
        else:
            getattr(tree, f"{side.lower()}s").new("NodeSocketGeometry", "Geometry")
    thing.modifiers.new("Nodes", "NODES").node_group = tree
    return tree, tree.nodes.new("NodeGroupInput").outputs[0], tree.nodes.new("NodeGroupOutput").inputs[0]


def compositor(scene: Any) -> tuple[Any, Any, Any]:
    """Turn the compositor on. Returns its tree, its Render Layers node, and the socket that takes the picture."""
    if bpy.app.version < (5, 0):
        scene.use_nodes = True
        tree = scene.node_tree
        layers, result = tree.nodes["Render Layers"], tree.nodes["Composite"]
    else:
        tree = scene.compositing_node_group = bpy.data.node_groups.new("Compositor", "CompositorNodeTree")
        tree.interface.new_socket("Image", in_out="OUTPUT", socket_type="NodeSocketColor")
        layers, result = tree.nodes.new("CompositorNodeRLayers"), tree.nodes.new("NodeGroupOutput")
    layers.scene = scene
    tree.links.new(layers.outputs["Image"], result.inputs[0])
    return tree, layers, result.inputs[0]


def set_format(settings: Any, name: str) -> None:
    if hasattr(settings, "media_type"):  # since Blender 5.0
        kinds = {"FFMPEG": "VIDEO", "OPEN_EXR_MULTILAYER": "MULTI_LAYER_IMAGE"}
        settings.media_type = kinds.get(name, "IMAGE")
    settings.file_format = name
