"""Brings a finished bake to the artist's machine. Implements `mesh.engines.bakes.Baking`."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from mesh.engines.bakes import BakeJob
from mesh.engines.blender.baking.archive import BadCache, extract
from mesh.engines.blender.program import Program
from mesh.engines.blender.settings import cache_folder
from mesh.lazy.dataclasses import dataclass
from mesh.model.lineage import continues
from mesh.system.staging import staging_folder

RECORD = "simulations.json"
"""Describes the simulations in a folder of unpacked caches, for the add-on."""


@dataclass(frozen=True, slots=True)
class SceneBaking:
    jobs: Sequence[BakeJob]
    simulations: Sequence[dict[str, Any]]
    program: str
    original: Path
    colors: str
    """Blender would reset the colour settings of a file that it saves without their configuration."""
    mapped: Mapping[str, str]
    """The result of `foreign_prefixes`."""

    def unpack(self, job: BakeJob, files: Iterable[Path], folder: Path) -> None:
        previous = None
        for frame, file in zip(job.frames, files, strict=True):
            lineage, _ = extract(file, frame, job.options.bake.simulations, folder)
            if not continues(previous, lineage):
                raise BadCache(frame=frame, reason="it comes from another run than the frame before it")
            previous = lineage
        (folder / RECORD).write_text(json.dumps(self.simulations), "utf-8")

    def attach(self, caches: Path, scene: Path, output: Path) -> None:
        with (
            staging_folder(prefix="mesh-blender-") as work,
            Program(self.program, "baked_copy", work, colors=self.colors) as blender,
        ):
            blender.ask(
                "save",
                file=str(scene.absolute()),
                mapped=self.mapped,
                own_caches=str(cache_folder(self.original)),
                output=str(output.absolute()),
                caches=str(caches.absolute()),
                simulations=self.simulations,
            )
