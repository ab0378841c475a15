"""Runs in Blender: builds the submitted file with its libraries, and a new file for each reference."""

from __future__ import annotations

import math
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from tools.differential.batches import wiring
from tools.differential.batches.designs import SECOND, SHOWN, THIRD, Block, Camera, Layer, Scene, scenes_of
from tools.differential.batches.promises import promise_of
from tools.differential.batches.recipes import parse
from tools.differential.choices.addons import disable_addons
from tools.differential.shot import FILE, bpy, set_format, window

_CAMERAS = "Cameras"
"""The collection in which a library keeps its cameras."""
_SWITCHES = {
    "mist": "use_pass_mist",
    "depth": "use_pass_z",
    "normal": "use_pass_normal",
    "cryptomatte": "use_pass_cryptomatte_object",
}


def make(names: list[str], folder: str) -> dict[str, object]:
    """Write the folders `project`, `control`, and `jobs` with a folder for each job."""
    recipe, work = parse(names), Path(folder)
    disable_addons()
    _write_project(scenes_of(recipe), work / "project")
    promise = promise_of(recipe)
    if not promise.refusals:
        for job in promise.jobs:
            _render(job.scene, work / "jobs" / job.name, job.frames, job.file_outputs)
        if promise.control:
            _render(promise.control, work / "control", "shot.", "")
    return {}


def _render(design: Scene, folder: Path, frames: str, file_outputs: str) -> None:
    _start_file()
    scene = _File("", str(folder / file_outputs / "passes")).scene(design)
    scene.render.filepath = str(folder / frames)
    window().scene = scene
    bpy.ops.render.render(animation=True, scene=scene.name)


def _write_project(scenes: Sequence[Scene], folder: Path) -> None:
    cameras = list(dict.fromkeys(one for scene in scenes for one in (*scene.cameras, *scene.other_cameras)))
    libraries = list(dict.fromkeys(camera.library for camera in cameras if camera.library))
    for library in (*libraries, ""):
        _start_file()
        empty, file = bpy.data.scenes[0], _File(library, "//passes")
        (path := folder / (library or FILE)).parent.mkdir(parents=True, exist_ok=True)
        if library:
            collection = bpy.data.collections.new(_CAMERAS)
            empty.collection.children.link(collection)
            for camera in cameras:
                if camera.library == library:
                    collection.objects.link(file.camera(camera))
        else:
            bpy.ops.wm.save_as_mainfile(filepath=str(path), compress=False)  # for relative paths
            for linked in libraries:
                file.link(folder, linked, cameras, scenes)
        built = [file.scene(scene) for scene in scenes if scene.library == library]
        if built:
            window().scene = built[0]
            bpy.data.scenes.remove(empty)
        bpy.ops.wm.save_as_mainfile(filepath=str(path), compress=False)
    _check_names(folder / FILE, [*scenes, *cameras])


def _check_names(file: Path, blocks: Sequence[Block]) -> None:
    """The designs predict `name_full`, but Blender decides it."""
    bpy.ops.wm.open_mainfile(filepath=str(file))
    found = {
        (block.name_full, block.library.filepath.removeprefix("//") if block.library else "")
        for block in (*bpy.data.scenes, *bpy.data.objects)
        if getattr(block, "type", "CAMERA") == "CAMERA"
    }
    if found != (expected := {(block.full_name, block.library) for block in blocks}):
        raise RuntimeError(f"The file has {sorted(found)} instead of {sorted(expected)}.")


def _start_file() -> None:
    bpy.ops.wm.read_homefile(use_empty=True, use_factory_startup=True)
    bpy.context.preferences.filepaths.save_version = 0


class _File:
    """Makes each camera and scene of the open file once, and remembers the linked ones."""

    def __init__(self, library: str, file_outputs: str) -> None:
        self._library, self._file_outputs = library, file_outputs
        self._blocks: dict[Block, Any] = {}
        self._collections: dict[str, Any] = {}

    def link(self, folder: Path, library: str, cameras: Sequence[Camera], scenes: Sequence[Scene]) -> None:
        cameras = [camera for camera in cameras if camera.library == library]
        scenes = [scene for scene in scenes if scene.library == library]
        with bpy.data.libraries.load(str(folder / library), link=True, relative=True) as (_, linked):
            linked.objects = [camera.name for camera in cameras]
            linked.scenes = [scene.name for scene in scenes]
            linked.collections = [] if scenes else [_CAMERAS]
        self._blocks.update(zip((*cameras, *scenes), (*linked.objects, *linked.scenes), strict=True))
        for collection in linked.collections:
            self._collections[library] = collection
        for scene in linked.scenes:
            scene.use_fake_user = True

    def camera(self, design: Camera) -> Any:
        if design not in self._blocks:
            camera = bpy.data.objects.new(design.name, bpy.data.cameras.new(design.name))
            turn = math.radians(design.angle)
            camera.location = (8 * math.sin(turn), -8 * math.cos(turn), 2)
            camera.rotation_euler = (1.35, 0, turn)
            self._blocks[design] = camera
        return self._blocks[design]

    def scene(self, design: Scene) -> Any:
        if design in self._blocks:
            return self._blocks[design]
        scene = self._blocks[design] = bpy.data.scenes.new(design.name)
        _set_up(scene, design)
        self._add_cameras(scene, design)
        parts = _add_props(scene, design.props) if design.props else {}
        for number, layer in enumerate(design.layers):
            _set_up_layer(scene.view_layers.new(layer.name) if number else scene.view_layers[0], layer, parts)
        if design.background:
            scene.background_set = self.scene(design.background)
        if design.compositor:
            backdrop = design.backdrop and self.scene(design.backdrop)
            wiring.build(scene, design.compositor, backdrop, f"Ball{design.props}", self._file_outputs)
        return scene

    def _add_cameras(self, scene: Any, design: Scene) -> None:
        for camera in design.objects:
            if camera.library == self._library:
                scene.collection.objects.link(self.camera(camera))
            else:
                scene.collection.children.link(self._collections[camera.library])
        if design.instanced:
            rig = bpy.data.objects.new("Rig", None)
            rig.instance_type = "COLLECTION"
            rig.instance_collection = self._collections[design.instanced[0].library]
            scene.collection.objects.link(rig)
        scene.camera = self.camera(design.active)
        if design.marker:
            scene.timeline_markers.new("Cut", frame=1).camera = self.camera(design.marker)


def _set_up(scene: Any, design: Scene) -> None:
    scene.frame_end, scene.render.engine = 1, "CYCLES"
    scene.render.resolution_x, scene.render.resolution_y = 32, 24
    scene.cycles.samples, scene.cycles.max_bounces = 1, 1
    scene.cycles.use_denoising = scene.cycles.use_adaptive_sampling = False
    scene.view_settings.view_transform = "Standard"
    if design.is_multilayer:
        set_format(scene.render.image_settings, "OPEN_EXR_MULTILAYER")
    else:  # a mix with an empty input can be transparent, which would hide its colours from the comparison
        scene.render.image_settings.color_mode = "RGB"
    scene.world = world = bpy.data.worlds.new("World")
    world.color, world.lightgroup = (0.1, 0.1, 0.2), "other_light_group"
    world.mist_settings.start, world.mist_settings.depth = 5, 6


def _add_props(scene: Any, number: int) -> dict[str, Any]:
    """Add a sun, a ball, and an object for each view layer that partly hides the ball. Returns each layer's collection."""
    material = _material(number)

    def solid(name: str, size: float, place: tuple[float, float, float]) -> Any:
        corners = [
            [side * size * (axis == other) for other in range(3)] for axis in range(3) for side in (1, -1)
        ]
        mesh = bpy.data.meshes.new(name)
        mesh.from_pydata(corners, [], [(x, y, z) for x in (0, 1) for y in (2, 3) for z in (4, 5)])
        mesh.materials.append(material)
        thing = bpy.data.objects.new(f"{name}{number}", mesh)
        thing.location, thing.rotation_euler.z = place, 0.3 * number
        return thing

    sun = bpy.data.objects.new("Sun", bpy.data.lights.new("Sun", "SUN"))
    sun.rotation_euler, sun.data.energy, sun.lightgroup = (0.9, 0.3, 0), 3, "light_group"
    scene.collection.objects.link(sun)
    scene.collection.objects.link(solid("Ball", 1.6, (0, 0, 0)))
    parts = {}
    for layer, place in ((SHOWN, (-1, -1, 0.5)), (SECOND, (1, -1, -0.5)), (THIRD, (0, -1, 1))):
        parts[layer] = bpy.data.collections.new(layer)
        parts[layer].objects.link(solid(layer, 1, place))
        scene.collection.children.link(parts[layer])
    return parts


def _material(number: int) -> Any:
    material = bpy.data.materials.new("Paint")
    material.use_nodes = True
    tree = material.node_tree
    tree.nodes["Principled BSDF"].inputs["Base Color"].default_value = (number / 5, 0.6, 1 - number / 5, 1)
    position = tree.nodes.new("ShaderNodeNewGeometry").outputs["Position"]
    for name, socket in (("colour_aov", "Color"), ("value_aov", "Value"), ("other_aov", "Color")):
        node = tree.nodes.new("ShaderNodeOutputAOV")
        setattr(node, "aov_name" if hasattr(node, "aov_name") else "name", name)
        tree.links.new(position, node.inputs[socket])
    return material


def _set_up_layer(layer: Any, design: Layer, parts: dict[str, Any]) -> None:
    layer.name, layer.use = design.name, design.is_enabled
    layer.update()  # Blender 5.3 has no layer collections before this
    for name, collection in parts.items():
        layer.layer_collection.children[collection.name].exclude = name != design.name
    for name, switch in _SWITCHES.items():
        setattr(layer, switch, name in design.passes)
    for name in sorted(design.passes):
        if name.endswith("light_group"):
            layer.lightgroups.add(name=name)
        elif name.endswith("aov"):
            aov = layer.aovs.add()
            aov.name, aov.type = name, "VALUE" if name == "value_aov" else "COLOR"
    layer.update_render_passes()
