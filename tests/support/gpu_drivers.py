"""Builds stand-ins for GPU drivers, which a real Blender loads like the real libraries."""

from __future__ import annotations

import subprocess
from pathlib import Path

_NAMES = ("libcuda.so", "libnvoptix.so.1", "libamdhip64.so", "libamdhip64.so.6")


def build_drivers(folder: Path) -> dict[str, str]:
    """Compile the libraries into `folder`, and return the environment in which Blender finds them."""
    folder.mkdir()
    source = Path(__file__).with_name("stand_in_driver.c")
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", folder / "libcuda.so.1", source], check=True)
    for name in _NAMES:
        (folder / name).symlink_to("libcuda.so.1")
    return {"LD_LIBRARY_PATH": str(folder), "HSA_OVERRIDE_GFX_VERSION": "11.0.0"}
