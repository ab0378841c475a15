"""A camera's aspect ratio and the types of light, which the command line needs too. Standard library only."""

from __future__ import annotations

from mesh.scenes.gltf.cursor import Value

PERSPECTIVE = "perspective"
SUN = "directional"
LAMPS = (SUN, "point", "spot")


def camera_aspect(camera: Value) -> float | None:
    """Return the camera's width over height, or None if it does not specify one."""
    if camera.choice("type", "", (PERSPECTIVE, "orthographic")) == PERSPECTIVE:
        return camera.required(PERSPECTIVE).number("aspectRatio", 0.0, low=0.0, high=1e6) or None
    lens = camera.required("orthographic")
    width, height = (abs(lens.number(key)) for key in ("xmag", "ymag"))
    return width / height if width and height else None
