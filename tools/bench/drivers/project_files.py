"""Writes the projects that the `project` benchmark submits. Each has a small scene file and a folder of data."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import numpy as np

from tools.harness.system_blender import set_up

SCENE, DATA = "shot.txt", "data"
_FILES_PER_FOLDER = 1000
_SIDE = 1024


def random_project(folder: Path, files: int, file_bytes: int) -> None:
    rng = np.random.default_rng()
    data = _begin(folder)
    for number in range(files):
        subfolder = data / str(number // _FILES_PER_FOLDER)
        subfolder.mkdir(exist_ok=True)
        words = rng.bit_generator.random_raw(file_bytes // 8)
        (subfolder / f"{number}.bin").write_bytes(words.data)


def mixed_project(folder: Path, scale: float) -> None:
    """At scale 1: a .blend of 1 GB, and about 100 MB each of VDB, EXR and PNG files."""
    import OpenImageIO as oiio  # noqa: N813 - the library's own convention

    data = _begin(folder)
    script = Path(__file__).with_name("project_blend.py")
    sizes = str(round(1e9 * scale)), str(max(1, round(25 * scale)))
    subprocess.run([set_up(), "-I", script, data, *sizes], check=True, stdout=subprocess.DEVNULL)
    rng = np.random.default_rng()
    for extension, kind, count in (("exr", "half", 20), ("png", "uint8", 40)):
        for number in range(max(1, round(count * scale))):
            patches = np.kron(
                rng.random((32, 32, 3), np.float32), np.ones((_SIDE // 32, _SIDE // 32, 1), np.float32)
            )
            image = oiio.ImageBuf(0.8 * patches + 0.2 * rng.random(patches.shape, np.float32))
            image.specmod().attribute("png:compressionLevel", 1)
            if not image.write(str(data / f"texture.{number:04d}.{extension}"), kind):
                raise RuntimeError(image.geterror())


def edit(folder: Path) -> None:
    """Change one small file."""
    (folder / SCENE).write_text(os.urandom(50).hex())


def _begin(folder: Path) -> Path:
    (folder / DATA).mkdir(parents=True)
    edit(folder)
    return folder / DATA
