"""`python -m tools.bench.drivers.first_sample SCENE KERNELS`: open a scene file and render one sample of one bucket, as a renderer
process does that finds its compiled kernels below the folder KERNELS, or nothing there."""

from __future__ import annotations

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from mesh.engines.contract import Build, Scene
from mesh.engines.registry import engine_for
from mesh.model.traits import Picture
from mesh.model.units import Unit
from tools.harness.jobs import Patient


def main() -> None:
    scene, kernels = (Path(argument) for argument in sys.argv[1:])
    engine = engine_for(scene)
    with TemporaryDirectory() as work:
        session = engine.open(
            Scene(
                folder=scene.parent,
                entry=scene.name,
                frames=(1,),
                picture=Picture(16, 16, 64, ("R", "G", "B")),
                options=engine.options(samples=1),
                build=Build(""),
                threads=1,
                work=Path(work),
                cache=kernels,
            )
        )
        session.render(Unit(1, 0, 1), Patient())


if __name__ == "__main__":
    main()
