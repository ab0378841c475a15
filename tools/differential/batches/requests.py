"""The options of a recipe. The scenes and cameras are chosen first, and their names are derived from that."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from tools.differential.batches.designs import OWN_CAMERA, Block, Camera, Scene
from tools.differential.batches.recipes import Recipe, chosen


@dataclass(frozen=True, slots=True)
class Request:
    arguments: list[str]
    scenes: list[Scene]
    cameras: list[Camera]
    """Empty if each scene keeps its own."""
    ambiguous_name: str

    @property
    def varies_scenes(self) -> bool:
        return "--scenes" in self.arguments

    @property
    def varies_cameras(self) -> bool:
        return "--cameras" in self.arguments

    @property
    def varies_layers(self) -> bool:
        return "--each-view-layer" in self.arguments

    @property
    def is_batch(self) -> bool:
        return self.varies_scenes or self.varies_cameras or self.varies_layers


def request_of(recipe: Recipe, in_file: Sequence[Scene]) -> Request:
    scene_options, scenes = _scenes(chosen(recipe, "scene option"), in_file)
    camera_options, cameras = _cameras(chosen(recipe, "camera option"), scenes, in_file)
    layer_options = ["--each-view-layer"] if "each_view_layer" in recipe else []
    ambiguous = "Night" if "ambiguous_scene" in recipe else "Dolly" if "ambiguous_camera" in recipe else ""
    return Request([*scene_options, *camera_options, *layer_options], scenes, cameras, ambiguous)


def has_namesake(block: Block, among: Iterable[Block]) -> bool:
    return any(other.name == block.name and other.library != block.library for other in among)


def _shortest_name(block: Block, among: Iterable[Block]) -> str:
    return block.full_name if has_namesake(block, among) else block.name


def _scenes(choice: str, in_file: Sequence[Scene]) -> tuple[list[str], list[Scene]]:
    first, last = in_file[0], in_file[-1]
    name = _shortest_name(last, in_file)
    return {
        "saved_scene": ([], [first]),
        "all_scenes": (["--scenes", "all"], list(in_file)),
        "scenes_by_name": (["--scenes", f"{first.name},{name}"], [first, last]),
        "plain_scene": (["--scene", name], [last]),
        "ambiguous_scene": (["--scenes", last.name], [last]),
    }[choice]


def _cameras(
    choice: str, scenes: Sequence[Scene], in_file: Sequence[Scene]
) -> tuple[list[str], list[Camera]]:
    """A scene's last camera is a linked one, if it has any."""
    known = [camera for scene in in_file for camera in (*scene.cameras, *scene.other_cameras)]
    offered = list(dict.fromkeys(camera for scene in scenes for camera in scene.cameras))
    named = list(dict.fromkeys((*scenes[0].cameras[1:2], *(scene.cameras[-1] for scene in scenes))))
    last = scenes[0].cameras[-1]
    # A name is looked up among the cameras of each scene, so in a linked scene the bare name means the linked camera.
    meant = [
        one
        for scene in scenes
        for one in scene.cameras
        if (one.name, one.library) == (OWN_CAMERA.name, scene.library)
    ]
    return {
        "saved_camera": ([], []),
        "all_cameras": (["--cameras", "all"], offered),
        "cameras_by_name": (["--cameras", ",".join(_shortest_name(one, known) for one in named)], named),
        "cameras_by_full_name": (["--cameras", ",".join(one.full_name for one in named)], named),
        "plain_camera": (["--camera", _shortest_name(last, known)], [last]),
        "plain_bare_camera": (["--camera", OWN_CAMERA.name], meant),
        "ambiguous_camera": (["--cameras", "Dolly"], [last]),
    }[choice]
