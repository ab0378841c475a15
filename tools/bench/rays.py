"""`bench rays`: our ray queries and tree builds against Embree's single-ray calls, on one thread.

Both get the same rays, and are called from a compiled loop that records the hits. Their rounds alternate and
are measured in processor time, and the best round of each counts, so other load on the machine affects both
equally. This is repeated in several processes and the median is reported, because a process's memory layout
affects its speed.
"""

from __future__ import annotations

import statistics
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, replace
from multiprocessing import get_context
from pathlib import Path

import numpy as np
from numba import njit
from numpy.typing import NDArray

from mesh.render.accel import assemble, build_mesh
from mesh.render.accel_layout import Accel, MeshTree, make_scratch
from mesh.render.accel_traverse import closest, occluded
from mesh.render.kernel import kernel
from mesh.render.vec3 import vec3_at
from tools.bench.peers.embree import Embree
from tools.bench.report import Case, cost, rate
from tools.scenes.rays import (
    F32,
    Soup,
    boulder,
    bounce_rays,
    camera_rays,
    flight_helmet,
    landscape,
    scenes_folder,
)

_EMBREE = Embree()
_intersect, _occluded = _EMBREE.library.rtcIntersect1, _EMBREE.library.rtcOccluded1
_PEER = "Embree 4 rtcIntersect1 / rtcOccluded1"
_OFFSET = np.float32(1e-4)
_INFINITY = np.float32(np.inf)
_IMAGE = 512  # pixels a side
_PROCESSES = 5
_ROUNDS = 4


@kernel
def _our_closest(accel, origins, directions, scratch, triangle, distance):  # type: ignore[no-untyped-def]  # typed by numba
    for i in range(len(origins)):
        hit = closest(accel, vec3_at(origins, i, 0), vec3_at(directions, i, 0), _OFFSET, _INFINITY, scratch)
        triangle[i] = hit.triangle if hit.instance >= 0 else -1
        distance[i] = hit.t


@kernel
def _our_any(accel, origins, directions, scratch, blocked):  # type: ignore[no-untyped-def]  # typed by numba
    for i in range(len(origins)):
        blocked[i] = occluded(
            accel, vec3_at(origins, i, 0), vec3_at(directions, i, 0), _OFFSET, _INFINITY, scratch
        )


@njit(nogil=True)
def _fill(ray, origins, directions, i):  # type: ignore[no-untyped-def]  # typed by numba
    """RTCRay: origin, near, direction, time, far, mask, id, flags; then RTCHit, its ids from word 17 on."""
    for axis in range(3):
        ray[axis] = origins[i, axis]
        ray[4 + axis] = directions[i, axis]
    ray[3] = _OFFSET
    ray[8] = _INFINITY


@njit(nogil=True)
def _their_closest(scene, origins, directions, ray, words, triangle, distance):  # type: ignore[no-untyped-def]  # typed by numba
    words[7], words[9], words[10], words[11] = 0, -1, 0, 0
    for i in range(len(origins)):
        _fill(ray, origins, directions, i)
        words[18] = -1
        words[19] = -1
        _intersect(scene, ray.ctypes.data, 0)
        triangle[i] = words[17] if words[18] != -1 else -1
        distance[i] = ray[8]


@njit(nogil=True)
def _their_any(scene, origins, directions, ray, words, blocked):  # type: ignore[no-untyped-def]  # typed by numba
    words[7], words[9], words[10], words[11] = 0, -1, 0, 0
    for i in range(len(origins)):
        _fill(ray, origins, directions, i)
        _occluded(scene, ray.ctypes.data, 0)
        blocked[i] = ray[8] < 0.0


def _best(ours: Callable[[], object], theirs: Callable[[], object], rounds: int) -> tuple[float, float]:
    """The least seconds of each over alternating rounds, after one round that compiles and warms."""
    least = [float("inf"), float("inf")]
    for turn in range(rounds + 1):
        for which, work in enumerate((ours, theirs)):
            start = time.process_time()
            work()
            seconds = time.process_time() - start
            if turn > 0:
                least[which] = min(least[which], seconds)
    return least[0], least[1]


@dataclass(frozen=True, slots=True, eq=False)
class _Target:
    """One scene as both sides have it, and where the camera stands."""

    name: str
    accel: Accel
    scene: int
    eye: F32
    target: F32


def _queries(target: _Target) -> list[Case]:
    """Closest hit and any hit, for camera rays and for diffuse bounces off what they hit."""
    origins, directions = camera_rays(target.eye, target.target, _IMAGE)
    count = len(origins)
    ray = np.zeros(48, np.float32)
    ray = ray[(-ray.ctypes.data % 64) // 4 :][:32]
    words = ray.view(np.int32)
    triangle, distance = np.empty((2, count), np.int32), np.empty((2, count), np.float32)
    blocked = np.empty((2, count), np.bool_)
    scratch = make_scratch()
    cases = []

    def measure(kind: str, origins: F32, directions: F32) -> None:
        n = len(origins)
        ours, theirs = _best(
            lambda: _our_closest(target.accel, origins, directions, scratch, triangle[0], distance[0]),
            lambda: _their_closest(target.scene, origins, directions, ray, words, triangle[1], distance[1]),
            _ROUNDS,
        )
        _agree(triangle[0, :n] >= 0, triangle[1, :n] >= 0)
        cases.append(
            rate(f"{target.name}, {kind}, closest", n / ours / 1e6, n / theirs / 1e6, _PEER, "Mray/s")
        )
        ours, theirs = _best(
            lambda: _our_any(target.accel, origins, directions, scratch, blocked[0]),
            lambda: _their_any(target.scene, origins, directions, ray, words, blocked[1]),
            _ROUNDS,
        )
        _agree(blocked[0, :n], blocked[1, :n])
        cases.append(
            rate(f"{target.name}, {kind}, any hit", n / ours / 1e6, n / theirs / 1e6, _PEER, "Mray/s")
        )

    measure("primary", origins, directions)
    _our_closest(target.accel, origins, directions, scratch, triangle[0], distance[0])
    hit = triangle[0] >= 0
    points = origins[hit] + distance[0, hit, None] * directions[hit]
    # Facing the camera and a little up stands for the shading normal: what matters is how rays scatter.
    facing = -directions[hit] + np.array([0.0, 0.5, 0.0], np.float32)
    bounced = bounce_rays(points, facing / np.linalg.norm(facing, axis=1, keepdims=True), 1)
    measure("diffuse", (points - np.float32(1e-3) * directions[hit]).astype(np.float32), bounced)
    return cases


def _agree(ours: NDArray[np.bool_], theirs: NDArray[np.bool_]) -> None:
    """Both sides must be tracing the same scene: a few rays in 1000 may differ at silhouettes."""
    differing = float(np.mean(ours != theirs))
    if differing > 0.002:
        raise AssertionError(f"{differing:.2%} of the rays disagree: the two sides trace different scenes")


def _single(name: str, soup: Soup, eye: list[float], target: list[float]) -> list[Case]:
    """One mesh: how long its tree takes to build, and its queries."""
    positions, triangles = soup
    tree: list[MeshTree] = []
    scene: list[int] = []

    # Each gives back what it built before, so that both find the same memory to build in.
    def ours() -> None:
        tree.clear()
        tree.append(build_mesh(positions, triangles))

    def theirs() -> None:
        while scene:
            _EMBREE.release(scene.pop())
        scene.append(_EMBREE.scene(positions, triangles))

    seconds = _best(ours, theirs, _ROUNDS)
    accel = assemble(tree, np.zeros(1, np.int32), np.eye(4)[None])
    where = _Target(name, accel, scene[0], np.array(eye, np.float32), np.array(target, np.float32))
    return [cost(f"{name}, build", *seconds, "Embree 4, 1 thread", "s"), *_queries(where)]


def _instanced(name: str, soup: Soup, side: int) -> list[Case]:
    """side * side instances of one mesh on a floor, each turned and scaled its own way."""
    rng = np.random.default_rng(3)
    matrices = np.zeros((side * side, 4, 4))
    for k in range(side * side):
        turn, _ = np.linalg.qr(rng.normal(size=(3, 3)))
        matrices[k, :3, :3] = turn * (0.4 + 0.4 * rng.random())
        matrices[k, :3, 3] = (k % side - side / 2, 0.3 * rng.random(), k // side - side / 2)
        matrices[k, 3, 3] = 1.0
    accel = assemble([build_mesh(*soup)], np.zeros(len(matrices), np.int32), matrices)
    scene = _EMBREE.instances(_EMBREE.scene(*soup), matrices)
    eye, target = np.array([0, side / 5, side / 1.7], np.float32), np.zeros(3, np.float32)
    return _queries(_Target(name, accel, scene, eye, target))


def run() -> list[Case]:
    """All cases; FlightHelmet is left out, and said to be, where the real scenes are not found."""
    folder = scenes_folder()
    if folder is None:
        print("FlightHelmet is left out: set MESH_TEST_SCENES to the folder of real scenes")
    # Each a new one: a forked process would have its parent's stack.
    with ProcessPoolExecutor(1, get_context("spawn"), max_tasks_per_child=1) as processes:
        measured = list(processes.map(_measured, [folder] * _PROCESSES))
    return [_median(cases) for cases in zip(*measured, strict=True)]


def _median(cases: Sequence[Case]) -> Case:
    """Return the median of one case's measurements from several processes."""
    ours, theirs, ratio = (
        statistics.median(figures)
        for figures in zip(*((c.ours, c.theirs, c.ratio) for c in cases), strict=True)
    )
    return replace(cases[0], ours=ours, theirs=theirs, ratio=ratio)


def _measured(folder: Path | None) -> list[Case]:
    """All cases in this process."""
    cases = []
    if folder is not None:
        cases += _single("FlightHelmet 95k", flight_helmet(folder), [0.5, 0.5, 1.0], [0.0, 0.33, 0.0])
    cases += _single("landscape 1.5M", landscape(600, 60, 58), [0.0, 4.0, 11.0], [0.0, 0.0, 0.0])
    cases += _instanced("instances 50M", boulder(160, 1), 22)
    return cases
