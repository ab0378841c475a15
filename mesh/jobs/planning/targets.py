"""Expands a command line into the jobs that it asks for: one for each file, or for each scene chosen in each file."""

from __future__ import annotations

import os
import posixpath
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import field
from pathlib import Path, PurePosixPath

from mesh.engines.support.job_names import scene_job_name
from mesh.lazy.dataclasses import dataclass
from mesh.system import paths

PLACEHOLDER = re.compile(r"\{(scene|camera|layer)\}")
"""In the output paths of a batch."""


@dataclass(frozen=True, slots=True)
class SceneTarget:
    file: Path
    scene: str = ""
    """The scene within the file, or empty for its default."""
    name: str = ""
    """The job's name, or empty to let the engine choose it."""
    prefix: str = field(default="", compare=False)
    """The part of the name that --name replaces, if that is not all of it."""
    other_name: str = field(default="", compare=False)
    """The name that a batch would give it if its file had several scenes instead of one, or the reverse."""


def scene_targets(files: Sequence[Path], scenes: Sequence[str], name: str) -> list[SceneTarget]:
    """`name` is the user's --name. With several jobs it is a prefix, so that each job has its own name."""
    stems = _distinct_stems(files)
    chosen = tuple(dict.fromkeys(scenes)) or ("",)
    targets = []
    for file, stem in stems.items():
        base = name if name and len(stems) == 1 else "-".join(filter(None, (name, stem)))
        for scene in chosen:
            if not name and stem == file.stem:
                targets.append(SceneTarget(file, scene, prefix=base if len(chosen) > 1 else ""))
            elif len(chosen) > 1:
                targets.append(SceneTarget(file, scene, scene_job_name(base, scene, chosen), base))
            else:
                targets.append(SceneTarget(file, scene, base))
    return targets


def possible_names(file: Path, name: str) -> list[str]:
    """Every name that `scene_targets` can give a file with this --name, whichever other files the request has."""
    folders = _folder(Path(os.path.abspath(file))).parts[1:]
    stems = ["-".join((*folders[start:], file.stem)) for start in range(len(folders), -1, -1)]
    return [name, *(f"{name}-{stem}" for stem in stems)] if name else stems


def _distinct_stems(files: Sequence[Path]) -> dict[Path, str]:
    """Each file once, with its name. Files of the same name get the folders that tell them apart, as in `sh010-light`."""
    unique: dict[Path, Path] = {}
    for file in files:
        unique.setdefault(Path(os.path.abspath(file)), file)
    counts = Counter(path.stem for path in unique)
    stems = {}
    for path, file in unique.items():
        alike = (
            [_folder(other) for other in unique if other.stem == path.stem] if counts[path.stem] > 1 else []
        )
        folders = _folder(path).relative_to(posixpath.commonpath(alike)).parts if alike else ()
        stems[file] = "-".join((*folders, path.stem))
    return stems


def _folder(file: Path) -> PurePosixPath:
    """In the portable form, a drive is a folder like any other."""
    return PurePosixPath(paths.portable(str(file.parent)))
