"""The key of a frame that needs no probe: the digests of what the saved scene reaches, and the animation that the frame sees."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import TypedDict

from mesh.engines.blender.builds import DRAWS
from mesh.engines.blender.comparing import rules
from mesh.engines.blender.comparing.reach import Reach, SummarizedFile, reach_of
from mesh.engines.blender.comparing.summarizing import UNREADABLE, open_summary
from mesh.engines.blender.comparing.summary import Trait
from mesh.engines.blender.program import BlenderFailed, Program
from mesh.engines.blender.reuse.frames import SavedFrame
from mesh.engines.blender.reuse.keys import FrameParts, common_parts, device_part
from mesh.engines.blender.reuse.planning import COMPARED_FRAME
from mesh.engines.blender.settings import Options, RenderEngine
from mesh.engines.blender.versions import numbers
from mesh.engines.comparing import CannotCompare
from mesh.engines.contract import Scene
from mesh.engines.support.scene_view import SceneView
from mesh.lazy.dataclasses import dataclass
from mesh.system import files

_COPY = "without-keys.blend"
_SHOT = "the shot"
"""Stands for the file's name, which may change from version to version."""


class FrameFacts(TypedDict):
    """What `describe_frame` in `inside/render.py` returns."""

    obstacle: str
    animation: dict[str, str]
    build: object
    device: object
    names_scene_file: bool
    stamped_frame: str


@dataclass(frozen=True, slots=True)
class SavedScene:
    digests: Mapping[str, str]
    """By their names for users."""
    actions: list[str]
    """The names of the actions whose keyframes count for each frame, and not in `digests`."""
    sees_all_times: bool
    graphics_driver: str

    def frame(
        self,
        scene: Scene[Options],
        frame: int,
        facts: FrameFacts,
        colors: Path | None,
        texts: Mapping[str, str],
        folder: Path,
    ) -> SavedFrame:
        """`texts` and `folder` are those of the result. Raises CannotCompare."""
        parts = self._parts(scene, frame, facts, colors)
        return SavedFrame(
            parts, {**texts, "Frame": facts["stamped_frame"]}, folder, scene.options.in_folder("")
        )

    def _parts(self, scene: Scene[Options], frame: int, facts: FrameFacts, colors: Path | None) -> FrameParts:
        """The node adds the scene's other files to the key. Raises CannotCompare."""
        if facts["obstacle"]:
            raise CannotCompare(f"the scene has {facts['obstacle']}")
        # Relative paths start at the file's folder, and a template may put its name into those of the frames.
        place = scene.entry if facts["names_scene_file"] else os.path.dirname(scene.entry)
        options = (
            replace(scene.options, origin=""),
            scene.picture.width,
            scene.picture.height,
            scene.picture.files,
        )
        return FrameParts(
            {
                **common_parts(facts["build"], colors),
                **device_part((facts["device"], self.graphics_driver)),
                "the options of the job": ascii(options),
                "the name or the folder of the scene file": place,
                **self.digests,
                **{
                    f"the animation in the action {name}": digest
                    for name, digest in facts["animation"].items()
                },
                "the frame number": str(frame),
            },
            unlisted="a file that the scene uses",
        )


def read_saved_scene(
    blender: Program, scene: Scene[Options], view: SceneView, look: Callable[[], None]
) -> SavedScene:
    """This leaves another file open in Blender. Raises CannotCompare, BlenderDied and what `look` raises."""
    options, file, copy = scene.options, view.place(view.map.scene), blender.work / _COPY
    if not rules.is_tested(numbers(scene.build.name)):
        raise CannotCompare(f"they are rendered with Blender {scene.build.name}")
    try:
        driver = blender.ask("normalize.graphics_driver", look=look) if DRAWS in scene.needs else ""
        saved = blender.ask(
            "normalize.save_without_keys",
            look=look,
            file=file,
            root=view.root,
            absolute=bool(options.home),
            scene=options.scene,
            frame=COMPARED_FRAME,
            copy=str(copy),
        )
        if "obstacle" in saved:
            raise CannotCompare(saved["obstacle"])
        reach = _reach(copy, saved["libraries"], os.path.dirname(file), scene)
    except (BlenderFailed, MemoryError, *UNREADABLE) as error:
        raise CannotCompare(f"the file cannot be read ({error})") from error
    finally:
        files.remove(copy)
    if Trait.IS_RANDOM in reach.traits:
        raise CannotCompare("the scene has a random texture")
    if rules.Aspect.PLAYHEAD in reach.reads:
        raise CannotCompare("the scene is linked")
    reached = {name for file, name in reach.blocks if file == _SHOT}
    digests = {f"the {what}" if what.name else what.file: digest for what, digest in reach.digests().items()}
    if saved["cause"]:
        digests[f"the scene at the playhead, on which {saved['cause']} may depend,"] = saved["playhead_state"]
    return SavedScene(
        digests=digests,
        actions=[name for name in saved["actions"] if f"AC{name}" in reached],
        # Within a cycle, a frame starts from the values of the frame that was rendered before it.
        sees_all_times=Trait.SEES_OTHER_TIMES in reach.traits or saved["has_cycle"],
        graphics_driver=driver,
    )


def _reach(copy: Path, libraries: list[str], folder: str, scene: Scene[Options]) -> Reach:
    named = {_SHOT: str(copy)} | {Path(os.path.relpath(path, folder)).as_posix(): path for path in libraries}
    with ExitStack() as stack:
        summarized = [
            SummarizedFile(name, path, stack.enter_context(open_summary(Path(path), scene.work)))
            for name, path in named.items()
        ]
        uses_workbench = scene.options.renderer is RenderEngine.WORKBENCH
        return reach_of(
            summarized, scene.options.scene, numbers(scene.build.name), uses_workbench=uses_workbench
        )
