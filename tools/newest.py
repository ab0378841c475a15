"""Finds the newest Python that our dependencies support, and installs this checkout there with the newest libraries."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from unittest import mock

import platformdirs

from mesh.engines.blender.pythons import NoPython, python_for

ROOT = Path(__file__).parents[1]
_KNOWN_MINOR = 15
"""All dependencies have wheels for this Python 3. The package index decides about later ones."""
_UV = (sys.executable, "-m", "uv", "--quiet")


def newest_python() -> Path | None:
    """Find or download it. Returns None if that needs micromamba, and exits if micromamba fails."""
    later = takewhile(_has_wheels, range(_KNOWN_MINOR + 1, _KNOWN_MINOR + 5))
    with mock.patch.dict(os.environ, MESH_HOME=str(platformdirs.user_cache_path("mesh-tests") / "home")):
        for minor in reversed([_KNOWN_MINOR, *later]):
            with suppress(NoPython):
                return python_for("", f"3.{minor}", print)
    if shutil.which("micromamba"):
        sys.exit(f"micromamba could not download Python 3.{_KNOWN_MINOR} from conda-forge.")
    print(f"Python 3.{_KNOWN_MINOR} is skipped. To test it, install it or micromamba.")
    return None


def _has_wheels(minor: int) -> bool:
    wanted = ("--extra", "movie", "--only-binary", ":all:", "--python-version", f"3.{minor}")
    command = (*_UV, "pip", "compile", "--no-python-downloads", *wanted, ROOT / "pyproject.toml")
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def install_newest(folder: Path) -> Path:
    """Install this checkout with its test tools and without constraints.txt, and return the new Python."""
    python = folder / "bin" / "python"
    base = newest_python() or sys.exit(1)
    subprocess.run((base, "-m", "venv", "--clear", folder), check=True)
    wanted = ("--compile-bytecode", "--editable", f"{ROOT}[dev,denoise]")
    subprocess.run((*_UV, "pip", "install", "--python", python, *wanted), check=True)
    return python
