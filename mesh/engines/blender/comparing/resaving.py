"""Has Blender save versions of a .blend again with the playhead on one frame."""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import NamedTuple

from mesh.engines.blender.builds import BuildLocation, find
from mesh.engines.blender.scanning import Scanner
from mesh.engines.blender.snapshot import in_place_of
from mesh.engines.blender.versions import numbers
from mesh.engines.comparing import CannotCompare, SavedFile
from mesh.engines.sandbox.setting import is_sandboxed
from mesh.system import sandbox
from mesh.system.real_paths import without_links
from mesh.system.staging import staging_folder, temporary_scope

_MAX_SECONDS = 600.0
_COPY = "copy.blend"


class Resaved(NamedTuple):
    file: Path
    cause: str
    """What in the scene may depend on the playhead, or an empty string."""


@contextmanager
def resaver(
    settings: Mapping[str, object],
    mapped: Mapping[str, str],
    build: str,
    files: Sequence[SavedFile],
    scene: str,
    frame: int,
) -> Iterator[Callable[[SavedFile], Resaved]]:
    """Yield a function that saves a version of the first of `files`, and returns the result.

    `mapped` is the result of `foreign_prefixes`. Both raise MeshError, CannotCompare and OSError.
    """
    with staging_folder(prefix="mesh-resave-") as folder, temporary_scope():
        libraries = [file.path for file in files[1:]]
        scanner = _scanner(settings, build, [folder, *libraries])
        numbering = count()
        with scanner.start("normalize") as blender:

            def resave(version: SavedFile) -> Resaved:
                given, result = (folder / f"{next(numbering)}.blend" for _ in range(2))
                version.copy_to(given)
                deadline = time.monotonic() + _MAX_SECONDS

                def check_time() -> None:
                    if time.monotonic() > deadline:
                        raise CannotCompare("Blender takes too long to save it")

                opened, copy = in_place_of(Path(files[0].path), given), blender.work / _COPY
                dependence = blender.ask(
                    "save_at",
                    look=check_time,
                    file=str(opened),
                    mapped=mapped,
                    libraries=libraries,
                    scene=scene,
                    frame=frame,
                    copy=str(copy),
                )
                with blender.written(_COPY) as saved, result.open("xb") as target:
                    shutil.copyfileobj(saved, target)
                return Resaved(result, str(dependence["cause"]))

            yield resave


def _scanner(settings: Mapping[str, object], build: str, readable: Sequence[str | Path]) -> Scanner:
    """The scene may be somebody else's, so Blender gets only the job's own files. Another version would convert them."""
    same = (known for known in find(settings) if numbers(known.name)[:2] == numbers(build)[:2])
    if (chosen := next(same, None)) is None:
        raise FileNotFoundError(f"this machine lacks Blender {build}")
    program = BuildLocation.read(chosen.place).program
    if not (is_sandboxed("blender", settings) and sandbox.confinement().whole):
        return Scanner(program, chosen.name)
    reads = (without_links(os.fspath(path)) for path in readable)
    return Scanner(program, chosen.name, reads=(*reads, *chosen.reads))
