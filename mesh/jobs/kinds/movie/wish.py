"""A user's request for a movie, and the checks that come before any work starts."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import field, replace
from fractions import Fraction
from pathlib import Path

from mesh.engines.contract import NoBuild
from mesh.errors import ExitCode, MeshError, Mistakes, marked
from mesh.jobs.kinds.movie.colors import check_colors, color_notes
from mesh.jobs.kinds.movie.sources import FrameSource
from mesh.jobs.kinds.movie.subtitles import SubtitlePlan, place_tracks
from mesh.jobs.results.outputs import OutputPattern, UnwritableFolder, work_folder
from mesh.lazy.dataclasses import dataclass
from mesh.media.codecs import HOW_TO_INSTALL, Container, codec_version
from mesh.media.description import NO_OVERRIDES, SourceOverrides
from mesh.media.output_spaces import OutputSpace
from mesh.media.settings import MovieSettings, ViewTransform, check_size, settings_for
from mesh.media.sound.plans import SoundPlan, SoundRequest, SoundSpan
from mesh.media.subtitles.errors import BadSubtitles
from mesh.media.subtitles.reading import read_tracks
from mesh.media.subtitles.request import NO_SUBTITLES, SubtitleReader, SubtitleRequest, SubtitleUse
from mesh.model.look import Look


class UnwritableMovieFolder(UnwritableFolder):
    """The folder {folder} cannot be written to: {reason}. Choose another place for the movie {name}."""

    kind = "UnwritableFolder"


class BadMovie(MeshError):
    """The movie {file} cannot be made: {reason}."""

    kind = "BadMovie"
    exit_code = ExitCode.USAGE


class MovieExists(BadMovie):
    """The movie {file} cannot be made: {reason}."""

    kind = "BadMovie"

    def __init__(self, file: object, *, has_update: bool = False) -> None:
        """`has_update` says whether the command has that option."""
        advice: str = marked("Add --overwrite to replace it")
        if has_update:
            advice = marked("Add --update to replace it if it is stale, or --overwrite to replace it anyway")
        super().__init__(file=file, reason="it already exists. " + advice)


class NoEncoder(MeshError):
    """The movie {file} cannot be made, because this machine has no PyAV{detail}. {remedy}"""

    kind = "NoEncoder"

    def __init__(self, file: object, remedy: str = HOW_TO_INSTALL, detail: str = "") -> None:
        super().__init__(file=file, remedy=remedy, detail=detail)


@contextmanager
def finding_encoder(file: object) -> Iterator[None]:
    """Surrounds the choice of the movie engine's build. Raises NoEncoder if installing PyAV here would help."""
    try:
        yield
    except NoBuild:
        if codec_version():
            raise
        raise NoEncoder(file, detail=", and no other machine of the farm encodes movies") from None


@dataclass(frozen=True, slots=True)
class MovieWish:
    output: Path
    preset: str | None = None
    rate: Fraction | None = None
    """None selects the frame rate of the source."""
    sound: SoundRequest | None = None
    burn_in: bool = False
    overwrite: bool = False
    deliver: bool = True
    """If not, the movie stays on the farm, and `output` only names it."""
    segment: int = 24
    settings: MovieSettings | None = None
    """Replaces `preset` and `rate`."""
    overrides: SourceOverrides = NO_OVERRIDES
    look: Look = field(default_factory=Look)
    """For frames of the built-in renderer."""
    within: str = ""
    """See `Destination.within`."""
    sound_plan: SoundPlan | None = None
    """It is set by `checked_movie`."""
    frame_file: str = ""
    """See `MovieOptions.frame_file`."""
    timed_text: SubtitleRequest = NO_SUBTITLES
    subtitle_plan: SubtitlePlan = field(default_factory=SubtitlePlan)
    """It is set by `checked_movie`, or holds the tracks of a package."""
    is_sound_fitted: bool = False
    """The renderer has mixed the sound for exactly these frames, so it can be encoded without a plan."""
    update: bool = False
    """See `Destination.update`."""
    colorspace: OutputSpace | None = None
    scene_view: ViewTransform | None = None
    """See `FrameSource.for_display`."""

    def settings_of(self, source: FrameSource) -> MovieSettings:
        return self.settings or settings_for(
            self.output, self.preset, self.rate or source.rate or Fraction(24), self.colorspace
        )

    def as_read(self, source: FrameSource) -> FrameSource:
        """Return the source with this movie's overrides and display. Raises BadOverride and NoMovieFrames."""
        return source.overridden(self.overrides).for_display(self.scene_view)

    def color_notes(self, source: FrameSource) -> tuple[str, ...]:
        return color_notes(self.as_read(source), self.settings_of(source), self.look)

    @property
    def warnings(self) -> tuple[str, ...]:
        """Those about the sound and the subtitles, once `checked_movie` has planned them."""
        return (*(self.sound_plan.warnings if self.sound_plan else ()), *self.subtitle_plan.warnings)


SoundCheck = Callable[[SoundRequest, SoundSpan], SoundPlan]
"""Reads the files of a request, and raises an error unless they hold sound for these frames."""


def check_sound_here(request: SoundRequest, span: SoundSpan) -> SoundPlan:
    """The `SoundCheck` of a process that may load PyAV."""
    from mesh.media.sound.planning import plan_sound

    return plan_sound(request, span)


def checked_movie(
    source: FrameSource,
    wish: MovieWish,
    check_sound: SoundCheck = check_sound_here,
    read_subtitles: SubtitleReader = read_tracks,
    *,
    probes_folder: bool = True,
) -> MovieWish:
    """Like `check_movie`, but also plan the sound and the subtitles, unless that has been done. Raises NoEncoder."""
    settings = check_movie(source, wish, probes_folder=probes_folder)
    if wish.timed_text and not wish.subtitle_plan.tracks:
        tracks = read_subtitles(wish.timed_text, SubtitleUse.MOVIE)
        timed_for = source.rate if source.package and source.rate else settings.rate
        wish = replace(wish, subtitle_plan=place_tracks(tracks, wish.timed_text, source, timed_for))
    if wish.sound is None or wish.sound_plan is not None:
        return wish
    if not codec_version():
        if wish.is_sound_fitted:
            return wish
        raise NoEncoder(wish.output, detail=" to check the sound with")
    return replace(wish, sound_plan=check_sound(wish.sound, source.span(settings.rate)))


def check_movie(source: FrameSource, wish: MovieWish, *, probes_folder: bool = True) -> MovieSettings:
    """Return the settings of the movie. Raises every validation error together.

    If it `probes_folder`, it writes to the output folder for a moment, to prove that it can.
    """
    mistakes, rate = Mistakes(), wish.rate or source.rate
    with mistakes:
        # A scene's own movie follows its frame step, as it does in Blender.
        source.overridden(wish.overrides).check(may_step=wish.settings is not None)
    if wish.deliver:
        with mistakes:
            _check_output(wish, probes_folder=probes_folder)
    if wish.look.ocio is not None and not wish.look.ocio.is_built_in and not source.config_files:
        reason: str = marked(
            "other nodes cannot read the --ocio file. Collect the frames as EXR, and encode their folder"
        )
        mistakes.add(BadMovie(file=wish.output, reason=reason))
    if rate is None and wish.settings is None:
        reason = marked(
            "the frame rate of {name} is not known. Specify it {@with-fps:with --fps}", name=source.name
        )
        mistakes.add(BadMovie(file=wish.output, reason=reason))
    with mistakes:
        settings = wish.settings_of(source)
        check_size(settings, *source.size)
        check_colors(
            replace(source, overrides=wish.overrides).for_display(wish.scene_view), settings, wish.look
        )
        if wish.timed_text and settings.container is Container.AVI:
            raise BadSubtitles(reason="an AVI file cannot hold them. Write an .mp4 or .mkv file")
    mistakes.tell()
    return settings


def _check_output(wish: MovieWish, *, probes_folder: bool) -> None:
    file = wish.output
    if "#" in file.name or file.is_dir():
        raise BadMovie(file=file, reason="its name must not be a folder or contain #. Choose another")
    if file.exists() and not (wish.overwrite or wish.update):
        raise MovieExists(file)
    if probes_folder:
        try:
            with work_folder(OutputPattern(file.parent, file.stem, (file.suffix,))):
                pass
        except UnwritableFolder as error:
            raise UnwritableMovieFolder(name=file.name, **error.details) from error
