"""The options of a Blender job. An option that is not set keeps the value in the file."""

from __future__ import annotations

import os
import re
from enum import Enum
from hashlib import blake2b
from pathlib import Path
from typing import Annotated

from mesh.engines.options import option
from mesh.errors import ExitCode, MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost, Range
from mesh.model.extensible import added
from mesh.model.features import Feature
from mesh.model.look import MOST_STOPS


class AddonsNeedScripts(MeshError):
    """An add-on is Python code, which runs only with your permission. {@allow-scripts:Allow it for this job with --allow-scripts.}"""

    exit_code = ExitCode.USAGE


class ScriptsBothWays(MeshError):
    """--no-scripts cannot be used with --allow-scripts or --addon. Remove one of them."""

    exit_code = ExitCode.USAGE


def origin_of(scene: Path) -> str:
    """Return `Options.origin`, which all versions of the file at one path share."""
    return blake2b(os.fsencode(os.path.abspath(scene)), digest_size=16).hexdigest()


def is_offered(name: str) -> bool:
    """Whether an entry of a job's `addons` or needs names an add-on that machines must offer."""
    return "@" in name


def _folder_name(text: str) -> str:
    if text and not re.fullmatch(r"[\w+-]([\w.+-]{0,100}[\w+-])?", text):
        raise ValueError(f"{text!r} is not a plain folder name, such as shot-Wide")
    return text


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
    ANY = "any"
    """A node's card if the frame fits onto it, and otherwise its processor. No node offers this name."""


class RenderEngine(Enum):
    """The render engines that are built into Blender."""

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


class SamplingMode(Enum):
    """The kinds of job whose nodes render ranges of samples."""

    PROGRESSIVE = "progressive"
    LIVE = "live"


MAX_CUTS = 500
"""The number of camera cuts that fit into a job's options. With more, every frame counts as a cut."""
MAX_SIMULATIONS = 1000
"""The maximum number of simulations in one bake. Their keys must fit into a job's options."""


@dataclass(frozen=True, slots=True)
class BakeOptions:
    """The simulations that the farm bakes for a job."""

    simulations: Annotated[tuple[str, ...], AtMost(MAX_SIMULATIONS)]
    """Their keys: see `inside/simulations.py`."""
    first: int
    last: int
    """The frame at which the earliest of them starts, and the scene's last frame. Up to 0.2.0, and for `mesh bake`, `last` is
    where the latest of them ends."""
    matched: Annotated[int, Range(0, MAX_SIMULATIONS)] = added(0, Feature.SIMULATIONS)
    """So many of them, from the first on, need the render settings of their objects in the viewport."""
    size: tuple[int, int] | None = added(None, Feature.SIMULATIONS)
    """The job's resolution, if the simulations can read the scene's settings. The bake then has all of the job's options."""
    extended_to: int | None = added(None, Feature.SIMULATIONS)
    """For a bake job: the last rendered frame, if that is after `last`. Particles and zones stop at the scene's end."""


@dataclass(frozen=True, slots=True)
class CameraCuts:
    """The animation that a job's frames belong to. With `Options.camera_lag`, it decides which camera each frame starts with."""

    first: int
    """The scene's first frame, or an earlier one that was requested. No frame starts with the camera of a frame before it."""
    scene_step: Annotated[int, Range(1, 1 << 21)]
    frames: Annotated[tuple[int, ...], AtMost(MAX_CUTS)] | None
    """The frames whose camera differs from the previous frame's, or None if that may be true of any frame."""


@dataclass(frozen=True, slots=True)
class Options:
    blender: str = option(
        "",
        "Blender version to render with, such as 4.5. "
        "Default: the one that saved the file, or the next newer one.",
        metavar="VERSION",
    )
    scene: str = option("", "Scene to render. Default: the active scene.", metavar="NAME")
    camera: str = option(
        "",
        "Camera to render from. Name a linked one as 'Camera [set.blend]' if the file has its own 'Camera'. "
        "Default: the scene's camera and its camera markers.",
        metavar="NAME",
    )
    view_layers: tuple[str, ...] = option(
        (), "Render only this view layer. Can be repeated.", flag="view-layer", metavar="NAME"
    )
    renderer: RenderEngine | None = option(None, "Cycles, Eevee or Workbench. Default: the scene's setting.")
    device: Device | None = option(
        None,
        "Device that Cycles renders on. With any, machines without a suitable graphics card use their processors. "
        "Default: the scene's setting.",
    )
    samples: Annotated[int, Range(0, 1 << 20)] | None = option(
        None, "Samples per pixel. Default: the scene's setting."
    )
    file_format: FileFormat | None = option(None, "Format of the output files. Default: the scene's setting.")
    passes: tuple[str, ...] = option(
        (),
        "Add a pass, such as depth, normal or cryptomatte-object. Can be repeated. "
        "Frames are then written as multilayer EXR, unless you add --keep-passes.",
        flag="pass",
        metavar="NAME",
    )
    view: str = option(
        "", "View transform, such as agx, filmic or standard. Default: the scene's setting.", metavar="NAME"
    )
    look: str = option(
        "",
        "Look of the view transform, such as high-contrast or none. Default: the scene's setting.",
        metavar="NAME",
    )
    exposure: Annotated[float, Range(-MOST_STOPS, MOST_STOPS)] | None = option(
        None, "Colour management exposure. Default: the scene's setting.", metavar="STOPS"
    )
    allow_scripts: bool = option(False, "Allow this job to run the scripts and drivers in the file.")
    simulates: bool = False
    """Something moves by a simulation that is not baked."""
    saved_by: tuple[int, ...] = ()
    """The version that saved the file, such as (4, 5)."""
    looked_by: tuple[int, ...] = ()
    """The version that inspected the file at submission."""
    colors: str = ""
    """The OpenColorIO configuration among the job's files. It is empty for Blender's own."""
    home: str = ""
    """The path of the job's folder on the submitting machine. It is empty if the file has no absolute
    paths."""
    origin: str = ""
    """A digest of the file's path on the submitting machine, which is the same for all versions of one
    file."""
    corrected: bool = added(False, Feature.BLENDER_CORRECTIONS)
    """Release 0.1.0 would fail this job or render it wrongly, so its nodes must not take part."""
    needs_file_map: bool = added(False, Feature.ADDED_FILES)
    """Some paths resolve only through the job's file map, so a node of release 0.1.0 would render without those files."""
    play_simulations: bool = option(
        False,
        "Have one node bake unbaked simulations and render all frames. Default: one node bakes them while the others render.",
        feature=Feature.BAKES,
    )
    bake: BakeOptions | None = added(None, Feature.BAKES)
    bakes_only: bool = added(False, Feature.BAKES)
    """The job bakes `bake`. Otherwise it renders from the results of such a job."""
    cache_window: Annotated[int, Range(0, 1000)] = added(0, Feature.BAKES)
    """How many cache frames before and after its own a frame reads."""
    sampling: SamplingMode | None = added(None, Feature.PROGRESSIVE)
    exact_simulations: bool = added(False, Feature.SIMULATIONS)
    """Nodes up to release 0.2.0 would simulate other objects, or simulate them differently, so they must not take part."""
    keeps_unkeyed: bool = added(False, Feature.UNKEYED)
    """A live view starts with the saved values of animated properties, which differ from their keyframes."""
    addons: tuple[str, ...] = option(
        (),
        "Upload and enable an add-on or extension: an installed one by name, or a .py file, folder or .zip. "
        "NAME@VERSION uploads nothing, and uses the machines that offer it. Needs --allow-scripts. Can be repeated.",
        flag="addon",
        metavar="NAME|FILE",
        feature=Feature.ADDONS,
    )
    """Planning replaces each value by the name of an uploaded add-on, or by `NAME@VERSION`."""
    addon_renderers: tuple[str, ...] = added((), Feature.ADDONS)
    """The render engines of add-ons that the picture needs."""
    reuse: bool | None = option(
        None,
        "Copy the frames of an animation that would come out the same, instead of rendering them. "
        "The sources are this job and your earlier jobs that had this option. Default: off, or as in mesh.toml.",
        feature=Feature.REUSE,
        negatable=True,
    )
    no_persistent_data: bool = option(
        False,
        "Free Cycles' data after each frame, which needs less memory. Default: keep it, unless memory runs out.",
        feature=Feature.PERSISTENT_DATA,
    )
    no_scripts: bool = option(
        False,
        "Render a file that has scripts or Python drivers without running them, as Blender does by default.",
        feature=Feature.EXTENSIBLE_RECORDS,
    )
    """Planning turns it off again, because every node renders with scripts off unless they are allowed."""
    newly_accepted: bool = added(False, Feature.SCENE_CHECKS)
    """Nodes up to release 0.3.0 would refuse the scene, so they must not take part."""
    scripted_output: bool = added(False, Feature.SCRIPTED_OUTPUT)
    """A script may move or write output files, which nodes up to release 0.3.0 would lose."""
    file_output_folder: str = option(
        "",
        "Put the files of File Output nodes into this subfolder, and this name before that of the scene's own movie. "
        "A batch uses each job's name if its jobs share a folder.",
        metavar="NAME",
        read=_folder_name,
        feature=Feature.BATCHES,
    )
    """Planning clears it if the scene writes no such files, so that older nodes can take part."""
    composite_layer: bool = option(
        False,
        "If the compositor makes the frame from one other view layer, give it the --view-layer instead, with the passes that it reads. "
        "--each-view-layer implies this.",
        feature=Feature.BATCHES,
    )
    """Planning clears it if it changes nothing."""
    no_split: bool = option(
        False,
        "Render each frame whole, on one machine. Default: several machines can share a frame.",
        feature=Feature.CARDS,
    )
    """Planning clears it, because the job's picture then has no pieces."""
    composite_camera: bool = option(
        False,
        "Also give the --camera to other scenes that the compositor shows, if they share this scene's camera. "
        "--cameras implies this.",
        feature=Feature.BATCH_CORRECTIONS,
    )
    """Planning clears it if it changes nothing."""
    corrected_choices: bool = added(False, Feature.BATCH_CORRECTIONS)
    """Nodes up to release 0.4.0 would take a namesake of the scene or camera, or composite wrongly, so they must not take part."""
    repaired_libraries: bool = added(False, Feature.SCENE_CORRECTIONS)
    """Nodes up to release 0.5.0 could open the scene without a library, so they must neither bake nor render it."""
    corrected_scene: bool = added(False, Feature.SCENE_CORRECTIONS)
    """Nodes up to release 0.5.0 would render the scene wrongly, so they must not take part."""
    camera_lag: Annotated[int, Range(0, 1 << 21)] | None = added(None, Feature.SCENE_CORRECTIONS)
    """A frame starts with the camera from this many frames earlier (`inside/frame_start.py`). It is 0 for a still. None if nothing
    reads that camera, because setting it has Blender evaluate the scene again in spite of Persistent Data."""
    cuts: CameraCuts | None = added(None, Feature.SCENE_CORRECTIONS)
    """It is set if `camera_lag` is, except for a progressive still."""
    keep_passes: bool = option(
        False,
        "Also write a multilayer EXR with the scene's passes beside each frame, such as shot.0001.passes.exr. "
        "The frames keep their format.",
        feature=Feature.COLOR,
    )
    frame_display: Annotated[str, AtMost(200)] = added("", Feature.COLOR)
    """The display for which the frames of the scene's movie are written, if its own would clip them (`displays.py`)."""

    def in_folder(self, name: str) -> str:
        """Return the name that a file of a frame gets, as in `File.name`."""
        return (
            f"{self.file_output_folder}/{name}"
            if self.file_output_folder and not name.startswith("*")
            else name
        )

    @property
    def reuses(self) -> bool:
        """Code can read what no fingerprint covers, so this does not rely on the submitter's plan."""
        return bool(
            self.reuse and not (self.allow_scripts or self.addons or self.sampling or self.bakes_only)
        )

    def wishes(self, size: tuple[int, int] | None) -> dict[str, object]:
        """The arguments of `settle`, inside of Blender."""
        return {
            "scene": self.scene,
            "camera": self.camera,
            "view_layers": self.view_layers,
            "composite_layer": self.composite_layer,
            "composite_camera": self.composite_camera,
            "renderer": self.renderer and self.renderer.value,
            "samples": self.samples,
            "file_format": self.file_format and self.file_format.value,
            "size": size,
            "passes": self.passes,
            "keep_passes": self.keep_passes,
            "frame_display": self.frame_display,
            "view": self.view,
            "look": self.look,
            "exposure": self.exposure,
        }


def cache_folder(scene: Path) -> Path:
    """Return the folder in which Blender keeps the disk caches of a .blend."""
    return scene.with_name(f"blendcache_{scene.stem}")
