"""Notices the files that a rendering Blender looks for and does not find, and decides whether they matter.

A path is one of four things: harmless, because Blender or a driver merely probes it; uploaded, in which case it is served
even if the scene names it by its absolute path; known to be absent on the submitter's machine, which is reported; or
unknown. No frame is returned after Blender has looked for an unknown path.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Any

from mesh.blocks.split import FRAMES_FILE, is_placeholder
from mesh.engines.blender.inside.disk import CACHE_EXTENSIONS
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Control, FailedHere, Scene
from mesh.engines.file_map import BadFileMap, FilesNotUploaded, first_few, matches, normalized
from mesh.engines.sandbox.gpu_environment import driver_folders
from mesh.engines.sandbox.launch import cache_folders
from mesh.engines.support.file_misses import MAX_MISSES, is_available, printable
from mesh.engines.support.scene_view import SceneView, default_map, read_map
from mesh.errors import MeshError
from mesh.system import file_access, files, paths

if TYPE_CHECKING:
    from mesh.system.interface import FileWatch

_MAX_REMEMBERED = 100_000
_MAX_REPORTS = 5
"""The maximum number of reports about absent files in one job. Each names the files that are new since the
last report."""

_PROBES = re.compile(
    r"""
      /(__pycache__|BL_proxy|blender_tx|glibc-hwcaps)(/|$)  # caches that only save time, and the dynamic loader
    | /\.blender_project$                                   # looked for in every folder above the .blend
    | ^/home/blender/git/ | /build_linux/deps(_\w+)?/       # where the official builds and their libraries were compiled
    | \.so(\.\d+)*$
    | /<[^/]*>$                                             # the source of Python code that has no file
    | \.blend/                                              # the source of a text inside the .blend
    """,
    re.VERBOSE,
)
_COLOR_TABLES = (
    *(".cube", ".spi1d", ".spi3d", ".spimtx", ".clf", ".ctf", ".3dl", ".csp", ".cub"),
    *(".cc", ".ccc", ".cdl", ".icc", ".icm", ".itx", ".look", ".lut", ".mga", ".m3d", ".vf"),
)
_SCRIPT_FAILED = "a script failed, and the frames are rendered without its effect"
_SCRIPT_ERROR = re.compile(r"Error in (PyDriver|Driver|bpy\.app\.handlers)")
_FORMAT_NAME = re.compile(r"[a-z0-9]+(://.*)?")
"""OpenImageIO checks whether names such as `png` and `ocio://default` are files in the current folder."""


class PlaceholderRead(FilesNotUploaded):
    """the frame may need files of other frames, which this node has not fetched"""

    def __init__(self) -> None:
        super().__init__((FRAMES_FILE,))  # the node recognises this name


class OutputRefused(MeshError):
    """{reason}"""


class FileMonitor:
    """Follows one Blender from one scene to the next. `accessed` and `may_serve` are called on another thread."""

    def __init__(self, work: Path) -> None:
        self._work = work
        self._scratch = (f"{work}/", f"{os.path.realpath(work)}/")
        self._caches = tuple(f"{normalized(paths.portable(folder))}/" for folder in cache_folders())
        self._drivers = tuple(
            f"{normalized(paths.portable(name))}/"
            for folder in driver_folders(os.environ)
            for name in (str(folder), os.path.realpath(folder))
        )
        self._view: SceneView | None = None
        self._watch: FileWatch | None = None
        self._is_loading = False
        """Whether Blender has begun to open the scene. What it looks for earlier is no part of the scene."""
        self._may_wait = False
        """Whether the submitter's release answers reports of missing files."""
        self._is_split = False
        self.read_placeholder = False
        """Whether Blender has opened the placeholder of a file that this node has not fetched."""
        self._runs_scripts = False
        self._installed: tuple[str, ...] = ()
        self._own_folders: tuple[str, ...] = ()
        self._color_folder: str | None = None
        """The folder of the scene's own OpenColorIO configuration, as the submitter names it."""
        self._unjudged: list[tuple[str, bool]] = []
        """Paths that were not found, each with whether the scene named it relative to itself."""
        self._seen: set[str] = set()
        self._unknown: list[str] = []
        self._absent: list[str] = []
        self._outputs: set[str] = set()
        """Files and folders that Blender has written since the last check. It looks for them first, which is no miss."""
        self._refusal = ""
        """Why the output of the scene's scripts cannot be delivered."""
        self._warnings: dict[str, None] = {}
        self._reported: set[str] = set()
        self._absences_reported = 0

    def open(self, scene: Scene[Options]) -> SceneView:
        """Forget the previous scene, and return the view in which Blender is to open this one. Raises BadFileMap."""
        if self._view is not None:
            files.remove_tree(Path(self._view.root).parent)
        self._view, self._is_loading = None, False
        self._is_split, self.read_placeholder = (scene.folder / FRAMES_FILE).exists(), False
        if self._is_split and not paths.HAS_SYMLINKS:  # the view will keep them after they are replaced
            self.read_placeholder = _has_placeholders(scene.folder)
        file_map = read_map(scene.folder)
        if file_map is None and scene.options.needs_file_map:
            raise BadFileMap(reason="it is missing")
        self._may_wait, self._runs_scripts = file_map is not None, scene.options.allow_scripts
        self._unjudged, self._seen, self._unknown, self._absent, self._warnings = [], set(), [], [], {}
        self._outputs, self._refusal = set(), ""
        self._view = SceneView(
            scene.folder,
            file_map or default_map(scene.options.home or str(scene.folder), scene.entry),
            self._work,
        )
        colors = scene.options.colors
        self._color_folder = self._view.original(str((scene.folder / colors).parent)) if colors else None
        return self._view

    def scratch_folder(self, folder: Path) -> Path:
        """Return a writable place for a folder of the open scene. Files that Blender misses there are the caller's concern."""
        assert self._view is not None
        self._own_folders = (folder.as_posix(),)
        return self._view.writable(folder.as_posix())

    def new_watch(self) -> FileWatch:
        """Return the watch for a Blender that is about to start."""
        self._watch = file_access.watch(self)
        return self._watch

    def with_original_paths(self, text: str) -> str:
        """Return a message of Blender with the submitter's paths, so that it is the same on every node."""
        view = self._view
        return text.replace(view.root, "").replace(view.folder, view.map.home) if view else text

    def explains(self, text: str) -> bool:
        """Whether a message of Blender is about an absent file or a failed script, which are reported from here."""
        if "Error in PyDriver" in text and not self._runs_scripts:
            return True  # the submitter has noted the drivers that matter
        if _SCRIPT_ERROR.search(text) and any(one.startswith(_SCRIPT_FAILED) for one in self._warnings):
            return True
        return any(f"/{os.path.basename(path)}" in text.replace("\\", "/") for path in self._absent)

    def begin_job(self) -> None:
        """Report again what was reported for an earlier job."""
        self._reported, self._absences_reported = set(), 0

    # --- what Blender does ----------------------------------------------------------------------------

    def accessed(self, path: str, *, named: str, opens: bool) -> str | None:
        substitute = self._look_up(path, named=named, opens=opens)
        if opens and self._is_split and is_placeholder(substitute or path):
            self.read_placeholder = True
        return substitute

    def _look_up(self, path: str, *, named: str, opens: bool) -> str | None:
        view = self._view
        if view is None or self._is_stray(named, opens=opens):
            return None
        plain = normalized(path)
        if f"{plain}/".startswith(self._scratch) and not f"{plain}/".startswith(f"{view.root}/"):
            return None
        original = view.original(plain)
        self._is_loading |= original is not None
        if not self._is_loading or (original is not None and os.access(path, os.F_OK)):
            return None
        place = view.place(original or plain)
        if os.path.isfile(place):
            return place
        if original is None and (
            self._belongs_to_machine(plain, view.map.project) or is_available(path, opens=opens)
        ):
            return None
        if original is None and self._is_driver_search(named):
            return None
        if os.path.isdir(place):
            return place
        if self._is_table_search(original or plain):
            return None
        if (original or plain) not in self._seen and len(self._seen) < _MAX_REMEMBERED:
            self._seen.add(original or plain)
            self._unjudged.append((original or plain, original is not None))
        return None

    def _is_driver_search(self, named: str) -> bool:
        """A driver also searches relative to its own folder, as in `/opt/vendor/lib/../kernels.bin`."""
        start, climbs, _ = named.partition("/../")
        return bool(climbs) and f"{start}/".startswith(self._drivers)

    def _is_table_search(self, path: str) -> bool:
        """OpenColorIO looks for tables that the submitter lacks too, and in a job of release 0.2.0 it tries a search path."""
        folder = self._color_folder
        return folder is not None and path.startswith(f"{folder}/") and path.lower().endswith(_COLOR_TABLES)

    def _is_stray(self, named: str, *, opens: bool) -> bool:
        """Libraries probe odd names in the current folder. The scan has found the scene's own paths of that form."""
        if named.startswith("/"):
            return False
        return (
            not self._runs_scripts
            or named.startswith(":")
            or (not opens and bool(_FORMAT_NAME.fullmatch(named)))
        )

    def may_serve(self, real_path: str) -> bool:
        return self._view is not None and self._view.original(real_path) is not None

    def hear(self, about: str, what: Any) -> bool:
        """Handle a notification from `inside/watching.py` or `inside/script_output.py`. Returns False for any other."""
        if about == "installed":
            self._installed = tuple(f"{normalized(folder)}/" for folder in what)
        elif about == "raised":
            self._warnings[f"{_SCRIPT_FAILED}: {what}"] = None
        elif about == "listed":
            self._check_listing(what)
        elif about == "output":
            self._note_outputs(what)
        elif about == "warning":
            self._warnings[what] = None
        elif about == "refused":
            self._refusal = self._refusal or printable(self.with_original_paths(what))
        else:
            return False
        return True

    def _note_outputs(self, places: list[str]) -> None:
        for path in filter(None, map(self._view.original, places)) if self._view else ():
            self._outputs.update(map(str, (PurePosixPath(path), *PurePosixPath(path).parents)))

    def _check_listing(self, path: str) -> None:
        view = self._view
        if view is None:
            return
        folder = view.original(path) or normalized(paths.portable(path))
        place = view.place(folder)
        if os.path.isdir(place) and view.map.has_more_in(folder, os.listdir(place)):
            self._warnings[
                f"a script lists the folder {folder}, but only some of its files were uploaded. "
                "If it needs the others, add the folder with --with"
            ] = None

    # --- what follows from it -------------------------------------------------------------------------

    @property
    def has_unknown(self) -> bool:
        """Whether Blender has looked for a file that the submitter may have. It does not look again for later frames."""
        while self._unjudged:
            self._judge(*self._unjudged.pop(0))
        self._outputs.clear()
        return bool(self._unknown)

    def check(self) -> None:
        """Raises FilesNotUploaded, with the newest paths first, OutputRefused, or PlaceholderRead. That one is raised only once."""
        self._check_placeholders()
        if self.has_unknown:
            raise FilesNotUploaded(self._unknown[::-1][:MAX_MISSES])
        if self._refusal:
            raise OutputRefused(reason=self._refusal)

    @contextmanager
    def judging(self, control: Control) -> Iterator[None]:
        """Render within this block. Raises FilesNotUploaded, also in place of a failure that a missing file may explain."""
        self._check_placeholders()
        try:
            yield
        except FailedHere:
            self.check()
            raise
        self.check()
        self._report(control.warn)

    def _check_placeholders(self) -> None:
        """Without a working watch, any placeholder may have been read."""
        was_read, self.read_placeholder = self.read_placeholder, False
        if self._is_split and self._view and self._watch and self._watch.problem:
            was_read = was_read or _has_placeholders(Path(self._view.folder))
            self._is_split = was_read
        if was_read:
            raise PlaceholderRead

    def _report(self, warn: Callable[[str], None]) -> None:
        warnings = list(self._warnings)
        if self._watch and (problem := self._watch.problem):
            warnings.append(f"files that were not uploaded go unnoticed on this node, because {problem}")
        absent = [path for path in self._absent if path not in self._reported]
        if absent and self._absences_reported < _MAX_REPORTS:
            self._absences_reported += 1
            warnings.append(f"Blender looked for these files and rendered without them: {first_few(absent)}")
        for warning in warnings:
            if warning not in self._reported:
                warn(printable(warning))
        self._reported.update(warnings, absent)

    def _judge(self, path: str, is_relative: bool) -> None:
        assert self._view is not None
        file_map = self._view.map
        if path.startswith(self._own_folders) or _PROBES.search(path) or _is_probed(path, file_map.probed):
            return
        if path in self._outputs:
            return
        if path.endswith(".mtl") and not self._runs_scripts:  # Import nodes look for it, and use no materials
            return
        if not is_relative and self._belongs_to_machine(path, file_map.project):
            return
        reported = printable(path)
        is_absent = not self._may_wait or file_map.lacks(path) or file_map.lacks(reported)
        (self._absent if is_absent else self._unknown).append(reported)

    def _belongs_to_machine(self, path: str, project: str) -> bool:
        """Return whether an absolute path is one of those where programs look for libraries, drivers, settings and caches."""
        prefixes = (*file_access.SYSTEM_PREFIXES, *self._installed, *self._caches, *self._drivers)
        longest = max((len(prefix) for prefix in prefixes if f"{path}/".startswith(prefix)), default=0)
        if path.startswith(f"{project}/") and len(project) + 1 >= longest:
            return False
        return longest > 0 or "/." in path


def _has_placeholders(folder: Path) -> bool:
    return any(is_placeholder(str(file)) for file in folder.rglob("*"))


def _is_probed(path: str, probed: list[str]) -> bool:
    if matches(path, probed):
        return True
    may_be_cache = path.endswith(CACHE_EXTENSIONS) or "." not in os.path.basename(path)
    return may_be_cache and any(path.startswith(f"{folder}/") for folder in probed)
