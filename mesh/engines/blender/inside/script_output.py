"""The output of a render that runs scripts or add-ons (docs/blender-scripts.md).

Their handlers read and change the output paths, so those are not redirected as in `outputs.py`. Blender and the scripts write into
the view of the submitter's disk, and each frame's new files are gathered from there.
"""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any

import bpy

from .disk import CACHE_EXTENSIONS
from .frame_shape import main_files
from .names import names
from .outputs import write_all
from .rpc import tell
from .script_files import WritableView, is_within
from .script_names import number_in
from .script_paths import OutputPaths

_BEFORE_WRITING = ("render_pre", "frame_change_pre", "frame_change_post", "composite_pre")
_OTHER_FORMAT = (
    "A script changes the file format or the views during the render, so the frames would be {now} instead of {saved}. "
    "Change that setting in the file instead."
)
_SAME_NAME = "A script writes two files that would both be delivered as {name}. Give them different names."
_MAX_FILES = 4096
"""As many as a result can hold."""
_TOO_MANY = f"A script writes more than {_MAX_FILES} files for one frame. Have it pack them into one file."
_MOVED = "a script changes the output path, but the frames keep the names and the folder of the job's output"
_LATE = (
    "a script changes a File Output node from frame to frame. Blender applies that only to the next frame that it renders, "
    "so the names of the node's files may differ from those of a local render"
)
_SHARED = (
    "a script writes {name}, which every frame would replace. Such files are delivered once for each frame, with the "
    "frame's name before their own. To keep a file's name, end it with the frame number in four digits"
)
_NOT_OUTPUT = (
    "a script writes {path}, which is not delivered. To get such a file, write it to the output folder, "
    "or end its name with the frame number in four digits"
)


class ScriptedOutput:
    """Create it before the file is opened, because scripts may write from then on."""

    def __init__(self, root: str, folder: str, *, own_names: bool) -> None:
        """A frame's files are gathered in `folder`. `own_names` is as in `FrameLayout`."""
        self._view, self._folder = WritableView(root), folder
        self._paths = OutputPaths(self._view, os.path.dirname(folder), own_names=own_names)
        self._warned: set[str] = set()
        self.files: list[tuple[str, str]] = []
        """Those of the last frame, as `outputs.written` returns them."""

    def open(self, scene: Any) -> None:
        """Take over a scene that has just been opened. Raises RuntimeError."""
        write_all(scene)
        self._paths.open(scene)
        self._scene, self._pictures, self._saved_path = scene, main_files(scene), scene.render.filepath
        self._caches = [name.path for name in names() if name.kind == "folder"]
        self._of_init: dict[object, tuple[str, str]] = {}
        """The paths that `render_init` has changed, each before and after."""
        self._first_frame, self._saved = scene.frame_start, self._values()
        self._at_end: dict[object, str] = {}
        """The paths after the previous frame."""
        self._view.keep_folders()
        self._pending = set(self._view.take_changes())
        """Files that were written outside a complete render. The next frame delivers them."""

    @contextmanager
    def rendering(
        self, frame: int, write_extra: Callable[[], tuple[str, str]] | None = None, *, is_still: bool
    ) -> Iterator[None]:
        """Render one frame within this block. Raises RuntimeError.

        `write_extra` is called when Blender has written the frame, before any script's handler. It writes a further file, and
        returns its name and its path.
        """
        self._write_extra = write_extra
        self._paths.begin_frame(frame)
        self._frame, self._is_still, self._depth, self.files = frame, is_still, 0, []
        self._kept: dict[str, tuple[str, str]] = {}
        """The path of each of the frame's pictures, with its name and a second link to it."""
        self._errors: list[Exception] = []
        first = {
            "render_init": self._handler(self._before_init),
            "render_pre": self._handler(self._before_frame),
            "render_post": self._handler(self._keep_pictures),
            **dict.fromkeys(("render_complete", "render_cancel"), self._handler(self._leave)),
        }
        self._last = {
            "render_init": self._handler(self._after_init),
            **dict.fromkeys(_BEFORE_WRITING, self._handler(self._guard)),
            "render_complete": self._handler(self._complete),
        }
        for name, handler in first.items():
            _handlers(name).insert(0, handler)
        self._stay_last()
        try:
            yield
            self._complete()  # Blender skips a handler if the one before it removes itself
        finally:
            for name, handler in (*first.items(), *self._last.items()):
                _handlers(name)[:] = [one for one in _handlers(name) if one is not handler]
            self._paths.end_frame()
            self._sweep()
        if self._errors:
            raise self._errors[0]

    def _handler(self, step: Callable[[], None]) -> Callable[..., None]:
        def handle(*_: object) -> None:
            try:
                step()
            except Exception as error:  # noqa: BLE001 - raised again by `rendering`: Blender would only print it
                self._errors.append(error)

        return handle

    def _stay_last(self) -> None:
        """Scripts may add handlers at any time. Removing one from a list that Blender is calling would skip another."""
        for name, handler in self._last.items():
            if _handlers(name)[-1:] != [handler]:
                _handlers(name).append(handler)

    # --- the steps of a render. A strip or a script may start another render within it -----------------

    def _before_init(self) -> None:
        """Blender alone calls `render_init` once, so what it did to the paths for the previous frame must not add up."""
        self._depth += 1
        if self._depth == 1:
            self._replace({key: (after, before) for key, (before, after) in self._of_init.items()})
            if self._frame == self._first_frame:
                self._replace({key: (now, self._saved.get(key, now)) for key, now in self._values().items()})
            self._guard()
            self._before = self._at_start = self._values()

    def _after_init(self) -> None:
        if self._depth != 1:
            return
        self._replace(self._of_init)  # for a script that acts only the first time
        self._guard()
        now = self._at_start = self._values()
        self._of_init = {
            key: (old, now[key]) for key, old in self._before.items() if now.get(key, old) != old
        }
        if self._is_still:  # Blender takes its path now, and would not add the frame's number
            render = self._scene.render
            self._still_path, render.filepath = render.filepath, render.frame_path(frame=self._frame)

    def _before_frame(self) -> None:
        if self._is_still and self._depth == 1:
            self._still_file, self._scene.render.filepath = self._scene.render.filepath, self._still_path

    def _guard(self) -> None:
        if not self.files:
            self._stay_last()
            self._paths.follow()

    def _keep_pictures(self) -> None:
        """A script may rename, convert or remove them. The job needs them in any case."""
        render = self._scene.render
        if self._depth != 1:
            return
        if (now := main_files(self._scene)) != self._pictures:
            tell("refused", _OTHER_FORMAT.format(now=" and ".join(now), saved=" and ".join(self._pictures)))
            return
        if render.filepath != self._saved_path:
            self._warn(_MOVED)
        file = self._still_file if self._is_still else render.frame_path(frame=self._frame)
        stem, extension = os.path.splitext(os.path.normpath(file))
        for name in self._pictures:
            path = stem + name[1:].removesuffix(render.file_extension) + extension
            tell("output", [path])
            with suppress(FileNotFoundError):  # the session reports that
                self._kept[path] = name, self._gather(path, os.link)
        if self._write_extra:
            name, path = self._write_extra()
            self._kept[path] = name, path

    def _leave(self) -> None:
        self._depth -= 1
        if not self._depth:
            self._apply_late_changes()
        handlers, last = _handlers("render_complete"), self._last["render_complete"]
        handlers[1:] = [*(one for one in handlers[1:] if one is not last), last]  # Blender is at the first

    def _apply_late_changes(self) -> None:
        """Blender applies a node's change after `render_init` from the next frame on. Here that frame is on any machine, so
        the files of all but the scene's first frame are delivered to the changed folder."""
        self._guard()
        now = self._values()
        late = [
            key for key in now if isinstance(key, tuple) and self._at_start.get(key, now[key]) != now[key]
        ]
        if self._frame != self._first_frame:
            folders = self._paths.node_folders
            self._paths.layout.moved_late = {node: folders[node] for node, _ in late if node in folders}
        if any(
            is_name or self._at_end.get((node, 0), now[node, 0]) != now[node, 0] for node, is_name in late
        ):
            self._warn(_LATE)
        self._at_end = now

    def _complete(self) -> None:
        """Gather the files now. Afterwards Blender returns to the saved frame, and calls the handlers for that one."""
        if self._depth or self.files:
            return
        layout, found = self._paths.layout, dict(self._kept.values())
        written = sorted(filter(self._is_result, self._pending.union(self._view.take_changes())))
        self._pending, done = set(), layout.of_other_frames()
        for path in (path for path in written if path not in done):
            name, is_shared = (self._kept[path][0], False) if path in self._kept else layout.name_of(path)
            if not name:
                self._warn(_NOT_OUTPUT, path=self._paths.original(path))
                continue
            if name in found and path not in self._kept:
                tell("refused", _SAME_NAME.format(name=name))
            found[name] = self._gather(path, shutil.copyfile if is_shared else os.link)
            if is_shared:  # it stays, because a script may keep it open
                self._warn(_SHARED, name=os.path.basename(path))
            else:
                done.add(path)
        if len(found) > _MAX_FILES:
            tell("refused", _TOO_MANY)
        self._remove(done.intersection(written))
        self.files = sorted(found.items(), key=lambda file: (file[0] not in self._pictures, file))

    def _sweep(self) -> None:
        """Remove what scripts wrote after the render, or during one that was ended early and will be repeated."""
        frames = abs(self._frame), abs(self._scene.frame_current)
        written = set(filter(self._is_result, self._view.take_changes()))
        numbered = {path for path in written if number_in(os.path.basename(path)) in frames}
        self._remove(numbered)
        if not self.files:
            self._pending |= written - numbered
        self._view.remove_new_folders()

    # --- helpers --------------------------------------------------------------------------------------

    def _values(self) -> dict[object, str]:
        return {key: getattr(*field) for key, field in self._paths.fields().items()}

    def _replace(self, changes: dict[object, tuple[str, str]]) -> None:
        """Give each path its second value if it has the first."""
        for key, (holder, field) in self._paths.fields().items():
            if key in changes and getattr(holder, field) == changes[key][0]:
                setattr(holder, field, changes[key][1])

    def _is_result(self, path: str) -> bool:
        """A cache's folder may also hold the output."""
        may_be_cache = path.endswith(CACHE_EXTENSIONS) and any(is_within(path, one) for one in self._caches)
        is_cache = may_be_cache and not (path in self._kept or self._paths.layout.has_written(path))
        return not is_cache and path != bpy.data.filepath and os.path.isfile(path)

    def _gather(self, path: str, copy: Callable[[str, str], object]) -> str:
        os.makedirs(self._folder, exist_ok=True)
        target = os.path.join(tempfile.mkdtemp(dir=self._folder), f"file{os.path.splitext(path)[1]}")
        try:
            copy(os.path.realpath(path), target)
        except OSError:  # the file system or the sandbox refuses links
            shutil.copyfile(path, target)
        return target

    def _remove(self, paths: set[str]) -> None:
        for path in paths:
            os.unlink(path)
        tell("output", sorted(paths))

    def _warn(self, message: str, **details: str) -> None:
        if message not in self._warned:
            self._warned.add(message)
            tell("warning", message.format(**details))


def _handlers(name: str) -> list[Any]:
    """An older Blender may lack a list."""
    return getattr(bpy.app.handlers, name, [])
