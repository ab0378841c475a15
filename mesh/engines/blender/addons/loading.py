"""Installs add-ons in the private profile of a Blender that we have started, and has it enable them."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, NoReturn

from mesh.engines.blender.addons.reading import EXTENSIONS_SINCE, Addon, BadAddon, describe, unpack
from mesh.engines.blender.program import BlenderDied, BlenderFailed, Program
from mesh.engines.blender.settings import AddonsNeedScripts, Options, is_offered
from mesh.engines.blender.versions import numbers
from mesh.engines.contract import FailedHere, Scene, Session
from mesh.errors import MeshError
from mesh.model.words import harmless
from mesh.scenes.folder import scene_file
from mesh.system import paths

_REPOSITORY = "user_default"


class AddonFailed(MeshError):
    """The add-on {name} failed to load in Blender {build}: {reason}"""

    kind = "AddonFailed"


class AddonFailedHere(FailedHere):
    """The add-on {name} failed to load on this machine: {reason}"""


class FailedSession(Session):
    """Fails all frames of a job at once. If the job were refused, Blender would be started again for each frame."""

    def __init__(self, error: AddonFailed) -> None:
        self._error = error

    def render(self, *_arguments: Any, **_named: Any) -> NoReturn:
        raise self._error.with_traceback(None)

    process = finish = render


def archive_name(name: str) -> str:
    """Return the path of an uploaded add-on among a job's files."""
    return f".mesh-addons/{name}.zip"


def enable_for_job(
    blender: Program, scene: Scene[Options], offered: Mapping[str, str], look: Callable[[], None]
) -> None:
    """Raises AddonsNeedScripts, NotOfScene and the errors of `enable`."""
    if not scene.options.allow_scripts:
        raise AddonsNeedScripts
    local = {}
    for name in scene.options.addons:
        if is_offered(name) and name not in offered:
            raise AddonFailedHere(name=name, reason="its owner does not offer it")
        local[name] = (
            Path(offered[name]) if is_offered(name) else scene_file(scene.folder, archive_name(name))
        )
    enable(blender, scene.build.name, local, scene.options.addon_renderers, look)


def enable(
    blender: Program,
    build: str,
    local: Mapping[str, Path],
    renderers: Sequence[str] = (),
    look: Callable[[], None] = lambda: None,
) -> None:
    """Enable `PlannedAddons.local` in order, before a file is opened. Together they must provide `renderers`.

    Raises BadAddon, AddonFailed, or AddonFailedHere if another machine may succeed.
    """
    # Everything is written before any add-on runs, which could otherwise redirect those writes with a link.
    modules = {name: _install(name, path, blender.profile, numbers(build)) for name, path in local.items()}
    for name, (module, folder) in modules.items():
        try:
            blender.ask(
                "addons.enable", look=look, module=module, folder=str(folder), source=str(local[name])
            )
        except (BlenderFailed, BlenderDied) as error:
            reason = harmless(str(error.details.get("reason", error)))
            if is_offered(name) or isinstance(error, BlenderDied):
                raise AddonFailedHere(name=name, reason=reason) from error
            raise AddonFailed(name=name, build=build, reason=reason) from error
    # Blender would silently render with Eevee instead.
    if renderers and (lacking := set(renderers).difference(blender.ask("addons.renderers", look=look))):
        raise AddonFailedHere(
            name=" or ".join(local), reason=f"it did not register the renderer {min(lacking)}"
        )


def _install(name: str, path: Path, profile: Path, version: tuple[int, ...]) -> tuple[str, Path]:
    """Return the name of the add-on's module, and the folder that holds it."""
    legacy = profile / "scripts" / "addons"

    def folder_for(addon: Addon) -> Path:
        return (
            profile / "extensions" / _REPOSITORY
            if addon.is_extension and version >= EXTENSIONS_SINCE
            else legacy
        )

    try:
        addon = _link(name, path, folder_for) if is_offered(name) else unpack(path, folder_for)
    except OSError as error:
        raise AddonFailedHere(name=name, reason=error) from error
    folder = folder_for(addon)
    return addon.name if folder == legacy else f"bl_ext.{_REPOSITORY}.{addon.name}", folder


def _link(capability: str, path: Path, folder_for: Callable[[Addon], Path]) -> Addon:
    try:
        addon = describe(path)
    except BadAddon as error:
        raise AddonFailedHere(name=capability, reason=error.details["reason"]) from error
    if addon.capability != capability:
        raise AddonFailedHere(name=capability, reason=f"it was replaced by {addon.capability}")
    folder = folder_for(addon)
    folder.mkdir(parents=True, exist_ok=True)
    paths.link(str(path), str(folder / (addon.name if path.is_dir() else f"{addon.name}.py")))
    return addon
