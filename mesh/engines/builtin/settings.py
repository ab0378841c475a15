"""The options of the built-in path tracer. Lengths are in scene units, and angles in degrees."""

from __future__ import annotations

from dataclasses import fields
from typing import Annotated

from mesh.engines.builtin.pins import PINS, build_name
from mesh.engines.options import option
from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import Range
from mesh.model.traits import Picture
from mesh.model.units import Grid
from mesh.render.layers import LIGHT, Layer, in_order

_ALWAYS = frozenset(("albedo", "normal", "depth", "samples", "ids"))
"""The layers that every frame has. Requesting one of them is not an error."""
_SETS = {"all": tuple(Layer), "light": LIGHT}


def read_layers(text: str) -> tuple[Layer, ...]:
    """Parse a list of layers such as `position,direct`. `light` selects the light layers, and `all` every
    layer. Raises ValueError."""
    names = {part.strip().lower() for part in text.split(",")} - _ALWAYS
    try:
        return in_order(layer for name in names for layer in _SETS.get(name) or (Layer(name),))
    except ValueError:
        known = ", ".join((*Layer, *_SETS, *sorted(_ALWAYS)))
        raise ValueError(f"{text!r} contains an unknown layer name. The layers are {known}") from None


@dataclass(frozen=True, slots=True)
class Options:
    samples: Annotated[int, Range(1, 1 << 20)] = option(64, "Samples per pixel.")
    camera: str = option(
        "",
        "Camera to render from. Default: the scene's first camera, or one that frames the scene.",
        metavar="NAME",
    )
    environment: str = option(
        "", "Light the scene with an equirectangular image or a procedural sky.", metavar="FILE|sky"
    )
    """In a job, this is a path inside the scene's folder. If it is empty, the scene's own lights are used,
    or the sky if it has none."""
    environment_rotation: Annotated[float, Range(-360, 360)] = option(
        0.0, "Rotate the environment.", metavar="DEGREES"
    )
    environment_strength: Annotated[float, Range(0, 1e6)] = option(
        1.0, "Brighten the environment.", metavar="FACTOR"
    )
    turntable: bool = option(False, "Orbit the camera once around the scene over the frame range.")
    scene: str = option("", "Scene to render. Default: the file's default scene.", metavar="NAME")
    clip: str = option(
        "",
        "Animation clip. Default: the first clip, and all clips that animate other objects.",
        metavar="NAME",
    )
    variant: str = option("", "Material variant.", metavar="NAME")
    fps: Annotated[float, Range(0.001, 1000)] = option(24.0, "Frames per second.")
    """Frame n shows time (n - 1) / fps, in seconds."""
    seed: Annotated[int, Range(0, 2**31 - 1)] = option(0, "Seed for the sampling noise.")
    max_depth: Annotated[int, Range(1, 1024)] = option(8, "Maximum number of bounces.")
    layers: tuple[Layer, ...] = option(
        (),
        f"Add layers to the EXR files: {', '.join(Layer)}. Use light for emission, background and the "
        "six lobe layers, which add up to the image, or all for every layer.",
        flag="aov",
        metavar="LAYER,...",
        section="Layers, noise, lens and motion",
        read=read_layers,
    )
    """In the order of `Layer`."""
    noise: Annotated[float, Range(0, 1)] = option(
        0.0,
        "Stop sampling a pixel when its standard error, relative to its brightness, is below this "
        "value, such as 0.02.",
        metavar="ERROR",
    )
    clamp: Annotated[float, Range(0, 1e6)] = option(
        20.0,
        "Clamp brighter samples to remove fireflies. "
        "In bright scenes the limit is relative to white. 0 turns clamping off.",
        metavar="RADIANCE",
    )
    """If the scene is so bright that a white surface has a radiance above 1, the limit is multiplied by
    that radiance."""
    f_stop: Annotated[float, Range(0, 256)] = option(
        0.0, "Aperture for depth of field, such as 2.8. Default: the scene's setting."
    )
    """It assumes a film height of 24 mm."""
    focus: Annotated[float, Range(0, 1e6)] = option(
        0.0,
        "Focus distance, used with --f-stop. Default: the middle of the scene.",
        metavar="METRES",
    )
    shutter: Annotated[float, Range(0, 4)] = option(
        0.0,
        "How long the shutter stays open, for motion blur. A film camera uses 0.5.",
        metavar="FRAMES",
    )
    """The interval is centred on the frame's time."""
    motion_steps: Annotated[int, Range(2, 256)] = option(
        16, "Number of time steps sampled while the shutter is open."
    )
    """The samples are divided among these steps."""
    without: tuple[str, ...] = ()
    """The scene's images that could not be read at submission and are left out, such as `images[3]`."""
    turn: Annotated[int, Range(0, 1 << 31)] = 0
    """The number of frames in one turntable revolution, which begins at frame 1. It is stored so that a
    subset of the frames shows the same images."""


@dataclass(frozen=True, slots=True)
class RenderSettings(Options):
    """The options, and how large the picture is."""

    width: int = 960
    height: int = 540
    bucket: int = 64
    build: str = build_name(PINS)
    """The job's build, for the metadata of frames. A node can have several names for its renderer."""

    @classmethod
    def of(cls, options: Options, picture: Picture) -> RenderSettings:
        chosen = {field.name: getattr(options, field.name) for field in fields(Options)}
        return cls(**chosen, width=picture.width, height=picture.height, bucket=picture.bucket)

    @property
    def grid(self) -> Grid:
        return Grid(self.width, self.height, self.bucket)
