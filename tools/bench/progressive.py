"""Progressive stills on two nodes of one thread each, with the built-in renderer and with Cycles.

- The overrun of a time limit, against the time of one sample. It lasts until the last sum is in the ledger.
- A still's time from submission until it is done, against the same still in buckets. The first job has shown how many
  samples take about MESH_BENCH_STILL_SECONDS on this machine, and has loaded the renderer.
"""

from __future__ import annotations

import math
import os
import tempfile
from pathlib import Path

from mesh.scenes.still_life import write_still_life
from tools.bench.blender import make_scene, submit_job, until_done
from tools.bench.report import Case, cost
from tools.harness.processes import NodeProcess
from tools.harness.system_blender import blender_mesh, set_up

STILL_SECONDS = float(os.environ.get("MESH_BENCH_STILL_SECONDS", "14"))
_TARGET = 1.15
_SIZES = {"built-in": "240x135", "Cycles": "640x360"}
"""Each gives a still of several dozen samples."""


def run() -> list[Case]:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_still_life(folder / "still.glb")
        scenes = {"built-in": folder / "still.glb", "Cycles": make_scene(folder / "still.blend", 16)}
        with blender_mesh(folder, set_up(), ("ada", "grace")) as nodes:
            return [
                case for engine, scene in scenes.items() for case in _measure(nodes["ada"], engine, scene)
            ]


def _measure(node: NodeProcess, engine: str, scene: Path) -> list[Case]:
    def submit(*flags: object) -> str:
        return submit_job(node, scene, "--frames", 1, "--resolution", _SIZES[engine], "--detach", *flags)

    limit = STILL_SECONDS / 2
    with node.connect() as client:
        until_done(client, job := submit("--progressive", "--time-limit", limit))
        status = client.job(job).status
        assert status.progressive is not None
        sample = sum(share.seconds for share in status.shares) / status.progressive.samples
        overrun = max(status.progressive.seconds - limit, 0.001)
        # Cycles renders a still in buckets only if its samples are a power of two.
        samples = 1 << max(1, round(math.log2(2 * STILL_SECONDS / sample)))
        buckets = until_done(client, submit("--samples", samples))
        refined = until_done(client, submit("--samples", samples, "--progressive"))
    case = f"{engine}: a progressive still of {samples} samples; in buckets it takes {buckets:.1f} s"
    return [
        cost(f"{engine}: overrun of a time limit", overrun, sample, "one sample", "s"),
        cost(case, refined / buckets, _TARGET, "aim", "of the time in buckets"),
    ]
