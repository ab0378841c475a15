"""A shot with an unbaked cloth, whose bake takes a quarter of its render time, on two nodes against one.

Each node has one thread. A trial chooses the cloth's quality and the samples, so that the proportion holds on any machine.
The clock runs from the submission of the jobs until all frames are rendered, and each run bakes afresh.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from mesh.engines import blender
from mesh.engines.blender.inside.threads import THREADS
from mesh.model.status import ENDED, JobState
from tools.bench import fetching
from tools.bench.report import Case, cost
from tools.harness.processes import NodeProcess
from tools.harness.system_blender import blender_mesh, set_up

RENDER_SECONDS = float(os.environ.get("MESH_BENCH_RENDER_SECONDS", "26"))
"""The time to render all frames on one thread."""
_TARGET = 0.65
_DRIVER = Path(__file__).parent / "drivers" / "cloth_shot.py"


def run() -> list[Case]:
    return [_behind_bake(), *fetching.run()]


def _behind_bake() -> Case:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        scenes = [folder / "alone.blend", folder / "together.blend"]
        command = list(map(str, (set_up(), "-I", _DRIVER, *blender.__path__, RENDER_SECONDS, *scenes)))
        subprocess.run(command, env={**os.environ, THREADS: "1"}, check=True, stdout=subprocess.DEVNULL)
        with blender_mesh(folder, set_up(), ("ada", "grace")) as nodes:
            alone, share = _timed(nodes["ada"], scenes[0], "--on", "ada")
            together, _ = _timed(nodes["ada"], scenes[1])
    case = f"two nodes behind a bake of {share:.0%} of the render time; one takes {alone:.0f} s"
    return cost(case, together / alone, _TARGET, "target", "of one node's time")


def _timed(node: NodeProcess, scene: Path, *flags: str) -> tuple[float, float]:
    """Return the job's seconds, and the time of its bake as a share of its render time."""
    command = (sys.executable, "-m", "mesh.cli", "submit", str(scene), *flags, "--detach", "--json")
    job = json.loads(
        subprocess.run(command, env=node.environment, check=True, stdout=subprocess.PIPE).stdout
    )["job"]
    with node.connect() as client:
        while (status := client.job(job).status).state not in ENDED:
            time.sleep(1.0)  # the node measures the time, and frequent requests would slow it down
        inputs = client.plan(job).manifest.inputs
        if status.state is not JobState.DONE or inputs is None:
            raise RuntimeError(f"{scene.name} was not rendered behind a bake: {status}")
        bake = client.job(inputs.job.hex()).status
    baking, rendering = (sum(share.seconds for share in one.shares) for one in (bake, status))
    return status.elapsed_seconds, baking / rendering
