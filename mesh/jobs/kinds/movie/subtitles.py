"""Places subtitle tracks on the frames of a movie or a package."""

from __future__ import annotations

from fractions import Fraction

from mesh.errors import Mistakes, marked
from mesh.jobs.kinds.movie.sources import FrameSource
from mesh.lazy.dataclasses import dataclass
from mesh.media.subtitles.cues import MILLISECONDS, SubtitleTrack, Timeline, clock_time
from mesh.media.subtitles.errors import BadSubtitles
from mesh.media.subtitles.request import SubtitleRequest
from mesh.model.words import listed, plural


@dataclass(frozen=True, slots=True)
class SubtitlePlan:
    tracks: tuple[SubtitleTrack, ...] = ()
    """With all cues of their files, because a resubmitted shot may have other frames."""
    start: int = 0
    """The frame at which the files start."""
    rate: Fraction = Fraction(24)
    """The frame rate for which they are timed."""
    summary: str = ""
    warnings: tuple[str, ...] = ()

    def timeline(self, track: SubtitleTrack, first: int, last: int) -> Timeline:
        return track.timeline(self.rate, first - self.start, last - first + 1)


def place_tracks(
    tracks: tuple[SubtitleTrack, ...], request: SubtitleRequest, source: FrameSource, rate: Fraction
) -> SubtitlePlan:
    """The files are timed for the whole source, so --frames chooses a part of them too. Raises BadSubtitles."""
    if not tracks:
        return SubtitlePlan()
    chosen = source.frames[0], source.frames[-1]
    whole = source.whole or chosen
    start = whole[0] if request.subtitle_start is None else request.subtitle_start
    plan, mistakes = SubtitlePlan(tracks, start, rate), Mistakes()
    titles, warnings = list[str](), list[str]()
    for track in tracks:
        timeline = plan.timeline(track, *whole)
        inside, shown = len(timeline.cut(track.cues)), len(plan.timeline(track, *chosen).cut(track.cues))
        # Unless the user has placed the file, this means that it belongs to another timeline.
        if not inside and request.subtitle_start is None and request.has_files:
            mistakes.add(_elsewhere(track, timeline))
        font = f" in {track.font_name}" if track.font else ""
        titles.append(f"{track.title} ({plural(shown, 'cue')}{font})")
        warnings += (f"{track.name} " + note for note in track.notes)
        if outside := len(track.cues) - inside:
            warnings.append(f"{track.name} has {plural(outside, 'cue')} before or after the frames")
    mistakes.tell()
    summary = f"{listed(titles)}, with frame {start} at {clock_time(tracks[0].start / MILLISECONDS)}"
    return SubtitlePlan(tracks, start, rate, summary, tuple(dict.fromkeys(warnings)))


def _elsewhere(track: SubtitleTrack, frames: Timeline) -> BadSubtitles:
    first, last = track.cues[0].start / MILLISECONDS, max(cue.end for cue in track.cues) / MILLISECONDS
    times = (
        f"the cues of {track.name} run from {clock_time(first)} to {clock_time(last)}, but the frames from "
        f"{clock_time(frames.origin)} to {clock_time(frames.origin + frames.length / frames.rate)}"
    )
    return BadSubtitles(
        reason=marked(
            "{times}. {@subtitle-time:Give the time of the first frame with --subtitle-time}", times=times
        )
    )
