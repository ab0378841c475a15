"""Enables the add-ons that `addons/loading.py` has put into this Blender's profile. Blender unpacks their wheels."""

from __future__ import annotations

import importlib
import os
import sys
import traceback
from typing import Any

import bpy

_profiles: set[str] = set()
sources: list[str] = []
"""Where the enabled add-ons were installed from."""


def bundled_folders() -> list[str]:
    return list(importlib.import_module("addon_utils").paths())


def enable(module: str, folder: str, source: str) -> None:
    """Raises RuntimeError with the add-on's own error."""
    addon_utils = importlib.import_module("addon_utils")  # it is on the path only once `bpy` is imported
    errors: list[BaseException] = []

    def failed(error: BaseException) -> None:
        traceback.print_exception(type(error), error, error.__traceback__)
        errors.append(error)

    if module in sys.modules and not is_in_profile(getattr(sys.modules[module], "__file__", None) or ""):
        if module == "cycles" or module not in bpy.context.preferences.addons:
            raise RuntimeError("Blender has a module of that name. Leave the add-on out, or rename it")
        addon_utils.disable(module)  # the job's copy replaces the bundled one
        for name in [name for name in sys.modules if name.partition(".")[0] == module]:
            del sys.modules[name]
    profile = os.path.dirname(os.path.dirname(folder))
    _profiles.update(os.path.join(one, "") for one in (profile, os.path.realpath(profile)))
    sources.append(source)
    if not module.startswith("bl_ext."):
        sys.path.insert(0, folder)
    elif hasattr(addon_utils, "extensions_refresh"):  # older versions of `enable` do not unpack wheels
        addon_utils.extensions_refresh(ensure_wheels=True, addon_modules_pending=[module])
    importlib.invalidate_caches()
    try:
        enabled = addon_utils.enable(module, default_set=True, persistent=True, handle_error=failed)
    except SystemExit as error:
        failed(error)
    if errors or enabled is None:
        raise RuntimeError(_describe(errors[0], folder) if errors else "Blender refused to enable it")


def _describe(error: BaseException, folder: str) -> str:
    """Leave out this machine's paths, so that every node reports the same error."""
    own = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename.startswith(folder)]
    where = f" ({own[-1].filename}, line {own[-1].lineno})" if own else ""
    return f"{type(error).__name__}: {error}{where}".replace(folder + os.sep, "")


def is_in_profile(path: str) -> bool:
    """Whether a file belongs to an enabled add-on. Each machine has such files in another place."""
    return path.startswith(tuple(_profiles))


def run_each_frame() -> bool:
    return bool(sources and (bpy.app.handlers.frame_change_pre or bpy.app.handlers.frame_change_post))


def renderers() -> dict[str, bool]:
    """Return the render engines that add-ons have registered, each with whether it draws with the graphics driver."""
    kinds: list[Any] = bpy.types.RenderEngine.__subclasses__()
    for kind in kinds:
        kinds += kind.__subclasses__()
    return {
        kind.bl_idname: getattr(kind, "bl_use_gpu_context", False) is True
        for kind in kinds
        if kind.is_registered and getattr(kind, "bl_idname", "CYCLES") != "CYCLES"
    }
