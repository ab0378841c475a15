"""Where programs and shared files are usually installed."""

from __future__ import annotations

import platform
from pathlib import Path

SYSTEM: str = "macos"
PROGRAM_SUFFIX: str = ""

BLENDERS: tuple[str, ...] = tuple(
    f"{folder}/Blender*.app/Contents/MacOS/Blender"
    for folder in (
        "/Applications",
        "/Applications/Blender*",
        "~/Applications",
        "~/Library/Application Support/Steam/steamapps/common/Blender",
    )
)
BLENDER_PLACES: str = "in the Applications folder"
FLATPAKS: tuple[str, ...] = ()
STEAMS: tuple[str, ...] = ()
"""`BLENDERS` covers Steam, whose folder holds an application bundle here."""

SHARED_FOLDERS: tuple[str, ...] = (
    "/Applications",
    "/System",
    "/Library/Fonts",
    "/usr",
    "/opt",
    "~/Library/Fonts",
)
SYSTEM_FOLDERS: tuple[str, ...] = (
    "/Library/Keychains",
    "/Library/Preferences",
    "/System/Library",
    "/dev",
    "/etc",
    "/usr",
    "/var/db",
    "/var/log",
)


def packaged_data(snap: str, flatpak: str) -> tuple[Path, ...]:  # noqa: ARG001 - only Linux has such packages
    return ()


def registered_blenders() -> tuple[Path, ...]:
    return ()


def python_of(environment: Path) -> Path:
    return environment / "bin" / "python"


def linked_library(extension: str, name: str) -> str:  # noqa: ARG001 - dlsym also searches a file's dependencies
    return extension


def can_load_linked(name: str) -> bool:  # noqa: ARG001 - wheels include shared libraries
    return True


def distribution() -> str:
    return f"macos{platform.mac_ver()[0].partition('.')[0]}"
