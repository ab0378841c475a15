"""Plans a job for the built-in path tracer: finds the scene's files, checks the choices, and collects notes
for the user.

It runs in the command's process, and reads the scene's JSON but no pixels or vertices.
"""

from __future__ import annotations

import glob
import os
from dataclasses import replace

from mesh.engines.builtin.advice import advice, framed_size
from mesh.engines.builtin.errors import BadCombination, NotSummable
from mesh.engines.builtin.settings import Options, RenderSettings
from mesh.engines.contract import Needed, Plan, Wish
from mesh.engines.support.job_names import default_job_name
from mesh.errors import MeshError, marked
from mesh.model.samples import MAX_SUMS_MEMORY, sums_memory
from mesh.model.traits import Picture
from mesh.render.layers import MATTES, channels_of
from mesh.scenes.errors import NoEnvironmentFile
from mesh.scenes.inspection import SceneInfo, inspect
from mesh.scenes.pack import find_names
from mesh.scenes.panorama import check_panorama

COMPUTED_SKY = "sky"
_SIZE = (960, 540)
_BUCKET = 64
_EVERYBODY_HAS = 4_000_000_000
"""The memory in bytes that every machine is assumed to have. A scene that needs no more states no
requirement."""


def plan(wish: Wish[Options]) -> Plan[Options]:
    """Raises the errors that `mesh.scenes` finds in the scene."""
    options, frames = wish.options, wish.frames or (1,)
    info = inspect(wish.scene, scene=options.scene)
    lit = options.environment not in ("", COMPUTED_SKY)
    extra = (wish.folder / options.environment,) if lit else ()
    names = find_names(wish.scene, extra)
    width, height = wish.size or framed_size(info.cameras, options.camera, _SIZE)
    picture = Picture(width, height, _BUCKET, channels_of(options.layers))
    settled = replace(
        options,
        environment=names.extras[0] if lit else options.environment,
        turn=frames[-1] - frames[0] + 1 if options.turntable else 0,
    )
    return Plan(
        files=tuple(
            Needed(
                name,
                local,
                names.lengths.get(name, 1),
                optional=name in names.images or name in names.extras,
                by_hand=name in names.extras,
            )
            for name, local in names.local.items()
        ),
        frames=frames,
        picture=picture,
        options=settled,
        notes=(*info.warnings, *advice(info, frames, RenderSettings.of(settled, picture))),
        problems=(*_problems(options, info), *(_too_large_to_sum(picture) if wish.progressive else ())),
        memory=info.least_memory if info.least_memory > _EVERYBODY_HAS else 0,
        name=default_job_name(wish.scene.stem, options.scene, info.scenes) if wish.name_after_scene else "",
        patterns=tuple(
            glob.escape(os.path.abspath(names.local[name])) for name in (*names.images, *names.extras)
        ),
    )


def slips(wish: Wish[Options]) -> tuple[MeshError, ...]:
    """Return errors for options that conflict or have no effect on their own, and for a missing or invalid
    environment image."""
    options = wish.options
    found = unsummable(options) if wish.progressive else []
    if options.shutter > 0.0 and options.noise > 0.0:
        reason: str = marked(
            "--noise cannot be combined with --shutter, because motion blur needs the samples of every time step"
        )
        found.append(BadCombination(reason=reason))
    if options.focus > 0.0 and options.f_stop == 0.0:
        found.append(
            BadCombination(
                reason=marked("--focus needs --f-stop, because everything is sharp without depth of field")
            )
        )
    if options.motion_steps != Options().motion_steps and options.shutter == 0.0:
        reason = marked("--motion-steps needs --shutter, because there is no motion blur without it")
        found.append(BadCombination(reason=reason))
    if options.environment not in ("", COMPUTED_SKY):
        image = wish.folder / options.environment
        try:
            if not image.is_file():
                raise NoEnvironmentFile(
                    file=options.environment, wanted=[glob.escape(os.path.abspath(image))]
                )
            check_panorama(image)
        except MeshError as error:
            found.append(error)
    return tuple(found)


def unsummable(options: Options) -> list[MeshError]:
    """Return an error for each option that a progressive still cannot have."""
    found: list[MeshError] = []
    if options.noise > 0.0:
        reason = "adaptive sampling needs all samples of a pixel on one machine"
        remedy: str = marked("Use --noise-limit to stop the whole picture at a noise level")
        found.append(NotSummable(what="--noise", reason=reason, remedy=remedy))
    if mattes := [layer for layer in options.layers if layer in MATTES]:
        reason, remedy = (
            "Cryptomatte ranks cannot be summed",
            marked("Remove it from --aov, or omit --progressive"),
        )
        found.append(NotSummable(what=f"--aov {','.join(mattes)}", reason=reason, remedy=remedy))
    return found


def _too_large_to_sum(picture: Picture) -> list[MeshError]:
    if sums_memory(picture.width, picture.height, len(picture.planes)) <= MAX_SUMS_MEMORY:
        return []
    what = f"{picture.width}x{picture.height} pixels of {len(picture.planes)} channels"
    reason = f"their sums would exceed {MAX_SUMS_MEMORY >> 30} GiB"
    return [
        NotSummable(
            what=what, reason=reason, remedy=marked("Use fewer pixels or layers, or omit --progressive")
        )
    ]


def _problems(options: Options, info: SceneInfo) -> list[MeshError]:
    """Return errors for a chosen camera, clip or variant that the scene lacks."""
    found: list[MeshError] = []
    checks = ((options.camera, info.check_camera), (options.clip, info.check_clip))
    for name, check in (*checks, (options.variant, info.check_variant)):
        try:
            if name:
                check(name)
        except MeshError as error:
            found.append(error)
    return found
