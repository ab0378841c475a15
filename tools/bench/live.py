"""A live view of 960x540 on two nodes of one thread each, with the built-in renderer and with Cycles.

- `delay`, `million`: from a camera or object move to the first picture of the new epoch, with 20,000 triangles and with a
  million. Each move interrupts both nodes while they refine the previous view. The figure is the median.
- `link`: the same from a third machine, over 20 Mbit/s with a round trip of 40 ms. It needs root and nftables.
- `speed`: samples per second on two nodes against one.
- `stills`: the cases of `python -m tools.bench progressive`.
"""

from __future__ import annotations

import argparse
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from mesh.control.live.bodies import LiveChange
from mesh.model.live_view import DeltaKind, LiveView, SceneDelta
from mesh.scenes.studio.glb_writer import GlbWriter
from mesh.scenes.studio.shapes import sheet, sphere
from tools.bench import progressive
from tools.bench.report import Case, cost, rate
from tools.harness.live import LiveWatcher, open_session
from tools.harness.processes import START_SECONDS, NodeProcess
from tools.harness.system_blender import blender_mesh, configure_blender, set_up, wait_for_blender
from tools.sites.network import Inbound, Site, Sites
from tools.sites.nodes import joined, unseen
from tools.testing.installing import compile_kernels

CASES = ("delay", "million", "link", "speed", "stills")
TARGETS_MS = {"builtin": 150.0, "cycles": 250.0}
_LINK_MS, _SPEED_UP = 150.0, 1.7
_CELLS = {"delay": 100, "million": 708}
_REFINE_SECONDS, _SPEED_SAMPLES = 0.4, 3
_DRIVER = Path(__file__).parent / "drivers" / "live_scene.py"


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--case", action="append", choices=CASES, help="run only these cases")
    parser.add_argument("--engine", action="append", choices=TARGETS_MS, help="use only this renderer")
    parser.add_argument("--moves", type=int, default=5, help="how many moves of each kind are timed")


def run(options: argparse.Namespace) -> list[Case]:
    chosen = options.case or CASES
    compile_kernels()
    with tempfile.TemporaryDirectory() as name:
        cases = list(_live_cases(Path(name), chosen, options.engine or list(TARGETS_MS), options.moves))
    return cases + (progressive.run() if "stills" in chosen else [])


def _live_cases(folder: Path, chosen: Sequence[str], engines: Sequence[str], moves: int) -> Iterator[Case]:
    if set(chosen) == {"stills"}:
        return
    scenes = {engine: _scene(folder, engine, _CELLS["delay"]) for engine in engines}
    nearby: dict[tuple[str, str], float] = {}
    with blender_mesh(folder, set_up(), ("ada", "grace")) as nodes:
        for engine, scene in scenes.items():
            if "delay" in chosen or "link" in chosen:
                for what, delay in _delays(nodes["ada"], scene, moves):
                    nearby[engine, what] = delay.median
                    yield cost(f"{engine}: {what} {delay}", delay.median, TARGETS_MS[engine], "target", "ms")
            if "million" in chosen:
                for what, delay in _delays(nodes["ada"], _scene(folder, engine, _CELLS["million"]), moves):
                    case = f"{engine}, a million triangles: {what} {delay}"
                    yield cost(case, delay.median, TARGETS_MS[engine], "target", "ms")
            if "speed" in chosen:
                yield _speed(nodes["ada"], engine, scene)
    if "link" in chosen:
        with _distant_farm(folder / "sites") as viewer:
            for engine, scene in scenes.items():
                for what, delay in _delays(viewer, scene, moves, "--site", "farm"):
                    case, limit = (
                        f"{engine}, 20 Mbit/s and 40 ms: {what} {delay}",
                        nearby[engine, what] + _LINK_MS,
                    )
                    yield cost(case, delay.median, limit, f"nearby + {_LINK_MS:.0f} ms", "ms")


@dataclass(frozen=True, slots=True)
class _Delay:
    median: float
    worst: float
    sizes: tuple[str, ...]

    def __str__(self) -> str:
        return f"to {' or '.join(self.sizes)} (worst {self.worst:.0f} ms)"


def _delays(node: NodeProcess, scene: Path, moves: int, *flags: str) -> Iterator[tuple[str, _Delay]]:
    with _viewing(node, scene, *flags) as (watcher, view):
        steps = [0.05 * step for step in range(1, moves + 1)]
        yield "camera move", _time_changes(watcher, [LiveChange(_moved(view, x)) for x in steps])
        yield "object move", _time_changes(watcher, [LiveChange(deltas=(_ball_at(x),)) for x in steps])


def _time_changes(watcher: LiveWatcher, changes: Sequence[LiveChange]) -> _Delay:
    delays, sizes = [], set()
    for change in changes:
        time.sleep(_REFINE_SECONDS)
        began = time.perf_counter()
        watcher.change(change)
        watcher.until(lambda: watcher.picture.epoch == watcher.epoch)
        delays.append(1000 * (time.perf_counter() - began))
        sizes.add(f"{watcher.picture.width}x{watcher.picture.height}")
    return _Delay(statistics.median(delays), max(delays), tuple(sorted(sizes)))


def _speed(node: NodeProcess, engine: str, scene: Path) -> Case:
    def samples_per_second(machines: int, *flags: str) -> float:
        """Time the same number of samples for each machine, after one that allocates the full-size buffers."""
        samples = machines * _SPEED_SAMPLES
        with _viewing(node, scene, *flags) as (watcher, view):
            watcher.change(LiveChange(_moved(view, 0.1), samples=samples))
            watcher.until(
                lambda: watcher.status.shown_epoch == watcher.epoch and watcher.status.samples >= machines
            )
            began = time.perf_counter()
            watcher.change(LiveChange(_moved(view, 0.2)))
            return watcher.until_done().samples / (time.perf_counter() - began)

    alone, together = samples_per_second(1, "--on", "ada"), samples_per_second(2)
    case = f"{engine}: samples per second on two nodes; one has {alone:.2f}"
    return rate(case, together / alone, _SPEED_UP, "aim", "times one node's")


@contextmanager
def _viewing(node: NodeProcess, scene: Path, *flags: str) -> Iterator[tuple[LiveWatcher, LiveView]]:
    """Open a session, and wait until all of its machines are ready and the first picture is there."""
    with node.connect() as client:
        watcher = LiveWatcher(client, open_session(node, scene, *flags), START_SECONDS)
        start = watcher.until(lambda: watcher.status.start).start
        assert start is not None
        view = replace(start.view, width=960, height=540, half_height=start.view.half_width * 540 / 960)
        watcher.change(LiveChange(view, samples=0, denoise=False))
        watcher.until(lambda: watcher.status.shown_epoch and watcher.status.ready == watcher.status.machines)
        yield watcher, view
        client.close_live(watcher.session)


@contextmanager
def _distant_farm(folder: Path) -> Iterator[NodeProcess]:
    with Sites((Site("farm", 2, Inbound.OPEN), Site("home", 1, Inbound.OPEN)), "20mbit", 0.04) as sites:
        for machine in sites.machines:
            configure_blender(folder / machine, set_up())
        with joined(sites, folder) as nodes:
            if missing := unseen(nodes, START_SECONDS):
                raise RuntimeError(f"these nodes do not see all others: {missing}")
            wait_for_blender(nodes["home/1"])
            yield nodes["home/1"]


def _moved(view: LiveView, x: float) -> LiveView:
    return replace(view, matrix=(*view.matrix[:3], view.matrix[3] + x, *view.matrix[4:]))


def _ball_at(x: float) -> SceneDelta:
    matrix = np.identity(4)
    matrix[:3, 3] = x, 0.8, 0.8
    return SceneDelta(DeltaKind.OBJECTS, "Ball", "matrix_world", tuple(matrix.ravel().tolist()))


def _scene(folder: Path, engine: str, cells: int) -> Path:
    """Write hills of 2 * cells**2 triangles with a ball on them."""
    if engine == "cycles":
        path = folder / f"hills-{cells}.blend"
        subprocess.run((set_up(), "-I", _DRIVER, path, str(cells)), check=True, stdout=subprocess.DEVNULL)
        return path
    path, file = folder / f"hills-{cells}.glb", GlbWriter()
    hills = sheet(
        cells,
        cells,
        lambda u, v: np.stack([12 * u - 6, 0.2 * np.sin(24 * u) * np.sin(24 * v), 6 - 12 * v], axis=-1),
    )
    clay = file.add_material("clay", {"pbrMetallicRoughness": {"metallicFactor": 0.0}})
    camera = file.add_camera("camera", yfov=0.4, aspect=16 / 9)
    roots = [
        file.add_node("Hills", mesh=file.add_mesh("hills", hills, clay)),
        file.add_node("Ball", mesh=file.add_mesh("ball", sphere(1.0), clay), translation=[0.0, 1.0, 0.0]),
        file.add_node("Camera", camera=camera, translation=[0, 4, 7], rotation=[-0.2334, 0.0, 0.0, 0.9724]),
    ]
    path.write_bytes(file.finish("hills", roots))
    return path
