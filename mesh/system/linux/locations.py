"""Where programs and shared files are usually installed."""

from __future__ import annotations

import os
import platform
from pathlib import Path

BLENDERS: tuple[str, ...] = (
    "/opt/blender*/blender",
    "/opt/*/blender*/blender",
    "/usr/local/blender*/blender",
    "/snap/bin/blender",
    "~/blender*/blender",
    "~/.local/share/Steam/steamapps/common/Blender/blender",
    "~/*/blender-*/blender",
    "/Applications/Blender*.app/Contents/MacOS/Blender",
)


SHARED_FOLDERS: tuple[str, ...] = ("/usr", "/opt", "~/.local/share/fonts", "~/.fonts")


def python_of(environment: Path) -> Path:
    return environment / "bin" / "python"


def distribution() -> str:
    release = platform.freedesktop_os_release() if os.path.exists("/etc/os-release") else {}
    return f"{release.get('ID', 'own')}{release.get('VERSION_ID', '')}"
