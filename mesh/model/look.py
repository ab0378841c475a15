"""Output settings such as view transform and exposure. They affect the written files but never the
rendering, and are chosen on the machine that writes the frames."""

from __future__ import annotations

from enum import StrEnum

from mesh.errors import ExitCode, MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.model.legacy import renamed_argument

MOST_STOPS = 32.0
"""The maximum exposure adjustment in either direction, in stops."""
_WHITE_FROM, _BLACK_FROM = -4.0, 8.0
"""The range of exposure corrections, in stops, within which an uncorrected image still shows something.
Without its correction, a job below this range comes out white, and a job above it comes out black."""


class DenoiserMissing(MeshError):
    """Denoising needs Open Image Denoise, which is not installed on this machine. Install it with
    `pip install 'render-mesh[denoise]'`, or omit --denoise."""

    kind = "DenoiserMissing"
    exit_code = ExitCode.USAGE


class Depth(StrEnum):
    """Of an EXR's colours. Distances, positions, ids and counts are always exact."""

    HALF = "16"
    FLOAT = "32"


class View(StrEnum):
    STANDARD = "standard"
    """sRGB as it is; what is brighter than white is cut."""
    FILMIC = "filmic"
    """Narkowicz's fit of the ACES tone curve (2016)."""
    AGX = "agx"
    """Troy Sobotka's AgX, base look, as Blender has it: within a byte of its own tables in greys, a few in colours."""


@dataclass(frozen=True, slots=True)
class OcioView:
    """A view of an OpenColorIO configuration: a file, or one that OpenColorIO brings, such as `ocio://default`."""

    config: str
    display: str = ""
    """Empty for the configuration's own choice, as is `view`."""
    view: str = ""

    @property
    def is_built_in(self) -> bool:
        return self.config.startswith("ocio://")


class Metering(StrEnum):
    """When PNGs have the exposure that suits their job: one for all frames, which its renderer found."""

    NEEDED = "needed"
    """Where they would be white or black without, as those of lamps in lux are."""
    ALWAYS = "always"
    NEVER = "never"


class Remark(StrEnum):
    """Explains to the user why a written frame looks unexpected."""

    EMPTY = "empty"
    """It is black, and the camera sees no surface."""
    UNLIT = "unlit"
    """It is black, because no light comes from the surfaces that the camera sees."""
    DARK = "dark"
    """The frame contains light, but the PNG is still black."""
    WHITE = "white"
    METERED = "metered"
    """The exposure was corrected automatically, because the PNG would otherwise be white or black."""


@dataclass(frozen=True, slots=True)
class Look:
    view: View = View.AGX
    exposure: float = 0.0
    """In stops."""
    denoise: bool = False
    """By Open Image Denoise, once over the whole frame."""
    depth: Depth = Depth.HALF
    ocio: OcioView | None = None
    """Takes the place of `view`."""
    metering: Metering = Metering.NEEDED

    @property
    def auto_exposure(self) -> bool:
        """Release b57ee70 had this field in place of `metering`."""
        return self.metering is Metering.ALWAYS

    def metered(self, suits: float | None) -> float:
        """Return the stops to add to `exposure`. `suits` is the exposure that suits the job, or None if it
        is unknown."""
        if suits is None or self.metering is Metering.NEVER:
            return 0.0
        return suits if self.metering is Metering.ALWAYS or not _WHITE_FROM <= suits <= _BLACK_FROM else 0.0


Look.__init__ = renamed_argument(  # type: ignore[method-assign]
    "auto_exposure", "metering", lambda on: Metering.ALWAYS if on else Metering.NEEDED
)(Look.__init__)
