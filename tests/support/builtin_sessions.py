"""Sessions of the built-in renderer, opened in the test's own process."""

from __future__ import annotations

import os
from pathlib import Path

from mesh.engines.builtin.session import BuiltinSession
from mesh.engines.builtin.settings import Options
from mesh.engines.contract import Build, Scene
from mesh.model.traits import Picture
from mesh.render.cachekey import KERNEL_FOLDER
from mesh.render.layers import channels_of
from tests.support.gltf_builder import Gltf

SIZE = (20, 12)


def open_session(gltf: Gltf, folder: Path, options: Options, threads: int = 1, size=SIZE) -> BuiltinSession:
    (folder / "scene.glb").write_bytes(gltf.glb())
    (folder / "white.hdr").write_bytes(
        b"#?RADIANCE\nFORMAT=32-bit_rle_rgbe\n\n-Y 1 +X 2\n" + b"\x80\x80\x80\x81" * 2
    )
    picture = Picture(*size, 8, channels_of(options.layers))
    kernels = Path(os.environ[KERNEL_FOLDER])
    scene = Scene(folder, "scene.glb", (1,), picture, options, Build("test"), threads, folder, kernels.parent)
    return BuiltinSession(scene, kernels)


class Recorder:
    """A `Control` that keeps its warnings."""

    def __init__(self, limit: int = 1 << 30) -> None:
        self.stop = limit
        self.warnings: list[str] = []
        self.fractions: list[float] = []

    def progress(self, fraction: float) -> None:
        self.fractions.append(fraction)

    def limit(self) -> int:
        return self.stop

    def warn(self, sentence: str) -> None:
        self.warnings.append(sentence)
