"""Charts for wide-gamut and HDR displays, and those displays as their standards define them, independently of the product."""

from dataclasses import dataclass

import numpy as np

from tests.support import charts

REFERENCE_WHITE = 203
"""In nits, as in ITU-R BT.2408. Light is measured in units of it."""
_M1, _M2, _C1, _C2, _C3 = 2610 / 16384, 2523 / 32, 3424 / 4096, 2413 / 128, 2392 / 128
_A, _B, _C = 0.17883277, 0.28466892, 0.55991073
_LUMA = (0.2627, 0.678, 0.0593)


def pq(nits):
    power = (np.asarray(nits) / 10_000) ** _M1
    return ((_C1 + _C2 * power) / (1 + _C3 * power)) ** _M2


def pq_nits(values):
    power = np.asarray(values) ** (1 / _M2)
    return 10_000 * ((power - _C1).clip(0) / (_C2 - _C3 * power)) ** (1 / _M1)


def _hlg_nits(values):
    """On a display of 1000 nits."""
    scene = np.where(values <= 0.5, values**2 / 3, (np.exp((values - _C) / _A) + _B) / 12)
    return 1000 * (scene @ _LUMA)[..., None] ** 0.2 * scene


def _hlg(nits):
    scene = nits / 1000 * ((nits / 1000 @ _LUMA)[..., None] + 1e-12) ** (-0.2 / 1.2)
    return np.where(scene <= 1 / 12, np.sqrt(3 * scene), _A * np.log((12 * scene - _B).clip(1e-9)) + _C)


SDR_PATCHES = np.array([[(1, 0, 0), (0, 1, 0), (0, 0, 1), (0.8, 0.6, 0.5)], charts.PATCHES[1]])
"""The primaries of a display are the colours that a smaller gamut lacks."""
HDR_PATCHES = pq(
    [
        [(300, 0, 0), (0, 300, 0), (0, 0, 300), (150, 80, 50)],
        [(100,) * 3, (1,) * 3, (1000,) * 3, (0,) * 3],
    ]
)


def picture(patches):
    return patches.repeat(16, axis=0).repeat(16, axis=1)


def medians(pixels):
    height, width = pixels.shape[:2]
    return np.median(pixels.reshape(2, height // 2, 4, width // 4, 3), axis=(1, 3))


@dataclass(frozen=True)
class Display:
    primaries: tuple
    curve: str
    codes: tuple
    """Those of ITU-T H.273 for its primaries and its curve."""

    @property
    def is_hdr(self):
        return self.curve in ("pq", "hlg")

    @property
    def tags(self):
        """For a PNG."""
        return {"CICP": ("int[4]", (*self.codes, 0, 1))}

    @property
    def _matrix(self):
        points = np.array([(x / y, 1, (1 - x - y) / y) for x, y in np.reshape(self.primaries, (4, 2))]).T
        return points[:, :3] * np.linalg.solve(points[:, :3], points[:, 3])

    def xyz(self, values):
        if self.is_hdr:
            light = (pq_nits if self.curve == "pq" else _hlg_nits)(values) / REFERENCE_WHITE
        elif self.curve == "srgb":
            light = np.where(values <= 0.04045, values / 12.92, ((values + 0.055) / 1.055) ** 2.4)
        else:
            light = values ** float(self.curve)
        return light @ self._matrix.T

    def values(self, xyz):
        """What the display cannot show is clipped."""
        light = (xyz @ np.linalg.inv(self._matrix).T).clip(0)
        if self.is_hdr:
            return (pq if self.curve == "pq" else _hlg)(light * REFERENCE_WHITE).clip(0, 1)
        return (charts.srgb(light) if self.curve == "srgb" else light ** (1 / float(self.curve))).clip(0, 1)

    def difference(self, values, xyz):
        """Compare stored values with the light that they should stand for.

        The curves are so steep near 0 that rounding moves the empty channels of a primary far. Those count as light.
        """
        expected = self.values(xyz)
        in_light = np.abs(self.xyz(values.clip(0, 1)) - self.xyz(expected)).max(axis=-1, keepdims=True)
        return np.where(
            expected < 0.1, np.minimum(in_light, abs(values - expected)), abs(values - expected)
        ).max()


DISPLAYS = {
    "rec709": Display(charts.REC709, "srgb", (1, 13)),
    "display-p3": Display(charts.P3, "srgb", (12, 13)),
    "p3-cinema": Display(charts.P3, "2.6", (12, 17)),
    "rec2020": Display(charts.REC2020, "2.4", (9, 14)),
    "pq": Display(charts.REC2020, "pq", (9, 16)),
    "pq-p3": Display(charts.P3, "pq", (12, 16)),
    "hlg": Display(charts.REC2020, "hlg", (9, 18)),
}
