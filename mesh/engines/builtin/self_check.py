"""Measures the pixels that this installation produces: `python -m mesh.engines.builtin.self_check CACHE STAGE...`.

Each stage reads the files in `reference/` with the code that renders jobs, and hashes the result. The last line of output
is a JSON object with a digest for each stage. Only the stage `frames` compiles kernels, and renderers reuse them.
"""

from __future__ import annotations

import gc
import hashlib
import json
import os
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np

from mesh.engines.builtin.compile_lock import compile_in_turn, use_kernels
from mesh.engines.builtin.compiling import end_with_parent
from mesh.engines.builtin.settings import RenderSettings
from mesh.model.units import Unit
from mesh.render.layers import Layer
from mesh.scenes import open_scene
from mesh.scenes.panorama import read_panorama

SCENE = Path(__file__).with_name("reference") / "scene.glb"

_FRAME = 9
_PLAIN = RenderSettings(width=32, height=32, bucket=32, samples=8, layers=tuple(Layer))
_SHOTS = (
    _PLAIN,
    replace(_PLAIN, environment="sky", noise=0.05, samples=48, layers=(), turntable=True, turn=100),
    replace(
        _PLAIN,
        environment="panorama-radiance.hdr",
        environment_rotation=40.0,
        shutter=2.0,
        motion_steps=2,
        f_stop=0.5,
        seed=3,
    ),
)


def _textures() -> Iterator[object]:
    for image in open_scene(SCENE).images:
        yield image.pixels


def _geometry() -> Iterator[object]:
    scene = open_scene(SCENE)
    snapshot = scene.at(_FRAME / _PLAIN.fps)
    for instance in snapshot.instances:
        mesh = instance.deformed or scene.meshes[instance.mesh]
        yield instance.transform
        yield from (mesh.positions, mesh.triangles, mesh.normals, mesh.tangents, mesh.uv0, mesh.colors)


def _panoramas() -> Iterator[object]:
    for file in sorted(SCENE.parent.glob("panorama-*")):
        yield read_panorama(file, file.name)


def _frames() -> Iterator[object]:
    from mesh.engines.builtin.frame import BuiltinRenderer  # loads numba

    for settings in _SHOTS:
        renderer = BuiltinRenderer(SCENE.parent, SCENE.name, settings, (_FRAME,), threads=1)
        payload = renderer.render(Unit(_FRAME, 0, 1), lambda _share: None, lambda: 1)
        renderer.close()
        yield from payload.buckets
        # The pieces of a frame must also agree on their metadata. The build's name depends on this digest.
        facts = [fact for fact in payload.notes.facts if fact[0] != "mesh:engine"]
        yield payload.planes, facts, payload.notes.exact, payload.notes.mattes


_STAGES: dict[str, Callable[[], Iterator[object]]] = {
    "textures": _textures,
    "geometry": _geometry,
    "panoramas": _panoramas,
    "frames": _frames,
}


def measure(stage: str) -> str:
    """Return the digest of one stage."""
    digest = hashlib.sha256()
    for value in _STAGES[stage]():
        if isinstance(value, np.ndarray):
            digest.update(f"{value.dtype.name} {value.shape}".encode() + value.tobytes())
        else:
            digest.update(json.dumps(value).encode())
    return digest.hexdigest()[:16]


def main(cache: str, *stages: str) -> None:
    digests = {stage: measure(stage) for stage in stages if stage != "frames"}
    if "frames" in stages:
        with compile_in_turn(use_kernels(Path(cache)), lambda: False) as compiled:
            digests["frames"] = measure("frames")
            compiled()
    sys.stdout.write(f"\n{json.dumps(digests)}\n")
    sys.stdout.flush()


if __name__ == "__main__":
    end_with_parent()
    gc.set_threshold(100_000, 20, 20)  # see `compiling.main`
    main(*sys.argv[1:])
    os._exit(0)  # no library may print after the result
