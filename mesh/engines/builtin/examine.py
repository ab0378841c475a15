"""Checks a scene before it is sent, for errors that prevent rendering and for images that cannot be read.

It runs in the command's process. A child process reads the files (`mesh/engines/builtin/checker.py`).
"""

from __future__ import annotations

import glob
import os
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from mesh.engines.builtin.checker_client import look_through
from mesh.engines.builtin.plan import slips
from mesh.engines.builtin.settings import Options
from mesh.engines.contract import Plan, Wish
from mesh.engines.options import pack
from mesh.engines.protocol import CheckScene
from mesh.errors import MeshError
from mesh.scenes.errors import MissingFiles
from mesh.scenes.pack import counted, listed

_POSED = 8
"""The maximum number of evenly spaced frames at which the scene is posed for the check."""


class UnreadableImages(MeshError):
    """{file} uses {count} that cannot be read: {names}. Save damaged images again as PNG and put missing ones where the scene expects them, or {@allow-missing:use --allow-missing} to render without them."""


def examine(wish: Wish[Options], plan: Plan[Options], files: Mapping[str, Path]) -> Plan[Options]:
    """Return the plan, extended with the images to render without and with notes for the user. `files` are
    the scene's files that exist.

    Raises UnreadableImages, and any error that every renderer would report for this scene.
    """
    entry = wish.scene.name
    local = tuple((name, str(file)) for name, file in files.items())
    posed = plan.frames[:: -(-len(plan.frames) // _POSED)]
    # Errors in the chosen camera, clip, variant and environment are already known, so do not check those
    # again.
    looked = replace(plan.options, camera="", clip="", variant="") if plan.problems else plan.options
    looked = replace(looked, environment="") if slips(wish) else looked
    findings = look_through(CheckScene(entry, local, pack(looked), posed))
    if findings is None:
        # The scene is too large to read on this machine, so only check that its files exist.
        absent = [file.name for file in plan.files if file.name not in files]
        if absent:
            raise MissingFiles(file=entry, count=counted(absent, "image"), names=listed(absent))
        return plan
    lacking = [one for one in findings.unreadable if one.needed]
    spare = [f"{one.name} {one.reason}" for one in findings.unreadable if not one.needed]
    told = [f"some unused images cannot be read: {listed(spare)}"] if spare else []
    if lacking:
        count, names = counted(lacking, "image"), listed([f"{one.name} {one.reason}" for one in lacking])
        if not wish.allow_missing:
            missing = [
                glob.escape(os.path.abspath(file.local)) for file in plan.files if file.name not in files
            ]
            raise UnreadableImages(file=entry, count=count, names=names, wanted=missing)
        told.append(f"it is rendered without {count}: {names}")
    notes = (*findings.warnings, *told, *plan.notes)  # `plan.notes` may repeat warnings
    options = replace(plan.options, without=tuple(one.place for one in lacking))
    return replace(plan, options=options, notes=tuple(dict.fromkeys(notes)))
