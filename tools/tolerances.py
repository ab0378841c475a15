"""`python -m tools.tolerances ENGINE SCENE`: how far honest renderings by an engine are apart, and what to declare.

Renders one unit again and again, every time in a new session with another number of threads, and prints the tolerance for
the engine's traits. With `--keep FOLDER` the renderings are left there, and those found there count too: carry the folder
from machine to machine, and what is declared holds for all of them. Other options go to the engine: `samples=256`.
"""

from __future__ import annotations

import argparse
import os
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from mesh.config.paths import Paths
from mesh.engines.contract import Engine, Plan, Scene, Wish
from mesh.engines.registry import engine
from mesh.model.units import Unit
from mesh.render.alike import Values, measured
from mesh.render.pixels import Payload, decode, encode
from tools.harness.jobs import Patient


def rendered(renderer: Engine[Any], folder: Path, plan: Plan[Any], unit: Unit, threads: int) -> bytes:
    """A unit's payload. Raises what the engine's session raises, and TypeError where it gives files."""
    build = renderer.builds({})[0]
    with TemporaryDirectory() as work:
        session = renderer.open(
            Scene(
                folder=folder,
                entry=plan.files[0].name,
                frames=plan.frames,
                picture=plan.picture,
                options=plan.options,
                build=build,
                threads=threads,
                work=Path(work),
                cache=Paths.locate().kernels,
            )
        )
        result = session.render(unit, Patient())
    if not isinstance(result, Payload):
        raise TypeError(
            f"{renderer.name} gives files, which are held against each other to the bit or not at all"
        )
    return encode(result)


def values_of(payload: bytes) -> list[Values]:
    """Bucket by bucket. Raises BadPixels."""
    return [one.reshape(-1, one.shape[2]).astype("f8") for one in decode(payload).buckets]


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tools.tolerances", description=__doc__)
    parser.add_argument("engine")
    parser.add_argument("scene", type=Path)
    parser.add_argument("options", nargs="*", metavar="NAME=NUMBER")
    parser.add_argument("--times", type=int, default=8)
    parser.add_argument("--frame", type=int, default=1)
    parser.add_argument("--side", type=int, default=256, help="of the picture, in pixels")
    parser.add_argument("--keep", type=Path)
    asked = parser.parse_args()
    renderer = engine(asked.engine)
    chosen = {name: int(number) for name, _, number in (one.partition("=") for one in asked.options)}
    options = replace(renderer.options(), **chosen)
    plan = renderer.plan(Wish(asked.scene, options, (asked.frame,), (asked.side, asked.side)))
    unit = Unit(asked.frame, 0, plan.picture.grid.count)
    with TemporaryDirectory() as scratch:
        folder = asked.keep or Path(scratch)
        folder.mkdir(parents=True, exist_ok=True)
        for time in range(asked.times):
            payload = rendered(renderer, asked.scene.parent, plan, unit, 1 + time % (os.cpu_count() or 1))
            (folder / f"{os.uname().nodename}-{time}.pixels").write_bytes(payload)
        payloads = [path.read_bytes() for path in sorted(folder.glob("*.pixels"))]
    found = measured([values_of(payload) for payload in payloads])
    print(f"{len(payloads)} renderings, {len(set(payloads))} of them different")
    print(f"tolerance={found}")


if __name__ == "__main__":
    main()
