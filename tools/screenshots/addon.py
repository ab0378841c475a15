"""Takes the pictures of the add-on, by running the test that uses the extension in a window."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

from PIL import Image

_TEST = "tests/system/test_extension.py::test_the_same_journey_in_a_window"
_CROPS = {"addon": None, "addon-question": (858, 182, 1272, 398)}
_DIALOGS = ("addon-join", "addon-encoder", "addon-share")
_IMAGE_EDITOR = (0, 690, 810, 915)
_DIALOG_GREY = 24


def save_addon(folder: Path, images: Path) -> None:
    environment = {**os.environ, "MESH_TEST_SOAK": "1", "MESH_TEST_SCREENS": str(folder)}
    subprocess.run(
        ("sh", "tools/apart.sh", sys.executable, "-m", "pytest", _TEST), env=environment, check=True
    )
    for name, box in (_CROPS | {name: _dialog(folder, name) for name in _DIALOGS}).items():
        with Image.open(folder / f"{name}.png") as screen:
            screen.crop(box).save(images / f"{name}.jpg", quality=88, subsampling=0, optimize=True)


def _dialog(folder: Path, name: str) -> tuple[int, int, int, int] | None:
    """Nothing else in the lower part of the image editor has the colour of a dialog."""
    with Image.open(folder / f"{name}.png") as screen:
        mask = Image.new("L", screen.size)
        mask.paste(screen.convert("L").crop(_IMAGE_EDITOR), _IMAGE_EDITOR)
    return mask.point(lambda grey: grey == _DIALOG_GREY).getbbox()
