"""What Blender is told beside the file: whatever is left out is as the file has it."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import Annotated

from mesh.engines.options import option
from mesh.model.bounds import Range
from mesh.model.look import MOST_STOPS


class Device(Enum):
    """What Cycles renders on. A node offers those that its Blender has found there, under these names."""

    CPU = "cpu"
    GPU = "gpu"
    """Whichever a node has."""
    CUDA = "cuda"
    OPTIX = "optix"
    HIP = "hip"
    ONEAPI = "oneapi"
    METAL = "metal"


class Renderer(Enum):
    """Those that come with Blender."""

    CYCLES = "cycles"
    EEVEE = "eevee"
    WORKBENCH = "workbench"


class FileFormat(Enum):
    PNG = "png"
    JPEG = "jpeg"
    TIFF = "tiff"
    WEBP = "webp"
    EXR = "exr"
    LAYERS = "exr-layers"
    """One EXR with every view layer and pass, in full precision."""


@dataclass(frozen=True, slots=True)
class Options:
    blender: str = option(
        "",
        "Version that renders, such as 4.5. Default: the one that saved the file, or the next newer one.",
        metavar="VERSION",
    )
    scene: str = option("", "Scene of the file. Default: the one that was open.", metavar="NAME")
    camera: str = option("", "Camera. Default: the scene's, and those of its markers.", metavar="NAME")
    view_layers: tuple[str, ...] = option(
        (), "Render this view layer and no other; may be given again.", flag="view-layer", metavar="NAME"
    )
    renderer: Renderer | None = option(None, "Cycles, Eevee or Workbench. Default: as the scene says.")
    device: Device | None = option(None, "What Cycles renders on. Default: as the scene says.")
    samples: Annotated[int, Range(0, 1 << 20)] | None = option(None, "Per pixel. Default: as the scene says.")
    file_format: FileFormat | None = option(None, "Of the files. Default: as the scene says.")
    passes: tuple[str, ...] = option(
        (),
        "One more pass, such as depth, normal or cryptomatte-object; may be given again. Frames are EXRs with layers then.",
        flag="pass",
        metavar="NAME",
    )
    view: str = option(
        "", "View transform, such as agx, filmic or standard. Default: as the scene says.", metavar="NAME"
    )
    look: str = option(
        "", "Of that view, such as high-contrast or none. Default: as the scene says.", metavar="NAME"
    )
    exposure: Annotated[float, Range(-MOST_STOPS, MOST_STOPS)] | None = option(
        None, "Of the colour management. Default: as the scene says.", metavar="STOPS"
    )
    allow_scripts: bool = option(False, "Run the scripts and drivers in the file, for this job.")
    simulates: bool = False
    """Something moves by a simulation that is not baked."""
    saved_by: tuple[int, ...] = ()
    """The version that saved the file, such as (4, 5)."""
    looked_by: tuple[int, ...] = ()
    """And the one that looked through it at submit."""
    colors: str = ""
    """The OpenColorIO configuration among the job's files; none for Blender's own."""
    home: str = ""
    """Where the job's folder lies on the machine that submitted it; none where the file has no absolute paths."""
    origin: str = ""
    """The same for all versions of one file: a digest of its path on that machine."""

    def wishes(self, size: tuple[int, int] | None) -> dict[str, object]:
        """The arguments of `settle`, inside of Blender."""
        return {
            "scene": self.scene,
            "camera": self.camera,
            "view_layers": self.view_layers,
            "renderer": self.renderer and self.renderer.value,
            "samples": self.samples,
            "file_format": self.file_format and self.file_format.value,
            "size": size,
            "passes": self.passes,
            "view": self.view,
            "look": self.look,
            "exposure": self.exposure,
        }
