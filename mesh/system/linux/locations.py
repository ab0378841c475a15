"""Where programs and shared files are usually installed."""

from __future__ import annotations

import os
import platform
from pathlib import Path

SYSTEM: str = "linux"
PROGRAM_SUFFIX: str = ""

BLENDERS: tuple[str, ...] = (
    "/opt/blender*/blender",
    "/opt/*/blender*/blender",
    "/usr/local/blender*/blender",
    "/snap/blender*/current/blender",
    "/var/lib/snapd/snap/blender*/current/blender",
    "~/blender*/blender",
    "~/*/blender-*/blender",
    "/Applications/Blender*.app/Contents/MacOS/Blender",
)
BLENDER_PLACES: str = "in PATH or under /opt"
FLATPAKS: tuple[str, ...] = ("/var/lib/flatpak", "~/.local/share/flatpak")
STEAMS: tuple[str, ...] = (
    "~/.local/share/Steam",
    "~/.steam/steam",
    "~/.var/app/com.valvesoftware.Steam/.local/share/Steam",
    "~/snap/steam/common/.local/share/Steam",
)

SHARED_FOLDERS: tuple[str, ...] = ("/usr", "/opt", "~/.local/share/fonts", "~/.fonts")
SYSTEM_FOLDERS: tuple[str, ...] = ("/boot", "/dev", "/etc", "/proc", "/sys", "/usr", "/var/lib", "/var/log")


def packaged_data(snap: str, flatpak: str) -> tuple[Path, ...]:
    installations = (Path("/var/lib/flatpak"), Path.home() / ".local/share/flatpak")
    flatpaks = (folder / "app" / flatpak / "current/active/files/share" for folder in installations)
    return (*flatpaks, Path("/snap", snap, "current/usr/share"), Path("/usr/local/share"), Path("/usr/share"))


def registered_blenders() -> tuple[Path, ...]:
    return ()


def python_of(environment: Path) -> Path:
    return environment / "bin" / "python"


def linked_library(extension: str, name: str) -> str:  # noqa: ARG001 - other platforms must search for it
    """The dynamic linker also looks for a symbol in the libraries that a file depends on."""
    return extension


def can_load_linked(name: str) -> bool:  # noqa: ARG001 - wheels include shared libraries
    return True


def distribution() -> str:
    release = platform.freedesktop_os_release() if os.path.exists("/etc/os-release") else {}
    return f"{release.get('ID', 'own')}{release.get('VERSION_ID', '')}"
