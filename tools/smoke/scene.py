"""A variant of the built-in renderer's reference scene that opens quickly."""

from __future__ import annotations

from pathlib import Path

from tools.smoke.installing import ROOT

_ANISOTROPIC, _ISOTROPIC = b'"anisotropyStrength": 0.7,', b'"anisotropyStrength": 0.0,'


def write_scene(folder: Path) -> Path:
    """Write `scene.glb` without anisotropy, whose table takes each renderer ten seconds. The self-check covers it."""
    reference, scene = (ROOT / "mesh/engines/builtin/reference/scene.glb").read_bytes(), folder / "scene.glb"
    assert _ANISOTROPIC in reference
    scene.write_bytes(reference.replace(_ANISOTROPIC, _ISOTROPIC))
    return scene
