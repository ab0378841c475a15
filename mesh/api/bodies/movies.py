"""The requests and responses of the movie endpoints."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.media.description import NO_OVERRIDES, SourceOverrides
from mesh.media.output_spaces import OutputSpace
from mesh.media.subtitles.request import NO_SUBTITLES, SubtitleRequest
from mesh.model.ids import JobId
from mesh.model.look import Look


@dataclass(frozen=True, slots=True)
class MovieRequest:
    """A movie of a job's frames, which need not be rendered yet."""

    output: str = ""
    """An absolute path on the node's machine. Without it, the movie stays on the farm, from where you can download it."""
    preset: str = ""
    """As for `mesh encode --preset`. The default follows from the extension of `output`, or else is `review`."""
    fps: str = ""
    """A frame rate such as `23.976`. The default is the job's."""
    frames: str = ""
    """A frame set without gaps. The default is all frames."""
    burn_in: bool = False
    overwrite: bool = False
    look: Look = Look()
    """For frames of the built-in renderer."""
    sound: str = ""
    """The ID of an upload that is a sound file, or a zip of the stems of one mix. It is deleted once the movie is submitted."""
    source: SourceOverrides = NO_OVERRIDES
    """Replaces what the frames' tags say."""
    channel_order: str = ""
    """As for `mesh encode --channel-order`."""
    sound_start: int | None = None
    """The frame at which the sound starts."""
    timed_text: SubtitleRequest = NO_SUBTITLES
    """Subtitles and captions. The ID of an upload takes the place of each path, and it is deleted like that of the sound."""
    colorspace: OutputSpace | None = None
    """As for `mesh encode --colorspace`. The default is BT.709, to which HDR is tone-mapped."""

    OMITTED_IF_EMPTY = ("colorspace",)


@dataclass(frozen=True, slots=True)
class MovieJobs:
    segments: JobId
    """The job that encodes the segments."""
    movie: JobId
    """The job that joins them. The movie exists once it is done."""
