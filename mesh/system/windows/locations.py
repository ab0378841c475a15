"""Where programs and shared files are usually installed."""

from __future__ import annotations

import glob
import os
import time
from functools import lru_cache
from pathlib import Path

from mesh.system.windows import registry

_PROGRAMS = os.environ.get("PROGRAMFILES", r"C:\Program Files")
_PROGRAMS_32 = os.environ.get("PROGRAMFILES(X86)", r"C:\Program Files (x86)")
_UNINSTALL = r"Software\Microsoft\Windows\CurrentVersion\Uninstall"
_PACKAGES = (
    r"Software\Classes\Local Settings\Software\Microsoft\Windows\CurrentVersion\AppModel\Repository\Packages"
)
_RESCAN_SECONDS = 30

SYSTEM: str = "windows"
PROGRAM_SUFFIX: str = ".exe"

BLENDERS: tuple[str, ...] = (
    rf"{glob.escape(_PROGRAMS)}\Blender Foundation\Blender*\blender.exe",
    "~/blender*/blender.exe",
    "~/scoop/apps/blender*/current/blender.exe",
    # Explorer unpacks a zip into a folder of the same name.
    *(
        f"~/{folder}/{'blender-*/' * depth}blender.exe"
        for folder in ("Desktop", "Downloads")
        for depth in (1, 2)
    ),
)
BLENDER_PLACES: str = "in PATH or under Program Files"
FLATPAKS: tuple[str, ...] = ()
STEAMS: tuple[str, ...] = (
    registry.text(registry.USER, r"Software\Valve\Steam", "SteamPath") or rf"{_PROGRAMS_32}\Steam",
)

SHARED_FOLDERS: tuple[str, ...] = (
    _PROGRAMS,
    _PROGRAMS_32,
    os.path.join(os.environ.get("SYSTEMROOT", r"C:\Windows"), "Fonts"),
    "~/AppData/Local/Microsoft/Windows/Fonts",
)
SYSTEM_FOLDERS: tuple[str, ...] = (
    os.environ.get("SYSTEMROOT", r"C:\Windows"),
    os.path.join(os.environ.get("PROGRAMDATA", r"C:\ProgramData"), "Microsoft"),
)


def packaged_data(snap: str, flatpak: str) -> tuple[Path, ...]:  # noqa: ARG001 - only Linux has such packages
    return ()


def registered_blenders() -> tuple[Path, ...]:
    return _registered_blenders(time.monotonic() // _RESCAN_SECONDS)


@lru_cache(maxsize=1)
def _registered_blenders(_period: float) -> tuple[Path, ...]:
    """A node asks every few seconds, and there are hundreds of keys to read."""
    folders = [
        registry.text(hive, key, "InstallLocation")
        for hive in (registry.MACHINE, registry.USER)
        for key in registry.subkeys(hive, _UNINSTALL)
        if registry.text(hive, key, "DisplayName").lower().startswith("blender")
    ]
    # Users cannot list the folder in which the Microsoft Store installs its packages.
    folders += (
        os.path.join(registry.text(registry.USER, key, "PackageRootFolder"), "Blender")
        for key in registry.subkeys(registry.USER, _PACKAGES)
        if key.startswith(rf"{_PACKAGES}\BlenderFoundation.")
    )
    return tuple(Path(folder, "blender.exe") for folder in folders if os.path.isabs(folder))


def python_of(environment: Path) -> Path:
    """An installation by conda or uv has its interpreter at the top."""
    top = environment / "python.exe"
    return top if top.exists() else environment / "Scripts" / "python.exe"


def linked_library(extension: str, name: str) -> str:
    """Pillow's wheels link their libraries into the extension, whereas OpenImageIO's wheels and conda have them as DLLs."""
    import ctypes.util
    from importlib.util import find_spec

    package = find_spec("OpenImageIO")
    for folder in (package and package.submodule_search_locations) or ():
        if (library := Path(folder, "bin", f"{name}.dll")).exists():
            return str(library)
    return ctypes.util.find_library(name) or extension


def can_load_linked(name: str) -> bool:
    return bool(linked_library("", name))


def distribution() -> str:
    return "windows"
