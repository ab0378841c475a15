"""Default job names for files that contain several scenes. Frames are named after their job."""

from __future__ import annotations

import re
from collections.abc import Sequence

MAX_NAME = 100
_MAX_SCENE = 64
_LIBRARY_END = re.compile(r"( \[.+\.blend(\.\d+)?)\]$")


def scene_job_name(stem: str, scene: str, scenes: Sequence[str] = ()) -> str:
    """Return a name such as `shot-Night`. `scenes` lists all scenes of the file, if they are known.

    If another scene's name differs only in case or punctuation, the scene's position in the file is appended.
    """
    part = _plain(scene)
    alike = [other for other in scenes if _plain(other).casefold() == part.casefold()]
    if len(alike) > 1 and scene in scenes:
        part += f"-{scenes.index(scene) + 1}"
    return f"{stem[: MAX_NAME - 1 - len(part)]}-{part}"


def default_job_name(stem: str, scene: str, scenes: Sequence[str]) -> str:
    """The value for `Plan.name`. It includes the scene only if the user chose one of several."""
    return scene_job_name(stem, scene, scenes) if scene and len(scenes) > 1 else ""


def _plain(scene: str) -> str:
    """A linked scene such as `Night [set.blend]` gets the same text as in a batch."""
    return re.sub(r"[^\w.+-]+", "_", _LIBRARY_END.sub(r"\1", scene)).rstrip(".")[:_MAX_SCENE]
