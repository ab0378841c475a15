"""Builds jobs for tools and tests without a command line, either as `mesh submit` does or from their parts."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from dataclasses import fields
from pathlib import Path
from typing import Any

from mesh.control.submission import JobWish
from mesh.engines.builtin import Builtin
from mesh.engines.builtin.settings import Options, RenderSettings
from mesh.engines.contract import Engine, File, Wish
from mesh.engines.options import pack
from mesh.engines.payloads import finished
from mesh.engines.registry import engine_for
from mesh.model.ids import Digest
from mesh.model.manifest import Manifest
from mesh.model.traits import Picture
from mesh.render.layers import channels_of


def job_wish(scene: Path, frames: Sequence[int], size: tuple[int, int], **options: Any) -> JobWish:
    """Return a job request for the engine that reads `scene`."""
    engine = engine_for(scene)
    return JobWish(engine, Wish(scene, engine.options(**options), tuple(frames), size))


def engine_parts(engine: Engine[Any], picture: Picture, options: Any) -> dict[str, Any]:
    """Return the fields of a manifest or a submit request that come from the engine."""
    return {
        "picture": picture,
        "engine": engine.name,
        "build": engine.builds({})[0].name,
        "options": pack(options),
        "traits": engine.traits(options),
    }


class Patient:
    """Callbacks for rendering a unit, which never cut it short."""

    def progress(self, fraction: float) -> None:
        pass

    def limit(self) -> int:
        return 1 << 30

    def warn(self, sentence: str) -> None:
        print(sentence)


def traced_parts(settings: RenderSettings) -> dict[str, Any]:
    """Return `engine_parts` for the built-in path tracer."""
    options = Options(**{field.name: getattr(settings, field.name) for field in fields(Options)})
    planes = channels_of(settings.layers)
    picture = Picture(settings.width, settings.height, settings.bucket, planes)
    return engine_parts(Builtin(), picture, options)


def traced_job(
    entry: str,
    settings: RenderSettings = RenderSettings(),  # noqa: B008 - frozen
    frames: tuple[int, ...] = (1,),
) -> Manifest:
    """Return a manifest for the built-in path tracer, with a made-up submitter and scene."""
    scene = Digest(hashlib.sha256(entry.encode()).digest())
    parts = traced_parts(settings)
    return Manifest("traced", "somebody@somewhere", 1, scene, entry, frames, **parts)


def nap_pixels(frame: int, start: int, stop: int) -> bytes:
    """Compute the sleep engine's result for some buckets of a frame, without running the engine."""
    digest = hashlib.sha256()
    for bucket in range(start, stop):
        digest.update(f"0/{frame}/{bucket};".encode())
    return b"".join(finished.pack([File(f"*.{start}.txt", digest.digest())]))
