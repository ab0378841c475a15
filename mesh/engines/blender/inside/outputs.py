"""Has Blender write all files of a frame into one folder, and says where they belong below the user's.

The picture itself is called as the user calls the frame, which a star stands for. What File Output nodes write keeps its name:
in the folders that the node names where those lie beside the .blend, else in one called like the last of them. Nothing leaves
the user's folder.
"""

from __future__ import annotations

import linecache
import os
import re
from collections.abc import Container, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import bpy

from .addons import is_in_profile
from .datablocks import reachable, strips
from .overrides import curves
from .volumes import WINDOWS, translated

_PICTURE, _PASSES, _NODES = "picture", "passes", "nodes"
"""Folders for the picture, for its passes, and for what nodes write."""
_ENDINGS = {
    "PNG": ".png",
    "JPEG": ".jpg",
    "TIFF": ".tif",
    "WEBP": ".webp",
    "OPEN_EXR": ".exr",
    "OPEN_EXR_MULTILAYER": ".exr",
}
_FORESEEN = re.compile(r"([^{}]*/)?[^#{}/]*(#+[^#{}./]*)?")
"""Names of which it is sure what Blender makes: without templates, and without what it could take for an ending."""
_FORMATTED = re.compile(r"\{\w+:[#.]+\}")
"""A template with a number format, such as `{resolution_x:####}`. Its colon does not reach the file's name."""
_RENDER_HANDLER = "render_|composite_"
_TOUCHES_OUTPUT = re.compile(
    rf"""handlers\.({_RENDER_HANDLER})|(?<!bpy\.data\.)filepath|frame_path|base_path|file_slots|file_output_items"""
    r"""|\.(directory|file_name)\b|\.(save|write_)\w*\(|open\(.*["'][wax][bt+]*["']|shutil|os\.re(name|place)|subprocess"""
)
"""Code that may move the output, or write files beside it."""


def frame_path(scene: Any, frame: int, view: str = "") -> str:
    """Return the path of a frame or of the movie. Blender creates a movie's folder when asked, so that is removed again."""
    folder = Path(os.path.normpath(os.path.dirname(bpy.path.abspath(scene.render.filepath))))
    missing = [one for one in (folder, *folder.parents) if not os.path.lexists(one)]
    path = str(scene.render.frame_path(frame=frame, view=view))
    if scene.render.is_movie_format and not os.path.isdir(os.path.dirname(path)):
        # Blender 5 leaves the name unfinished if it cannot create the folder, as in a sandbox.
        saved = scene.render.filepath
        scene.render.filepath = os.path.join(bpy.app.tempdir, saved.replace("\\", "/").rpartition("/")[2])
        name = os.path.basename(scene.render.frame_path(frame=frame, view=view))
        scene.render.filepath, path = saved, os.path.join(os.path.dirname(path), name)
    for one in missing:
        with suppress(OSError):
            one.rmdir()
    return path


def output_path(scene: Any) -> str:
    """The scene's own output path, as `Plan.output` describes it. Blender expands `//` and any templates in it."""
    scene.render.filepath = translated(scene.render.filepath)
    one, two, widest = (frame_path(scene, frame) for frame in (1, 2, 1_000_000))
    if one == two:  # a movie, whose frames are written as images into its folder
        return os.path.join(os.path.dirname(one), "")
    end = 1 + next(at for at, letter in enumerate(one) if letter != two[at])
    digits = len("1000000") - (len(widest) - len(one))
    rest = one[end:]
    return one[: end - digits] + "#" * digits + (rest.rpartition(".")[0] if "." in rest else rest)


def output_notes(scene: Any) -> Iterator[str]:
    """Yield the ways in which the names from `output_path` differ from Blender's. A job has one pattern for all frames."""
    render = scene.render
    if render.is_movie_format:
        return
    path, cameras = frame_path(scene, 1), {marker.camera for marker in scene.timeline_markers}
    if cameras - {None, scene.camera} and "{camera_name" in render.filepath and "{camera_name" not in path:
        yield "all frames are named after the current camera, although markers switch cameras"
    if not path.endswith(render.file_extension):
        yield f"the frames get the usual file extension, {render.file_extension}"


def redirect(scene: Any, folder: str) -> dict[str, str]:
    """Have everything written below `folder`. Gives the folders that nodes name and do not get, each with its place below the
    user's. Raises RuntimeError for a node whose names would leave it."""
    write_all(scene)
    scene.render.filepath = os.path.join(folder, _PICTURE, "frame")
    moved: dict[str, str] = {}
    for node, said, place in node_places(scene):
        if not _is_beside(said) or place != below(said):
            moved[said] = place
        send(node, os.path.join(folder, _NODES, place))
    return moved


def writes_layers(scene: Any) -> bool:
    """Whether each frame is a multilayer EXR, which has the rendered layers beside the compositor's result."""
    return bool(scene.render.image_settings.file_format == "OPEN_EXR_MULTILAYER")


def write_all(scene: Any) -> None:
    """Have Blender write every file, with an extension. Only then is a node's file delivered as an image."""
    render = scene.render
    render.use_file_extension = render.use_overwrite = True
    render.use_placeholder = False
    for node in file_outputs(scene):
        if hasattr(node, "use_file_extension"):  # since 5.2
            node.use_file_extension = True


def node_places(scene: Any) -> Iterator[tuple[Any, str, str]]:
    """Yield each File Output node, its folder, and that folder's place below the user's. Raises RuntimeError."""
    taken: dict[str, str] = {}
    for node in file_outputs(scene):
        said = folder_of(node)
        place = below(said)
        if taken.setdefault(place, said) != said:  # a different folder maps to the same place
            place = os.path.join(place, re.sub(r"[/\\:]", "_", node.name))
        check_names(node)
        _check_folder(node, place)
        yield node, said, place


def node_files(scene: Any, folder: str) -> list[str]:
    """Return the files that the scene's own File Output nodes write for every frame, once they are redirected
    to `folder`.

    The names are relative to the user's output folder, with `#` for the frame number. Files whose names
    cannot be predicted are omitted.
    """
    found, doubtful = [], _fed_by_empty_layers(scene)
    for node in () if scene.render.use_multiview else compositing_nodes(scene):
        for path, form in files_of(node, doubtful) if node.type == "OUTPUT_FILE" else ():
            padded = path if "#" in os.path.basename(path) else path + "####"
            name = os.path.relpath(padded, os.path.join(folder, _NODES)).replace(os.sep, "/")
            if form.file_format in _ENDINGS and _FORESEEN.fullmatch(name):
                found.append(name + _ENDINGS[form.file_format])
    return found


def _fed_by_empty_layers(scene: Any) -> set[Any]:
    """Return the input sockets that depend on a view layer that is not rendered. Blender may write no file for those."""
    nodes = list(compositing_nodes(scene))
    layers = {
        node: (node.scene or scene).view_layers.get(node.layer) for node in nodes if node.type == "R_LAYERS"
    }
    if not (empty := [node for node, layer in layers.items() if not (layer and layer.use)]):
        return set()
    links = [link for tree in {node.id_data for node in nodes} for link in tree.links]
    readers: dict[Any, list[Any]] = {}
    for link in links:
        readers.setdefault(link.from_node, []).append(link.to_node)
    fed = reachable([*empty, *(node for node in nodes if node.type in ("GROUP", "GROUP_INPUT"))], readers)
    return {link.to_socket for link in links if link.from_node in fed}


def files_of(node: Any, left_out: Container[Any] = ()) -> Iterator[tuple[str, Any]]:
    """The path of each, without number and ending, and its format."""
    linked = [
        place for place, socket in enumerate(node.inputs) if socket.is_linked and socket not in left_out
    ]
    if node.format.file_format == "OPEN_EXR_MULTILAYER":
        path = os.path.join(node.directory, node.file_name) if hasattr(node, "directory") else node.base_path
        yield from [(path, node.format)] if linked else ()
    elif hasattr(node, "directory"):
        for item in (node.file_output_items[place] for place in linked):
            form = item.format if item.override_node_format else node.format
            yield os.path.join(node.directory, node.file_name + item.name), form
    else:
        for slot in (node.file_slots[place] for place in linked):
            yield (
                os.path.join(node.base_path, slot.path),
                node.format if slot.use_node_format else slot.format,
            )


def passes_path(folder: str, name: str) -> str:
    """Return where to save a frame's passes, so that `written` lists them as `name`. That name begins with a star."""
    return os.path.join(folder, _PASSES, name.replace("*", "frame"))


def written(folder: str) -> list[tuple[str, str]]:
    """Return each file below `folder` as its name relative to the user's output folder, and its path.

    The main image comes first, because a request for the frame that names no file gets the first one.
    """
    found = []
    for place, _, names in os.walk(folder):
        for name in sorted(names):
            path = os.path.join(place, name)
            kind, _, inside = os.path.relpath(path, folder).replace(os.sep, "/").partition("/")
            delivered = re.sub(r"^frame-?\d*", "*", inside) if kind in (_PICTURE, _PASSES) else inside
            found.append((kind != _PICTURE, not delivered.startswith("*"), delivered, path))
    return [(delivered, path) for *_, delivered, path in sorted(found)]


def shown_in(scene: Any) -> list[Any]:
    """Return the scene and, recursively, the scenes that its strips show, each once."""
    scenes = [scene]
    for each in scenes:
        for strip in strips(each):
            if strip.type == "SCENE" and strip.scene and strip.scene not in scenes:
                scenes.append(strip.scene)
    return scenes


def file_outputs(scene: Any) -> Iterator[Any]:
    """The scene's File Output nodes that are in use, and those of the scenes that its strips show; each once."""
    nodes = dict.fromkeys(node for one in shown_in(scene) for node in compositing_nodes(one))
    return (node for node in nodes if node.type == "OUTPUT_FILE")


def compositing_nodes(scene: Any) -> Iterator[Any]:
    """Yield the compositor nodes that a render uses, including those inside groups."""
    seen: set[str] = set()
    for tree in compositors(scene):
        if tree.name_full not in seen:
            yield from _nodes_in(tree, seen)


def compositors(scene: Any) -> list[Any]:
    """Return the node trees that a render runs, in their order."""
    return list(filter(None, _trees(scene))) if scene.render.use_compositing else []


def _trees(scene: Any) -> list[Any]:
    if hasattr(scene, "compositor_effects"):  # since 5.3
        keyed = {curve.data_path for curve in curves(scene)}
        return [
            effect.node_group
            for effect in scene.compositor_effects
            if effect.enable_for_render or effect.path_from_id("enable_for_render") in keyed
        ]
    if hasattr(scene, "compositing_node_group"):  # since 5.0
        return [scene.compositing_node_group]
    return [scene.node_tree] if scene.use_nodes else []


def _nodes_in(tree: Any, seen: set[str]) -> Iterator[Any]:
    seen.add(tree.name_full)
    for node in tree.nodes:
        if not node.mute:
            yield node
            if node.type == "GROUP" and node.node_tree and node.node_tree.name_full not in seen:
                yield from _nodes_in(node.node_tree, seen)


def below(said: str) -> str:
    """Return the subfolder of the user's output folder for files that the scene would write to the path
    `said`."""
    parts = [part for part in said.replace("\\", "/").split("/") if part and part != "."]
    if _is_beside(said):
        return "/".join(parts)
    return parts[-1] if parts and parts[-1] != ".." and ":" not in parts[-1] else ""


def _is_beside(said: str) -> bool:
    """Whether it is the folder of the .blend, or one below that."""
    return said.startswith("//") and ".." not in said.replace("\\", "/").split("/")


def _is_one_file(node: Any) -> bool:
    """All its inputs are layers of one EXR, and before 5.0 its folder's last part is that file's name."""
    return not hasattr(node, "directory") and node.format.file_format == "OPEN_EXR_MULTILAYER"


def folder_of(node: Any) -> str:
    said: str = node.directory if hasattr(node, "directory") else node.base_path
    return said.replace("\\", "/").rpartition("/")[0] + "/" if _is_one_file(node) else said


def send(node: Any, folder: str) -> None:
    if hasattr(node, "directory"):
        node.directory = folder
    elif _is_one_file(node):
        node.base_path = os.path.join(folder, node.base_path.replace("\\", "/").rpartition("/")[2])
    else:
        node.base_path = folder


def name_fields(node: Any) -> list[tuple[Any, str]]:
    """Return the properties that name a node's files within its folder, each with its holder."""
    if hasattr(node, "directory"):
        return [(node, "file_name"), *((item, "name") for item in node.file_output_items)]
    return [] if _is_one_file(node) else [(slot, "path") for slot in node.file_slots]


def has_formatted_names(scene: Any) -> bool:
    """Whether a File Output node has a template with a number format. Nodes up to release 0.3.0 refuse those."""
    return any(
        _FORMATTED.search(getattr(*field)) for node in file_outputs(scene) for field in name_fields(node)
    )


def has_templates(scene: Any) -> bool:
    """Whether the path of a File Output node may have a variable, such as the name of the .blend."""
    nodes = list(file_outputs(scene))
    folders = (getattr(node, "directory", None) or getattr(node, "base_path", "") for node in nodes)
    names = (getattr(*field) for node in nodes for field in name_fields(node))
    return bool(nodes) and any("{" in text for text in (*folders, *names))


def has_scripted_output() -> bool:
    """Whether the file's scripts, or the add-ons that have handlers, may change or extend the output. No script is run for this."""
    of_addons = [
        (name, handler.__code__.co_filename)
        for name in dir(bpy.app.handlers)
        if isinstance(handlers := getattr(bpy.app.handlers, name), list)
        for handler in handlers
        if hasattr(handler, "__code__") and is_in_profile(handler.__code__.co_filename)
    ]
    if any(re.match(_RENDER_HANDLER, name) for name, _ in of_addons):
        return True
    sources = ["".join(linecache.getlines(file)) for _, file in of_addons]
    if any(text.use_module for text in bpy.data.texts):  # such a text may import the others
        sources += (text.as_string() for text in bpy.data.texts)
    return any(map(_TOUCHES_OUTPUT.search, sources))


def check_names(node: Any) -> None:
    for name in (getattr(*field) for field in name_fields(node)):
        has_drive = ":" in _FORMATTED.sub("0", name)
        if name.startswith(("/", "\\")) or ".." in name.replace("\\", "/").split("/") or has_drive:
            raise RuntimeError(
                f"The File Output node {node.name!r} uses the file name {name!r}, which may point outside its "
                "folder. Change it to a plain file name in Blender."
            )


def _check_folder(node: Any, place: str) -> None:
    """Windows would take some names for a drive or a device, and shorten others."""
    for name in re.split(r"[/\\]", _FORMATTED.sub("0", place)) if WINDOWS and place else ():
        if re.search(r'[<>:"|?*]', name) or os.path.abspath(name) != os.path.join(os.getcwd(), name):
            raise RuntimeError(
                f"The File Output node {node.name!r} writes to a folder called {name!r}, which Windows does "
                "not allow. Rename that folder in Blender."
            )
