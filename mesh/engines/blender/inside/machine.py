"""What this Blender can do on this machine, and has a scene use it."""

from __future__ import annotations

import os
import platform
from typing import Any

import bpy

from .pieces import scenes_of
from .settle import eevee

KINDS = ("OPTIX", "CUDA", "HIP", "METAL", "ONEAPI")
"""Of processors that Cycles knows beside the CPU, the faster first where a card is both."""


def version() -> dict[str, object]:
    """Which Blender this is, and on what kind of processor where its pictures look different there: Cycles has other code for
    those without AVX2, by which single pixels change visibly."""
    import _cycles

    kind = platform.machine().lower()
    return {
        "processor": ""
        if "AVX2" in _cycles.system_info()
        else {"x86_64": "sse", "amd64": "sse"}.get(kind, kind),
        "version": ".".join(map(str, bpy.app.version)),
        "cycle": bpy.app.version_cycle,
        "hash": bpy.app.build_hash.decode("ascii", "replace"),
    }


def devices() -> dict[str, list[str]]:
    """The names of the cards of each kind that Cycles finds here. Some drivers end the process for it."""
    import _cycles

    found: dict[str, list[str]] = {}
    for kind in KINDS:
        for name, of_kind, *_ in _cycles.available_devices(kind):
            if of_kind == kind:
                found.setdefault(kind.lower(), []).append(name)
    return found


def draws() -> bool:
    """Whether Eevee and Workbench work here, which need a graphics driver. Where that draws on the processor, Workbench stands for
    both: it would compile Eevee's shaders for half a minute, and has no card that may lack what they ask for."""
    import gpu

    if not _renders("BLENDER_WORKBENCH"):  # first: only then Blender knows its driver
        return False
    bpy.context.scene.eevee.taa_render_samples = 1
    return gpu.platform.device_type_get() == "SOFTWARE" or _renders(eevee())


def denoises() -> bool:
    """Whether Cycles renders what is to be denoised."""
    scene = bpy.context.scene
    scene.cycles.samples, scene.cycles.use_denoising, scene.cycles.denoiser = 1, True, "OPENIMAGEDENOISE"
    return _renders("CYCLES")


def flows() -> bool:
    """Whether smoke and liquids work."""
    modifier = bpy.context.object.modifiers.new("smoke", "FLUID")
    modifier.fluid_type = "DOMAIN"
    domain = modifier.domain_settings
    domain.resolution_max, domain.cache_frame_end, domain.cache_type = 8, 1, "ALL"
    domain.cache_directory = os.path.join(bpy.app.tempdir, "smoke")
    bpy.ops.fluid.bake_all()
    return bool(os.listdir(os.path.join(domain.cache_directory, "data")))


def _renders(engine: str) -> bool:
    scene = bpy.context.scene
    scene.render.engine = engine
    scene.render.resolution_x = scene.render.resolution_y = 16
    scene.render.resolution_percentage = 100
    scene.render.image_settings.file_format = "PNG"
    scene.render.filepath = os.path.join(bpy.app.tempdir, f"{engine}.png")
    bpy.ops.render.render(write_still=True)
    return os.path.exists(scene.render.filepath)


def use_devices(scene: Any, wanted: str | None, allowed: list[str]) -> list[str]:
    """Have Cycles render all scenes that go into this one's picture on `wanted`, on any GPU for `gpu`, or on what each says for
    None; `allowed` are the cards that this process may use, such as `optix:0`. Says which kinds these are. Raises LookupError where
    one is not here: never another instead."""
    return sorted({_use_device(one, wanted or device_of(one), allowed) for one in of_cycles(scene)})


def of_cycles(scene: Any) -> list[Any]:
    """The scenes that Cycles renders for its picture."""
    return [one for one in scenes_of(scene) if one.render.engine == "CYCLES"]


def device_of(scene: Any) -> str:
    return "gpu" if scene.cycles.device == "GPU" else "cpu"


def _use_device(scene: Any, wanted: str, allowed: list[str]) -> str:
    if wanted == "cpu":
        scene.cycles.device = "CPU"
        return wanted
    import _cycles

    settings = bpy.context.preferences.addons["cycles"].preferences
    for kind in KINDS:
        if wanted not in ("gpu", kind.lower()):
            continue
        there = [device[2] for device in _cycles.available_devices(kind) if device[1] == kind]
        mine = {card for number, card in enumerate(there) if f"{kind.lower()}:{number}" in allowed}
        if mine:
            settings.compute_device_type = kind
            settings.refresh_devices()
            for device in settings.devices:
                device.use = device.id in mine
            if settings.has_active_device():  # else Cycles would take the CPU, and say nothing
                scene.cycles.device = "GPU"
                return kind.lower()
    raise LookupError(wanted)
