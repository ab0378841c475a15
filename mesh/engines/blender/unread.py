"""Leaves out the files that would stop a job although no render reads them: those that are missing or outside the project.

They stay in the job's file map as absent. A renderer therefore reports it if Blender does look for one, and `--update` notices
when one appears.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from mesh.engines.blender.program import Program
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Wish
from mesh.scenes.pack import listed
from mesh.scenes.project import is_inside
from mesh.system import locations


def leave_out_unread(blender: Program, facts: Any, wish: Wish[Options], project: Path) -> None:
    """Change the `facts` of the file that `blender` has just inspected. Those that are left out become `unread`."""
    scan, obstacles = facts["scan"], list(_obstacles(facts, wish, project))
    may_have_gaps = scan["sequences"] and not wish.allow_missing
    if not (obstacles or may_have_gaps):
        return
    # A resubmission may choose other frames, and must then not lack a file that exists.
    frames = () if any(map(os.path.isfile, obstacles)) else job_frames(facts, wish)
    read = blender.ask("read_files", frames=list(frames))
    idle = set(read.get("unread", ()))
    facts["unread"] = unread = dict.fromkeys(file for file in obstacles if file in idle)
    facts["files"] = [file for file in facts["files"] if file not in unread]
    scan["absent"] = list(dict.fromkeys((*scan["absent"], *unread)))
    if not wish.allow_missing:
        scan["sequences"] = read["sequences"]
        scan["numbered"] = [
            one
            for one in scan["numbered"]
            if not one["is_volume"] or idle.isdisjoint(file for _, file in one["files"])
        ]


def job_frames(facts: Any, wish: Wish[Options]) -> tuple[int, ...]:
    first, last, step = facts["frames"]
    return wish.frames or (
        (facts["frame"],) if wish.options.sampling else tuple(range(first, last + 1, step))
    )


def _obstacles(facts: Any, wish: Wish[Options], project: Path) -> Iterator[str]:
    """Yield the files that are missing, or that the request may not upload. A live view may show any file that exists."""
    access, granted = wish.access, {*facts["scan"]["bundled"], *map(str, wish.extra)}
    folders = [
        access.confined_to or project,
        *(() if access.confined_to else map(Path, locations.SHARED_FOLDERS)),
    ]
    libraries = [Path(library).expanduser() for library in access.libraries if library]

    def is_allowed(file: str) -> bool:
        """The server of a library may hang, so the libraries that the path does not name come last."""
        likely = filter(Path(file).is_relative_to, libraries)
        return file in granted or any(is_inside(folder, file) for folder in (*folders, *likely, *libraries))

    may_be_anywhere = wish.live or (access.allow_outside and not access.confined_to)
    for file in facts["files"]:
        if not (os.path.isfile(file) and (may_be_anywhere or is_allowed(file))):
            yield file


def unread_notes(facts: Any) -> Iterator[str]:
    """Blender opens libraries with the file, so the renderer reports those."""
    if files := [file for file in facts.get("unread", ()) if not file.endswith(".blend")]:
        yield f"the render does not use these files, which are missing or outside the project: {listed(files)}"
