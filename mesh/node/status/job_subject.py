"""Reads from a job's options what it shows, so that views can tell jobs of one name apart."""

from __future__ import annotations

from contextlib import suppress
from functools import lru_cache
from pathlib import PureWindowsPath
from typing import Any

from mesh.engines.options import unpack
from mesh.engines.registry import engine
from mesh.errors import MeshError
from mesh.model.words import harmless


@lru_cache(maxsize=4096)
def subject_fields(engine_name: str, packed: bytes, file: str, samples: int = 0) -> dict[str, Any]:
    """Return arguments for a `JobStatus`. This node may lack the engine, or not know an option."""
    fields: dict[str, Any] = {"file": harmless(PureWindowsPath(file).name), "samples": samples}
    with suppress(MeshError):
        renderer = engine(engine_name)
        if renderer.internal:
            return {"samples": samples}
        options = unpack(renderer.options, packed, engine_name)

        def chosen(name: str, kind: type) -> Any:
            return value if isinstance(value := getattr(options, name, None), kind) else kind()

        fields |= {
            "scene": harmless(chosen(renderer.scene_option, str)),
            "camera": harmless(chosen("camera", str)),
            "view_layers": tuple(harmless(str(name)) for name in chosen("view_layers", tuple)),
            "samples": samples or chosen("samples", int),
        }
    return fields
