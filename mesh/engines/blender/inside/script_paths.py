"""Follows the output paths that scripts set, and the files that they write, and keeps both inside the view.

The paths stay as the artist saved them or as a script sets them. Only one that leads out of the view is moved into it.
"""

from __future__ import annotations

import errno
import os
import re
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from types import SimpleNamespace
from typing import Any

import bpy

from .names import Name
from .open_render import temporarily
from .outputs import check_names, file_outputs, files_of, folder_of, name_fields, node_places, send
from .rpc import tell
from .script_files import WritableView, is_within
from .script_names import FrameLayout, pattern_of, writes

_FIXED_PATH = (
    "A script writes to {path}, which is in the output folder but cannot be reached from a render node. "
    "Build that path from the scene's output path, or start it with //."
)
_LEAVES_VIEW = "The output path {path} cannot be reached from a render node. Start it with //."


class _Unreachable(PermissionError):
    """A script writes to the output by the absolute path that it has on the submitter's machine."""


class OutputPaths:
    def __init__(self, view: WritableView, work: str, *, own_names: bool) -> None:
        """`work` is the renderer's scratch folder. `own_names` is as in `FrameLayout`."""
        self._view, self._work, self._own_names = view, work, own_names
        self.layout = FrameLayout(0, view.root, own_names, {})
        self._saved_nodes: dict[tuple[int, str], str] = {}
        """The place of each node, by its address and the folder that it has in the file."""
        self._saved_folders: dict[str, str] = {}
        self.node_folders: dict[int, str] = {}
        """The folder of each node at the last `follow`, by the node's address."""
        self._is_busy = self._is_rendering = False
        sys.addaudithook(self._on_event)

    def open(self, scene: Any) -> None:
        """Take over a scene that has just been opened. Raises RuntimeError."""
        self._scene, self._saved_nodes = scene, {}
        places = {node: place for node, _, place in node_places(scene)}
        self.layout = FrameLayout(
            scene.frame_current, os.path.dirname(bpy.data.filepath), self._own_names, {}
        )
        self.follow()
        self._saved_nodes = {(node.as_pointer(), folder_of(node)): place for node, place in places.items()}
        self._saved_folders = {
            self._resolved(said): place for (_, said), place in self._saved_nodes.items() if "{" not in place
        }
        with self._unobserved():
            for folder in self.layout.folders:
                self._view.open_folder(folder, create=True)

    def begin_frame(self, frame: int) -> None:
        self.layout = FrameLayout(frame, self.layout.blend_folder, self._own_names, self._saved_folders)
        self._is_rendering = True

    def end_frame(self) -> None:
        """The file may be opened again before the next frame, which invalidates the scene."""
        self._is_rendering = False

    def fields(self) -> dict[object, tuple[Any, str]]:
        """Return the properties that name the output, each with its holder. The keys stay valid if a script removes a node."""
        fields: dict[object, tuple[Any, str]] = {"": (self._scene.render, "filepath")}
        for node in file_outputs(self._scene):
            folder = node, "directory" if hasattr(node, "directory") else "base_path"
            fields |= {(node.as_pointer(), at): one for at, one in enumerate((folder, *name_fields(node)))}
        return fields

    def original(self, path: str) -> str:
        return path.removeprefix(self._view.root).replace(os.sep, "/")

    # --- what Blender writes --------------------------------------------------------------------------

    def follow(self) -> None:
        """Note where the output goes now, and let Blender write there. Raises RuntimeError."""
        render, layout, self.node_folders = self._scene.render, self.layout, {}
        name = re.split(r"[/\\]", render.filepath)[-1]
        folder = render.filepath.removesuffix(name)
        if (inside := self._inside(folder)) != folder:
            render.filepath = inside + name
        for node in file_outputs(self._scene):
            try:
                self._follow_node(node)
            except RuntimeError as error:
                node.mute = True
                tell("refused", f"A script has changed a File Output node. {error}")
        if not render.is_movie_format:  # Blender would create its folder, and the frame is refused anyway
            stem = os.path.splitext(self._checked(render.frame_path(frame=layout.frame)))[0]
            if stem not in layout.stems:
                layout.stems.add(stem)
                self._open(os.path.dirname(stem), lambda path: path.startswith(stem))

    def _follow_node(self, node: Any) -> None:
        said, layout = folder_of(node), self.layout
        check_names(node)
        if said.startswith((bpy.app.tempdir, os.path.join(tempfile.gettempdir(), tempfile.gettempprefix()))):
            return  # the script reads these files itself
        if (inside := self._inside(said)) != said:
            send(node, inside)
        said = folder_of(node)
        folder = self._checked(self._resolved(said.replace("{node_name}", node.name)))
        place = self._saved_nodes.get((node.as_pointer(), said))
        if place and "{" in place:
            place = "/".join(folder.split(os.sep)[-len(place.split("/")) :])
        layout.node_folders[folder], self.node_folders[node.as_pointer()] = place, folder
        for path, _ in files_of(node):
            name = path[len(said) :].lstrip("/\\")
            if (pattern := pattern_of(folder, name)) not in layout.node_files:
                layout.node_files[pattern] = node.as_pointer(), folder
                own = os.path.normpath(os.path.join(folder, os.path.dirname(name)))
                self._open(own, partial(writes, pattern, layout.frame))

    def _open(self, folder: str, will_write: Callable[[str], bool]) -> None:
        with self._unobserved():
            self._view.open_files(folder, will_write)
        tell("output", [folder])

    def _inside(self, said: str) -> str:
        """Return a folder as it is if it leads into the view, and else its place there."""
        path = self._resolved(said) if said.startswith("{") else said
        place = self._view.place(Name(SimpleNamespace(path=path), "path").unresolved)
        return said if _absolute(path) == place else os.path.join(place, "")

    def _resolved(self, said: str) -> str:
        """Return a folder's absolute path. Blender expands its templates."""
        render = self._scene.render
        if "{" not in said or render.is_movie_format:
            return _absolute(said)
        with temporarily([(render, {"filepath": os.path.join(said, "#")})]):
            return os.path.dirname(os.path.normpath(str(render.frame_path())))

    def _checked(self, path: str) -> str:
        if not is_within(os.path.normpath(path), self._view.root):
            raise RuntimeError(_LEAVES_VIEW.format(path=path))
        return os.path.normpath(path)

    # --- what Python code writes ----------------------------------------------------------------------

    def _on_event(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event == "os.mkdir" or (event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR)):
            target = arguments[0]
        elif event in ("os.rename", "os.link", "os.symlink"):
            target = arguments[1]
        else:
            if event == "sys.excepthook":
                self._on_error(arguments[2])
            return
        if not (self._is_busy or isinstance(target, int) or "__pycache__" in str(target)):
            with self._unobserved():
                self._before_write(os.path.abspath(os.fsdecode(target)), is_folder=event == "os.mkdir")

    def _on_error(self, error: BaseException) -> None:
        """Blender's own functions, such as `save_render`, cause no event when they write. Their errors name the file."""
        paths = [error.filename] if isinstance(error, _Unreachable) else []
        if isinstance(error, RuntimeError) and re.search("save|write|export", str(error), re.IGNORECASE):
            paths = re.findall(r"""(?<![^\s'"])/[^'"\n]+""", str(error))
        for path in paths:
            if not is_within(path, self._view.root) and self._is_output(self._view.place(path)):
                tell("refused", _FIXED_PATH.format(path=path))

    @contextmanager
    def _unobserved(self) -> Iterator[None]:
        """Our own changes to the view cause the same events as a script's."""
        was_busy, self._is_busy = self._is_busy, True
        try:
            yield
        finally:
            self._is_busy = was_busy

    def _before_write(self, path: str, *, is_folder: bool) -> None:
        if is_within(path, self._view.root):
            self._view.open_file(path)
            if self._is_rendering:
                self.layout.written_at[path] = self._scene.frame_current
            if self.layout.is_output(path):
                tell("output", [path])
            return
        is_foreign = not is_within(path, self._work)
        if is_foreign and self._is_rendering and threading.current_thread() is threading.main_thread():
            self.follow()  # the running handler may just have sent the output there
        place = self._view.place(path)
        is_output = self._is_output(place)
        if is_folder and (is_output or is_foreign):
            # The call fails, but `os.makedirs` then finds the folder in the view, and the script continues.
            self._view.open_folder(place, create=True)
            tell("output", [place])
        if is_output:
            if not is_folder:
                tell("refused", _FIXED_PATH.format(path=path))
            raise _Unreachable(errno.EACCES, "A render node cannot write there", path)

    def _is_output(self, place: str) -> bool:
        """Blender's default folder, /tmp, also holds unrelated folders, and any folder may hold the node's own."""
        work = self._view.place(self._work)
        return any(
            is_within(place, folder)
            and (is_within(folder, work) or not is_within(place, work))
            and (self.original(folder) not in ("", "/tmp") or os.path.dirname(place) == folder)
            for folder in self.layout.folders
        )


def _absolute(said: str) -> str:
    return os.path.normpath(str(bpy.path.abspath(said)).replace("\\", "/"))
