"""Rules for jobs that the node submits for somebody other than its owner, such as a web visitor."""

from __future__ import annotations

import os
from collections.abc import Collection
from dataclasses import replace
from pathlib import Path
from typing import Any

from mesh.engines.contract import Engine, Plan, Wish
from mesh.errors import MeshError
from mesh.jobs.files.outside import inside_test
from mesh.scenes.pack import counted, listed
from mesh.system import paths


class OutsideFolder(MeshError):
    """{file} may use only the visible files in {folder}, but it refers to {count} elsewhere: {names}. Put them into that
    folder and use relative paths, or pack them into the scene."""

    kind = "OutsideFolder"


def allows_scripts(options: object) -> bool:
    """Whether an engine's options let the scene run its own code. Every engine calls that option `allow_scripts`."""
    return bool(getattr(options, "allow_scripts", False))


def runs_template(engine: str) -> bool:
    """Whether jobs of this engine run a command template from mesh.toml."""
    return engine == "command"


def confine_plan(
    engine: Engine[Any], wish: Wish[Any], plan: Plan[Any], folder: Path, libraries: Collection[str]
) -> Plan[Any]:
    """Return the plan with a project no larger than `folder`.

    Raises OutsideFolder unless each file is in `folder` or `libraries`, or is an asset that comes with the renderer. Links
    count as their targets. Missing files are treated like the others, so the error does not reveal which ones exist.
    """
    is_inside = inside_test((folder,), libraries)
    outside = [file for file in plan.files if not is_inside(file.local)]
    if any(file.by_hand for file in outside):
        builds = engine.builds(wish.settings) if wish.builds is None else wish.builds
        is_installed = inside_test(place for build in builds for place in build.reads)
        named = {plan.files[0].local, *wish.extra}
        outside = [
            one for one in outside if not (one.by_hand and one.local not in named and is_installed(one.local))
        ]
    if outside:
        names = listed([file.as_written or os.path.abspath(file.local) for file in outside])
        raise OutsideFolder(file=wish.scene.name, folder=folder, count=counted(outside, "file"), names=names)
    if plan.file_map is None or is_inside(paths.native(plan.file_map.project)):
        return plan
    project = os.path.abspath(folder)
    return replace(
        plan,
        project=Path(project),
        file_map=replace(plan.file_map, project=paths.portable(project), inventory={}),
    )
