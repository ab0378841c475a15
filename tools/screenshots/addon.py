"""Takes the pictures of the add-on, by running the test that uses the extension in a window."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

from PIL import Image

_TEST = "tests/system/test_extension.py::test_the_same_journey_in_a_window"
_CROPS = {
    "addon": None,
    "addon-join": (10, 711, 503, 910),
    "addon-encoder": (10, 711, 503, 865),
    "addon-share": (10, 711, 503, 896),
    "addon-question": (858, 178, 1272, 382),
}


def save_addon(folder: Path, images: Path) -> None:
    environment = {**os.environ, "MESH_TEST_SOAK": "1", "MESH_TEST_SCREENS": str(folder)}
    subprocess.run(
        ("sh", "tools/apart.sh", sys.executable, "-m", "pytest", _TEST), env=environment, check=True
    )
    for name, box in _CROPS.items():
        with Image.open(folder / f"{name}.png") as screen:
            screen.crop(box).save(images / f"{name}.jpg", quality=88, subsampling=0, optimize=True)
