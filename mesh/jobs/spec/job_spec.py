"""What a user asks to have rendered. Every route builds a `JobSpec`, and the planner takes nothing else.

A field declared here is an option of `mesh submit`, a key of job files and a field of the API, in this order of fields.
CONTRIBUTING.md shows how to add one.
"""

from __future__ import annotations

from dataclasses import field, fields, replace
from pathlib import Path

from mesh.api.convert import Json
from mesh.config.values import read_memory
from mesh.errors import ExitCode, MeshError
from mesh.jobs.results.outputs import Format
from mesh.jobs.spec import values
from mesh.jobs.spec.keys import PathBase, Permission, key
from mesh.jobs.spec.values import Duration, FiniteNumber, NameList, OneOf, WholeNumber
from mesh.lazy.dataclasses import dataclass
from mesh.media.color_spaces import NAMED
from mesh.media.description import MAX_ASPECT, Alpha, SignalRange
from mesh.media.output_spaces import OutputSpace
from mesh.media.settings import PRESETS
from mesh.model.controls import MAX_NODES, MAX_SCOUTS
from mesh.model.delivery import Destination
from mesh.model.frames import MAX_FRAME, MIN_FRAME
from mesh.model.look import Depth, Metering, OcioView, View
from mesh.model.policy import FrameOrder
from mesh.model.progressive import DEFAULT_SAMPLES, MAX_SYNC_INTERVAL, MAX_TIME_LIMIT, Progressive
from mesh.model.provenance import SourceRevision
from mesh.model.shots import FilmPlace
from mesh.model.start_time import absolute_start

NONE, READ, WRITE, OUTSIDE = Permission.NONE, Permission.READ, Permission.WRITE, Permission.OUTSIDE
GUESS = "."
"""In place of a URL, it stands for the repository of the working copy that contains the scene."""
SOURCE_FIELDS = ("source_colorspace", "source_layer", "source_alpha", "source_range", "source_aspect")
"""The fields that override what the frames of a movie say about themselves."""
SUBTITLE_FIELDS = (
    *("subtitles", "subtitle_language", "captions", "caption_language"),
    *("subtitle_start", "subtitle_time", "subtitle_encoding"),
)
SHARED = (
    "fps",
    "sound",
    "stems",
    "channel_order",
    "sound_start",
    "colorspace",
    *SOURCE_FIELDS,
    *SUBTITLE_FIELDS,
)
"""The fields that apply to a movie and to a package. `mesh package` has the same options."""


class BadSpec(MeshError):
    """{reason}"""

    kind = "BadSpec"
    exit_code = ExitCode.USAGE


def _formats(text: str) -> tuple[Format, ...]:
    try:
        return tuple(dict.fromkeys(Format(part.strip().lower()) for part in text.split(",")))
    except ValueError:
        raise ValueError(f"{text!r} is not exr, png or exr,png") from None


@dataclass(frozen=True, slots=True)
class JobSpec:
    files: tuple[str, ...] = key((), permission=READ, path=PathBase.FOLDER, flag="file", repeats=True)
    """The scene files or archives. Each becomes a job."""
    folder: str = key("")
    """Where the paths of `PathBase.FOLDER` start. The default is the current folder."""
    options: dict[str, Json] = field(default_factory=dict)
    """The engine's options that the user has specified, as plain values. Each has a permission of its own."""

    frames: str | None = key(
        None,
        "The frames to render, such as 1-240, 1-240x2 (every second frame) or 1,5,10-20. Default: the scene's range, or 1.",
        NONE,
        metavar="SET",
        section="What to render",
    )
    resolution: tuple[int, int] | None = key(
        None,
        "Width and height in pixels, 1080p, 4k, or a percentage of the scene's full size, such as 50%. Default: the scene's resolution, or 960x540.",
        NONE,
        read=values.resolution,
        metavar="WxH",
    )
    engine: str | None = key(
        None,
        "The renderer to use. `mesh submit --engine NAME --help` lists its options. Default: chosen by the file extension of SCENE.",
        NONE,
        metavar="NAME",
    )

    name: str = key(
        "",
        "The name of the job, or a prefix for several jobs. Default: the scene file's name. "
        "The chosen --scene follows it with --deliver or --scene-output, or if you choose several.",
        NONE,
        metavar="NAME",
        section="Job",
    )
    wait_for_files: bool = key(
        False,
        "Start the job once SCENE and all files that it refers to exist and have stopped changing.",
        NONE,
    )
    extra: tuple[str, ...] = key(
        (),
        "Also upload this file, folder or pattern, such as the data of a script. Can be repeated.",
        READ,
        path=PathBase.FOLDER,
        metavar="PATH",
        flag="with",
        repeats=True,
    )
    allow_missing: bool = key(False, "Render even if textures or other files are missing or damaged.", NONE)
    allow_outside: bool = key(
        False, "Also upload files outside the project folder that SCENE refers or links to.", OUTSIDE
    )
    snapshot: str | None = key(
        None,
        "Render this copy of a .blend as if it were saved as SCENE. The Blender add-on sends unsaved work this way.",
        OUTSIDE,
        path=PathBase.CURRENT,
        metavar="FILE",
    )
    git: str | None = key(
        None,
        "Check SCENE out from this Git repository, with Git LFS and submodules. In a working copy, leave out the URL.",
        Permission.CHECKOUT,
        metavar="URL",
    )
    svn: str | None = key(
        None, "Like --git, for a Subversion repository.", Permission.CHECKOUT, metavar="URL"
    )
    rev: str | None = key(
        None,
        "The branch, tag, commit or revision number to check out. Default: that of your working copy, or the newest.",
        Permission.CHECKOUT,
        metavar="REV",
    )
    detach: bool = key(
        False, "Submit the job and exit. The frames stay in the mesh until you run `mesh collect`.", NONE
    )
    deliver: bool = key(
        False, "Submit the job and exit. This machine's node writes the frames, also after a restart.", WRITE
    )
    unlisted: bool = key(
        False,
        "Leave the job out of job lists once it is done, as the Blender add-on does with single frames.",
        NONE,
    )
    scene_output: bool = key(
        False, "Write the frames to the output path that is set in the .blend file, instead of -o.", WRITE
    )

    movie: str | None = key(
        None,
        "Also encode the frames as this movie, such as shot.mp4. This machine's node writes it, also with --detach.",
        WRITE,
        path=PathBase.CURRENT,
        metavar="FILE",
        section="Movie",
    )
    preset: str | None = key(
        None,
        f"The movie's codec ({'; '.join(f'{name}: {about}' for name, about in PRESETS.items())}). Default: chosen by the file extension.",
        NONE,
        metavar="NAME",
    )
    fps: str | None = key(
        None, "The movie's frame rate, such as 23.976. Default: the job's.", NONE, metavar="RATE"
    )
    sound: str | None = key(
        None,
        "The movie's sound. It must be as long as the frames, unless you add --sound-start.",
        READ,
        path=PathBase.CURRENT,
        metavar="FILE",
    )
    stems: tuple[str, ...] = key(
        (),
        "In place of --sound, a file with one channel of the mix, such as mix.L.wav. Repeat it, or name their folder.",
        READ,
        path=PathBase.CURRENT,
        metavar="FILE",
        flag="stem",
        repeats=True,
    )
    channel_order: str | None = key(
        None,
        "The speaker of each channel in the source, such as L,C,R,Ls,Rs,LFE, or film or smpte. A - leaves a channel out. "
        "Default: from the tags and names.",
        NONE,
        metavar="LIST",
    )
    sound_start: int | None = key(
        None,
        "The frame at which the sound starts. Default: the first frame of the movie or of its source, whichever fits the length.",
        NONE,
        read=WholeNumber(MIN_FRAME, MAX_FRAME),
        metavar="FRAME",
    )
    burn_in: bool = key(False, "Show frame numbers in the movie.", NONE)
    source_colorspace: str | None = key(
        None,
        f"Read the frames in this colour space: {', '.join(NAMED)}, or a name from OpenColorIO. Default: as tagged.",
        NONE,
        metavar="NAME",
    )
    source_layer: str | None = key(
        None, "Read this layer or part of EXR frames. Default: the final picture.", NONE, metavar="NAME"
    )
    source_alpha: Alpha | None = key(
        None, "How to read the frames' alpha channel. Default: as tagged.", NONE, read=OneOf(Alpha)
    )
    source_range: SignalRange | None = key(
        None,
        "The frames' signal range. Narrow is the legal range of video. Default: as tagged.",
        NONE,
        read=OneOf(SignalRange),
    )
    source_aspect: float | None = key(
        None,
        "The frames' pixel aspect, such as 2 for anamorphic ones. Default: as tagged.",
        NONE,
        read=FiniteNumber(1 / MAX_ASPECT, MAX_ASPECT),
        metavar="RATIO",
    )

    dcp: str | None = key(
        None,
        "Also make a cinema package (SMPTE DCP) of the frames, in this folder. This machine's node writes it, also with --detach.",
        WRITE,
        path=PathBase.CURRENT,
        metavar="DIR",
        section="Package",
    )
    imf: str | None = key(
        None,
        "Like --dcp, for a broadcast package (IMF Application 2E).",
        WRITE,
        path=PathBase.CURRENT,
        metavar="DIR",
    )
    package: tuple[str, ...] = key(
        (),
        "An option of `mesh package`, such as title=Sunrise or lossless. Can be repeated. --fps and the options for sound and source apply to the package too.",
        NONE,
        metavar="NAME=VALUE",
        repeats=True,
    )
    """The options that name files need `Permission.OUTSIDE`, because the node opens them later, and not in a sandbox."""

    subtitles: tuple[str, ...] = key(
        (),
        "Add this SRT, WebVTT or TTML file as a track of subtitles. Repeat it for each language.",
        READ,
        path=PathBase.CURRENT,
        metavar="FILE",
        repeats=True,
        section="Subtitles of the movie and the package",
    )
    subtitle_language: tuple[str, ...] = key(
        (),
        "The language of each --subtitles file, such as pt-BR. Default: from the file, or from a name such as film.de.srt.",
        NONE,
        metavar="TAG",
        repeats=True,
    )
    captions: tuple[str, ...] = key(
        (),
        "Like --subtitles, for closed captions.",
        READ,
        path=PathBase.CURRENT,
        metavar="FILE",
        repeats=True,
    )
    caption_language: tuple[str, ...] = key(
        (), "The language of each --captions file.", NONE, metavar="TAG", repeats=True
    )
    subtitle_start: int | None = key(
        None,
        "The frame at which the subtitle and caption files start. Default: the first frame of the source.",
        NONE,
        read=WholeNumber(MIN_FRAME, MAX_FRAME),
        metavar="FRAME",
    )
    subtitle_time: str | None = key(
        None,
        "The time that the files give to that frame, such as 01:00:00. Default: 00:00:00.",
        NONE,
        metavar="TIME",
    )
    subtitle_encoding: str | None = key(
        None,
        "The encoding of files that are not Unicode, such as cp1250. Default: the Windows code page of their language.",
        NONE,
        metavar="NAME",
    )

    progressive: bool = key(
        False,
        "Refine one frame as a whole, until it has --samples, reaches a limit, or you run `mesh finish`. "
        f"With a limit, --samples defaults to {DEFAULT_SAMPLES}.",
        NONE,
        section="Progressive still",
    )
    time_limit: float | None = key(
        None,
        "Stop after rendering for this long, such as 10m. Waiting, loading and post-processing do not count.",
        NONE,
        read=Duration(MAX_TIME_LIMIT, "30 days"),
        metavar="TIME",
    )
    noise_limit: float | None = key(
        None,
        "Stop when the estimated noise of the whole picture is this low, such as 0.01 for 1 % of white.",
        NONE,
        read=FiniteNumber(0, 1, above=True),
        metavar="ERROR",
    )
    sync_interval: float | None = key(
        None,
        f"How often each node sends its samples. Default: {Progressive().sync_interval:g}s.",
        NONE,
        read=Duration(MAX_SYNC_INTERVAL, "1 hour"),
        metavar="TIME",
    )

    priority: int = key(
        1,
        "The job's relative share of the nodes. A job with priority 2 gets twice as many nodes as one with priority 1.",
        NONE,
        read=WholeNumber(1, 1000),
        metavar="N",
        section="Scheduling",
    )
    category: str = key(
        "",
        "Put the job in this category. All categories that have work get equal shares of the mesh.",
        NONE,
        metavar="NAME",
    )
    tags: tuple[str, ...] = key(
        (), "Render only on nodes that have all of these tags.", NONE, read=NameList(), metavar="A,B"
    )
    site: str = key(
        "",
        "Render only on nodes at this site, such as paris/floor2. Other nodes cannot download the scene, but can collect "
        "the frames. Each node declares its own site.",
        NONE,
        metavar="PATH",
    )
    on: tuple[str, ...] = key(
        (),
        "Render only on these nodes. `local` is this machine. Default: any.",
        NONE,
        read=NameList("any"),
        metavar="any|local|NODE,...",
    )
    memory: int = key(
        0,
        "Render only on nodes with at least this much memory, such as 16GB.",
        NONE,
        read=values.expecting(read_memory),
        metavar="SIZE",
    )
    mix_builds: bool = key(
        False,
        "Let other patch releases and processor families of the job's Blender version render whole frames, "
        "so that Macs and PCs can share an animation. Their frames can differ slightly.",
        NONE,
    )
    chunk: int = key(
        0,
        "Assign at most this many frames to a node at a time. Default: chosen automatically.",
        NONE,
        read=WholeNumber(0),
        metavar="FRAMES",
    )
    order: FrameOrder = key(
        FrameOrder.FORWARD,
        "The order in which frames are rendered. first-last-middle and scattered give an early preview of the whole animation.",
        NONE,
        read=OneOf(FrameOrder),
    )
    after: tuple[str, ...] = key(
        (),
        "Start only after these jobs are done, with no failed frames.",
        NONE,
        read=NameList(),
        metavar="JOB,...",
    )
    paused: bool = key(False, "Submit the job paused. Start it with `mesh resume`.", NONE)
    scout: int = key(
        0,
        "Render this many frames, spread over the shot, and then pause with an estimate. `mesh resume` renders the rest.",
        NONE,
        read=values.OrNone(WholeNumber(1, MAX_SCOUTS)),
        metavar="N",
    )
    frame_timeout: float = key(
        0.0,
        "Fail a frame that takes longer than this, such as 30m, and try it on another machine.",
        NONE,
        read=values.OrNone(values.timeout),
        metavar="TIME",
    )
    max_nodes: int = key(
        0,
        "Render on at most this many machines at once. This is not guaranteed while the network is split.",
        NONE,
        read=values.OrNone(WholeNumber(1, MAX_NODES)),
        metavar="N",
    )
    start_at: str = key(
        "",
        "Wait until this time in your time zone, such as 19:00 or 2027-03-05T19:00.",
        NONE,
        read=absolute_start,
        metavar="TIME",
    )

    output: str | None = key(
        None,
        "Where to write the frames: a folder, or a pattern such as out/shot.####.exr, in which #### stands for the "
        "padded frame number. Default: renders.",
        WRITE,
        path=PathBase.CURRENT,
        metavar="PATH",
        short="o",
        section="Output",
    )
    new_version: bool = key(
        False, "Write into the next free version folder of the output, such as renders/v003.", WRITE
    )
    formats: tuple[Format, ...] = key(
        (),
        "The file formats to write: exr, png or both. Default: both.",
        NONE,
        read=_formats,
        metavar="exr,png",
        flag="format",
        of_pixels=True,
    )
    view: str | None = key(
        None,
        f"The view transform (tone mapping) for PNGs.  [default: {View.AGX.value}]",
        NONE,
        metavar="|".join(View),
        of_pixels=True,
    )
    exposure: str = key(
        Metering.NEEDED,
        "Brighten or darken the PNGs by this many stops. `auto` chooses one exposure for the whole job. "
        "Default: 0, or auto if the PNGs would be white or black.",
        NONE,
        read=values.exposure,
        metavar="STOPS|auto",
        of_pixels=True,
    )
    denoise: bool = key(False, "Denoise the PNGs. The EXRs stay as rendered.", NONE, of_pixels=True)
    ocio: str | None = key(
        None,
        "Take --view from this OpenColorIO configuration: a file, or a built-in one such as ocio://default.",
        OUTSIDE,
        path=PathBase.CURRENT,
        metavar="CONFIG",
        of_pixels=True,
    )
    display: str = key(
        "",
        "The OpenColorIO display to use with --ocio. Default: the configuration's default.",
        NONE,
        metavar="NAME",
        of_pixels=True,
    )
    exr_bits: Depth = key(
        Depth.HALF,
        "Bits per colour channel in EXRs. Distances, positions and IDs always have 32.",
        NONE,
        read=OneOf(Depth),
        of_pixels=True,
    )

    overwrite: bool = key(
        False, "Replace files that already exist.", NONE, section="Existing files and scripting"
    )
    skip_existing: bool = key(False, "Skip frames whose files already exist.", NONE)
    as_json: bool = key(False, "Print progress as one JSON object per line, for scripts.", NONE, flag="json")

    destination: Destination | None = key(None, permission=WRITE)
    """As in `JobTerms`. The node gets it as it is, in place of the output options."""
    keep_movie: bool = key(False, permission=NONE)
    """Leave the movie on the farm, from where it can be downloaded. `movie` then only names it."""
    source: SourceRevision | None = key(None, permission=NONE)
    ticket: str = key("", permission=NONE)
    update: bool = key(
        False,
        "Render only what is missing or stale, in the order of the dependencies. It replaces only unchanged files of the "
        "same shot. This machine's node writes the frames.",
        WRITE,
        before="overwrite",
    )
    in_order: bool = key(
        False,
        "Queue behind your unfinished jobs of the same priority, instead of sharing the machines with them.",
        NONE,
        before="after",
    )
    queued_with: str = key("", permission=NONE)
    percent: int = key(0, permission=NONE, read=WholeNumber(1, values.MAX_PERCENT))
    """A resolution that was given as a percentage."""
    cameras: tuple[str, ...] = key(
        (),
        "Submit a job for each of these cameras. Camera markers are then ignored. In a batch, -o and --movie take {camera}, "
        "{scene} and {layer}.",
        NONE,
        metavar="A,B|all",
        repeats=True,
        before="engine",
    )
    """Each item is a name or a list of names. Only the file can tell whether a comma is part of a name."""
    scene_names: tuple[str, ...] = key(
        (),
        "Submit a job for each of these scenes.",
        NONE,
        metavar="A,B|all",
        flag="scenes",
        repeats=True,
        before="engine",
    )
    each_view_layer: bool = key(
        False,
        "Submit a job for each view layer that is rendered, or for each --view-layer.",
        NONE,
        before="engine",
    )
    own_folder: bool = key(False, permission=NONE)
    """With `scene_output`, write into a subfolder that is named after the job."""
    libraries: tuple[str, ...] = key((), repeats=True)
    """The artist's library folders (`mesh/jobs/files/libraries.py`). It has no permission, so watched folders and uploads cannot set it."""
    compare_bytes: bool = key(
        False,
        "With --update, count every save of a .blend as a change. Default: only changes that can reach the picture count.",
        NONE,
        before="skip_existing",
    )
    film: FilmPlace | None = key(None, permission=NONE)
    """The entry of a job file that it was read from. It places the shot in its film, also after the request has waited."""
    colorspace: OutputSpace | None = key(
        None,
        "The colour space of the movie or the package. pq, pq-p3 and hlg are HDR, and source keeps that of the frames. "
        "Default: rec709, to which HDR is tone-mapped. A DCP keeps P3.",
        NONE,
        read=OneOf(OutputSpace),
        before="source_colorspace",
    )

    OMITTED_IF_EMPTY = ("libraries", "compare_bytes", "film", "colorspace")

    @property
    def is_batch(self) -> bool:
        return bool(self.cameras or self.scene_names or self.each_view_layer)

    def without_movie(self) -> JobSpec:
        return replace(self, movie=None, preset=None, burn_in=False)._without_unused()

    def without_package(self) -> JobSpec:
        return replace(self, dcp=None, imf=None, package=())._without_unused()

    def _without_unused(self) -> JobSpec:
        if self.movie is not None or self.has_package:
            return self
        return replace(self, **{one.name: one.default for one in fields(self) if one.name in SHARED})  # type: ignore[arg-type]

    @property
    def has_package(self) -> bool:
        return (self.dcp, self.imf) != (None, None)

    @property
    def detaches(self) -> bool:
        """Whether the caller leaves once the jobs are submitted."""
        return self.detach or self.deliver

    @property
    def checks_out(self) -> bool:
        return (self.git, self.svn, self.rev) != (None, None, None)

    @property
    def scenes(self) -> list[Path]:
        """The paths of `files`, unless they are checked out."""
        return [Path(self.folder, file) for file in self.files]


def is_built_in_config(name: str, value: object) -> bool:
    """Whether the value of a field is an OpenColorIO configuration that is no file."""
    return name == "ocio" and OcioView(str(value)).is_built_in
