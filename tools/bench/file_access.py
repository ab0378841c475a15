"""What it costs to watch a rendering Blender's file access: the calls intercepted in a frame, times the cost of one.

The scene has 40 textures and 10 image sequences, which load a new file in every frame. The peer is the target of 40 ms. The
first two cases show how far each factor could grow before the product reaches it.
"""

from __future__ import annotations

import statistics
import subprocess
import sys
import tempfile
from contextlib import nullcontext
from itertools import pairwise
from pathlib import Path

from mesh.engines.blender.file_monitor import FileMonitor
from mesh.engines.blender.program import Program
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Build, Scene
from mesh.model.traits import Picture
from mesh.system import processes
from tools.bench.report import Case, cost
from tools.harness.system_blender import set_up

TARGET_MS = 40.0
FRAMES = 6
CALLS, RUNS = 10_000, 5
_SIZE = (64, 48)
_SCENE = Path(__file__).parent / "drivers" / "textured_scene.py"
_TIMER = f"""
import os, sys, time
began = time.perf_counter()
for _ in range({CALLS}):
    os.stat(sys.argv[1])
print((time.perf_counter() - began) / {CALLS})
"""


def run() -> list[Case]:
    blender = str(set_up())
    with tempfile.TemporaryDirectory() as temporary:
        folder, work = Path(temporary, "scene"), Path(temporary, "work")
        folder.mkdir()
        work.mkdir()
        subprocess.run([blender, "-I", _SCENE, folder, str(FRAMES)], check=True, capture_output=True)
        scene = Scene(folder, "shot.blend", (1,), Picture(*_SIZE), Options(), Build(""), 1, work, work)
        calls, one_ms = _calls_per_frame(blender, scene), _cost_of_one(scene) * 1000
    return [
        cost("calls intercepted per frame", calls, TARGET_MS / one_ms, "target", "calls"),
        cost("one intercepted call", one_ms * 1000, TARGET_MS * 1000 / calls, "target", "us"),
        cost("watching one frame", calls * one_ms, TARGET_MS, "target", "ms"),
    ]


def _calls_per_frame(blender: str, scene: Scene[Options]) -> int:
    """Return the most calls in any frame from the second on."""
    monitor = FileMonitor(scene.work)
    view, watch, totals = monitor.open(scene), monitor.new_watch(), []
    with Program(blender, "render", scene.work, watch=watch) as program:
        program.ask(
            "load",
            file=view.place(view.map.scene),
            folder=str(scene.work / "frame"),
            root=view.root,
            absolute=True,
            wishes=scene.options.wishes(_SIZE),
            device=None,
            allowed=[],
            threads=1,
            scripts=False,
        )
        for frame in range(1, FRAMES + 1):
            program.ask("render", frame=frame)
            totals.append(watch.calls)
    if watch.problem:
        raise SystemExit(f"File access cannot be watched here, because {watch.problem}.")
    return max(after - before for before, after in pairwise(totals))


def _cost_of_one(scene: Scene[Options]) -> float:
    """Return the seconds that watching adds to a call which names one of the scene's files."""
    monitor = FileMonitor(scene.work)
    view = monitor.open(scene)
    command = (sys.executable, "-c", _TIMER, view.place(view.map.scene))

    def seconds(*, watched: bool) -> float:
        with monitor.new_watch().starting() if watched else nullcontext(((), ())) as (prefix, inherited):
            timer = processes.start((*prefix, *command), stdout=subprocess.PIPE, inherit=inherited)
        return float(timer.communicate()[0])

    return statistics.median(seconds(watched=True) - seconds(watched=False) for _ in range(RUNS))
