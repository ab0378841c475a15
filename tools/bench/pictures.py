"""Measures how much our images differ from those of Mitsuba and Cycles, for materials that have the same
model in each.

Every renderer gets the same triangles, textures, lamps and camera (tools/scenes/pictures.py). The light is
compared twice: over the whole image, and as the mean difference per tile, which also reveals errors that
cancel out overall. Tiles are used instead of pixels because the pixel filters differ. A tile's difference
includes the remaining noise.

The target for both is 1 %. MESH_BENCH_KEEP names a folder in which to keep scenes and images. MESH_BENCH_ONLY
selects scenes by a part of their name.
"""

from __future__ import annotations

import os
import tempfile
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from mesh.engines.builtin.settings import RenderSettings
from tools.bench.paths import OURS, PEERS, NotInstalled, Renderer, run_renderer
from tools.bench.report import Case, cost
from tools.scenes.paths import PathScene, write_for_peers
from tools.scenes.pictures import own_scenes, shared_scenes
from tools.scenes.rays import scenes_folder

SIDE = 256
TILE = 16
TARGET = 0.01
LEFT_OUT = "Mitsuba scalar_rgb"
"""The same renderer as its other variant, only slower."""
Picture = NDArray[np.float64]


def run() -> list[Case]:
    scenes = scenes_folder()
    if scenes is None:
        print("only our own scenes: MESH_TEST_SCENES names no folder")
    with tempfile.TemporaryDirectory() as temporary:
        room = Path(os.environ.get("MESH_BENCH_KEEP", temporary))
        made = own_scenes(scenes, room) + (shared_scenes(scenes, room) if scenes else [])
        wanted = os.environ.get("MESH_BENCH_ONLY", "")
        return [case for scene in made if wanted in scene.name for case in _compare(scene)]


def _compare(scene: PathScene) -> list[Case]:
    settings = RenderSettings(width=SIDE, height=SIDE, environment=scene.environment)
    here = scene.folder / "pictures"
    write_for_peers(scene, settings, here / "arrays")
    ours = _picture(OURS, scene, here)
    cases = []
    for peer in PEERS:
        if peer.name == LEFT_OUT:
            continue
        try:
            theirs = _picture(peer, scene, here)
        except NotInstalled:
            print(f"{peer.name} is not installed; left out")
            continue
        # The differences are relative to our image, because a peer's may be black.
        whole = abs(float(ours.mean() - theirs.mean())) / float(ours.mean())
        tiles = float(np.abs(_tiled(ours) - _tiled(theirs)).mean()) / float(ours.mean())
        for what, found in (("whole", whole), ("by tiles", tiles)):
            cases.append(cost(f"{scene.name}: {what}", 100.0 * found, 100.0 * TARGET, peer.name, "%"))
            print(f"{scene.name}: {what} {100.0 * found:.2f} % from {peer.name}")
    return cases


def _picture(renderer: Renderer, scene: PathScene, here: Path) -> Picture:
    _, output = run_renderer(renderer, here, SIDE, scene.samples, 0)
    found: Picture = np.load(output / "image.npy").astype(np.float64)
    return found


def _tiled(picture: Picture) -> Picture:
    """The mean of each tile."""
    tiles = SIDE // TILE
    found: Picture = picture.reshape(tiles, TILE, tiles, TILE, 3).mean(axis=(1, 3))
    return found
