"""Reports what the chosen scene, camera and view layers do to the compositor. It decides from the node graph, before any render."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Iterator
from subprocess import list2cmdline
from typing import Any, TypedDict

import bpy

from .compositor_follow import Followed, shares_cameras
from .compositor_inputs import CompositorInputs, LayerInput, node_label
from .identity import active_cameras, scene_name
from .outputs import writes_layers
from .sequencer import is_sequence
from .settle import scene_called
from .volumes import WINDOWS

_PLAIN_NAME = re.compile(r"[\w .-]+")
"""Every shell of Windows reads such a name as `list2cmdline` has quoted it."""
_AS_LAYERS = "use --file-format exr-layers to get the layers themselves."
_EMPTY = "will be empty or show other things"
_IGNORES_SINGLE_LAYER = (
    "Render Single Layer has no effect without a window, so all enabled view layers are rendered. "
    "To render only one, name it with --view-layer"
)


class ChoiceFacts(TypedDict):
    """What the choice of a scene, a camera and view layers does to the compositor."""

    problem: str
    notes: list[str]
    follows_layer: bool
    follows_camera: bool
    is_corrected: bool
    """Whether release 0.4.0 would choose other data-blocks, or leave the compositor as it is."""


class ChoiceCheck:
    """Create it before `settle`, and pass that its `followed`."""

    def __init__(self, wishes: dict[str, Any]) -> None:
        self._wishes, self.followed = wishes, Followed()
        self._scene = scene_called(wishes.get("scene", ""))
        self._saved_cameras = active_cameras(self._scene)

    def facts(self) -> ChoiceFacts:
        scene, followed = self._scene, self.followed
        problem = ""
        notes: list[str] = []
        if not is_sequence(scene):
            inputs = CompositorInputs(scene)
            notes += self._changes()
            if self._frames_lack_layers(inputs):
                warning = self._why_still_useful(inputs)
                problem = "" if warning else self._refusal(inputs)
                notes += [*_empty_inputs(inputs), warning] if warning else ()
            else:
                notes += _empty_inputs(inputs)
            notes += self._kept_cameras(inputs) if self._wishes.get("camera") else ()
            if (
                scene.render.use_single_layer
                and scene.view_layers[1:]
                and not self._wishes.get("view_layers")
            ):
                notes.append(_IGNORES_SINGLE_LAYER)
        elif self._wishes.get("camera") or self._wishes.get("view_layers"):
            notes.append(
                "strips make this picture, and the scenes that they show keep their own cameras and view layers"
            )
        return ChoiceFacts(
            problem=problem,
            notes=list(dict.fromkeys(notes)),
            follows_layer=bool(followed.replaced_layers),
            follows_camera=bool(followed.scenes),
            is_corrected=followed.is_new or not self._is_first_of_its_name(),
        )

    def _is_first_of_its_name(self) -> bool:
        """Release 0.4.0 takes the first scene of a name, and the first camera of a name among that scene's objects."""
        scene, camera = self._scene, self._wishes.get("camera")
        if bpy.data.scenes.get(self._wishes.get("scene") or scene.name) != scene:
            return False
        namesakes = (thing for thing in scene.objects if thing.type == "CAMERA" and thing.name == camera)
        return not camera or bool(next(namesakes, None) == scene.camera)

    def _changes(self) -> Iterator[str]:
        followed = self.followed
        replaced = _quoted(followed.replaced_layers)
        if replaced:
            yield f"the compositor gets the job's view layer in place of {replaced}"
        if followed.added_passes:
            yield f"the job's view layer also renders {_quoted(followed.added_passes)}, which the compositor needs"
        for node in followed.unwritten:
            yield (
                f"the File Output node {node} writes what it takes from {replaced} "
                "only in the job of that view layer"
            )
        for scene in followed.scenes:
            yield f"the scene {scene_name(scene)!r}, which the compositor shows, gets the job's camera too"

    def _frames_lack_layers(self, inputs: CompositorInputs) -> bool:
        """Whether the user has chosen among the view layers, and the composited picture shows none of those."""
        is_choice = bool(self._wishes.get("view_layers")) and len(self._scene.view_layers) > 1
        return is_choice and bool(inputs.pictures) and not any(map(_has_data, inputs.main))

    def _why_still_useful(self, inputs: CompositorInputs) -> str:
        """Return a warning if such a job writes something useful, and otherwise an empty string."""
        chosen = _quoted(self._wishes["view_layers"])
        if writes_layers(self._scene):
            return f"the frames have the passes of {chosen}, but their Composite layer {_EMPTY}"
        if self._wishes.get("keep_passes"):
            return f"the passes files have {chosen}, but the frames themselves {_EMPTY}"
        if any(map(_has_data, inputs.used)):
            return f"only File Output nodes get {chosen}, so the frames themselves {_EMPTY}"
        if inputs.nodes and not inputs.used:
            return f"the compositor reads no view layer of this scene, so the frames do not show {chosen}"
        return ""

    def _refusal(self, inputs: CompositorInputs) -> str:
        if not inputs.nodes:
            return f"Nothing is connected to its compositor's output. Connect a Render Layers node, or {_AS_LAYERS}"
        chosen, reads = _quoted(self._wishes["view_layers"]), inputs.main or inputs.used
        nodes = " and ".join(dict.fromkeys(node_label(read.node) for read in reads))
        if lacking := [read.pass_name for read in inputs.used if read.is_rendered]:
            return (
                f"Its compositor node {nodes} reads {_quoted(lacking)}, which {chosen} does not render, so the frames "
                f"would be empty. Enable that pass in Blender, or {_AS_LAYERS}"
            )
        if self._wishes.get("composite_layer"):
            return (
                f"Its compositor combines other view layers, in the nodes {nodes}, so the frames of {chosen} "
                f"would be empty. Leave that layer out, or {_AS_LAYERS}"
            )
        layers = dict.fromkeys(read.layer for read in reads)
        words = [word for layer in layers for word in ("--view-layer", layer)]
        quote = list2cmdline if WINDOWS else shlex.join  # this process cannot know the user's shell
        advice = f"Add {quote(words)}"
        if WINDOWS and not all(map(_PLAIN_NAME.fullmatch, layers)):
            advice = f"Choose {_quoted(layers)} with --view-layer"
        return (
            "Its compositor reads none of the requested view layers, so the frames would be empty. "
            f"{advice}, or {_AS_LAYERS}"
        )

    def _kept_cameras(self, inputs: CompositorInputs) -> Iterator[str]:
        camera = self._scene.camera
        for node, scene in inputs.other_scenes():
            if set(active_cameras(scene)) - {camera}:
                can_follow = shares_cameras(scene, self._saved_cameras)
                yield (
                    f"the compositor node {node_label(node)} uses the scene {scene_name(scene)!r}, which keeps its own camera"
                    + (". To give it the job's camera too, add --composite-camera" if can_follow else "")
                )
        replaced = {
            block for saved in self._saved_cameras if saved != camera for block in (saved, saved.data)
        }
        for node, block in inputs.objects():
            if block in replaced - {camera.data}:
                yield (
                    f"the compositor node {node_label(node)} still refers to the camera {block.name_full!r}, "
                    "and not to the job's camera"
                )


def _empty_inputs(inputs: CompositorInputs) -> Iterator[str]:
    for read in inputs.used:
        node = node_label(read.node)
        if read.is_rendered and not _has_data(read):
            yield f"the compositor node {node} reads {read.pass_name!r}, which the view layer {read.layer!r} does not render"
        elif not read.is_rendered:
            is_in_frame = read in inputs.main
            effect = "that input is empty" if is_in_frame else "File Output nodes get nothing from it"
            yield f"the compositor node {node} reads the view layer {read.layer!r}, which is not rendered, so {effect}"


def _has_data(read: LayerInput) -> bool:
    sockets = read.node.outputs
    has_pass = read.node.type != "R_LAYERS" or any(
        socket.enabled and socket.name == read.pass_name for socket in sockets
    )
    return read.is_rendered and has_pass


def _quoted(names: Iterable[str]) -> str:
    return " and ".join(map(repr, dict.fromkeys(names)))
