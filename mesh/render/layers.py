"""The path tracer's layers beside the beauty: their names for users, and their channels in files and payloads.

Every frame has `ALWAYS`, and a job may ask for more. On the wire, a layer is its position in `Layer`, so only append.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import StrEnum

ALWAYS = (
    "R", "G", "B", "A",
    "albedo.R", "albedo.G", "albedo.B",
    "normal.X", "normal.Y", "normal.Z",
    "depth.Z", "samples.N", "object.I", "material.I",
)  # fmt: skip
"""Ids are -1 where the ray met nothing; depth, along the camera's axis, is infinite there."""

MATTE_RANKS = 6
"""The number of objects or materials that Cryptomatte records for a pixel. It keeps those that cover the most."""


class Layer(StrEnum):
    """The optional layers. Each costs space in results and files."""

    POSITION = "position"
    """Where the first surface is in the world, in metres."""
    EMISSION = "emission"
    """Light emitted by surfaces that the camera sees directly. Emission + background + direct + indirect is the beauty."""
    BACKGROUND = "background"
    """The environment as the camera sees it."""
    DIRECT = "direct"
    """Light that was scattered by one surface."""
    INDIRECT = "indirect"
    """Light that was scattered by several surfaces."""
    CRYPTO_OBJECT = "crypto-object"
    """Cryptomatte 1.2 of objects, by their names."""
    CRYPTO_MATERIAL = "crypto-material"
    """Cryptomatte 1.2 of materials, by their names."""
    DIFFUSE_DIRECT = "diffuse-direct"
    """The direct light that the first surface scatters with its diffuse and sheen lobes.

    The direct light of the three lobes adds up to `DIRECT`, and their indirect light to `INDIRECT`.
    """
    DIFFUSE_INDIRECT = "diffuse-indirect"
    GLOSSY_DIRECT = "glossy-direct"
    """The direct light that the first surface reflects, as metals, dielectrics, films, glass and clearcoats do."""
    GLOSSY_INDIRECT = "glossy-indirect"
    TRANSMISSION_DIRECT = "transmission-direct"
    """The direct light that the first surface transmits, other than through its alpha."""
    TRANSMISSION_INDIRECT = "transmission-indirect"


LOBES = (
    Layer.DIFFUSE_DIRECT, Layer.DIFFUSE_INDIRECT, Layer.GLOSSY_DIRECT, Layer.GLOSSY_INDIRECT,
    Layer.TRANSMISSION_DIRECT, Layer.TRANSMISSION_INDIRECT,
)  # fmt: skip
LIGHT = (Layer.EMISSION, Layer.BACKGROUND, *LOBES)
"""The finest parts: their sum is the beauty."""

MATTES = {Layer.CRYPTO_OBJECT: "CryptoObject", Layer.CRYPTO_MATERIAL: "CryptoMaterial"}
"""The names under which compositing programs list each Cryptomatte."""


def _matte_channels(name: str) -> tuple[str, ...]:
    """Two ranks to four channels: R and B are ids, G and A how much of the pixel each covers."""
    return tuple(f"{name}{pair:02d}.{letter}" for pair in range(MATTE_RANKS // 2) for letter in "RGBA")


def _color(name: str) -> tuple[str, ...]:
    return tuple(f"{name}.{letter}" for letter in "RGB")


CHANNELS_OF: dict[Layer, tuple[str, ...]] = {
    Layer.POSITION: ("position.X", "position.Y", "position.Z"),
    Layer.EMISSION: _color("emission"),
    Layer.BACKGROUND: _color("background"),
    Layer.DIRECT: _color("direct"),
    Layer.INDIRECT: _color("indirect"),
    Layer.CRYPTO_OBJECT: _matte_channels(MATTES[Layer.CRYPTO_OBJECT]),
    Layer.CRYPTO_MATERIAL: _matte_channels(MATTES[Layer.CRYPTO_MATERIAL]),
    **{layer: _color(layer.replace("-", "_")) for layer in LOBES},
}


def in_order(layers: Iterable[Layer]) -> tuple[Layer, ...]:
    """Return each layer once, in the order of `Layer`, so that equal choices give equal jobs."""
    wanted = set(layers)
    return tuple(layer for layer in Layer if layer in wanted)


def channels_of(layers: Iterable[Layer]) -> tuple[str, ...]:
    """Return all channels of a frame with these layers, in their order in a payload."""
    return ALWAYS + tuple(channel for layer in in_order(layers) for channel in CHANNELS_OF[layer])


_EXACT = ("depth.", "samples.", "object.", "material.", "position.", *MATTES.values())


def exact_of(layers: Iterable[Layer]) -> tuple[str, ...]:
    """Return the channels that need more than half precision."""
    return tuple(channel for channel in channels_of(layers) if channel.startswith(_EXACT))
