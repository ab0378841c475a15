"""The inputs of a job that processes the results of another job, such as one that encodes a movie."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import Range
from mesh.model.extensible import Extensible, added
from mesh.model.features import Feature
from mesh.model.frames import FrameSet, are_few, few_ranges, format_frames
from mesh.model.ids import JobId
from mesh.model.rerenders import Rerender
from mesh.model.traits import MAX_PIECES, Picture


@dataclass(frozen=True, slots=True)
class Inputs(Extensible):
    """Divides frames of a source job into groups. The job that reads them has one frame for each group, numbered from 1.
    These frames are called units here, because they are never split. With a `window`, the job keeps its own frame numbers."""

    job: JobId
    """The source job."""
    frames: Sequence[int]
    """The source frames that are read."""
    picture: Picture
    """The format of the source's results, which a renderer needs to decode them."""
    group: Annotated[int, Range(1, MAX_PIECES)] = 1
    """How many consecutive source frames one unit reads. The last unit may read fewer."""
    window: Annotated[int, Range(0, MAX_PIECES // 2 - 1)] | None = added(None, Feature.BAKES)
    """If set, there are no groups. Unit n reads the source frames from n - window to n + window."""
    dedicated: bool = added(False, Feature.BAKES)
    """The source was submitted for its readers. They fail if it fails, and if it is unlisted it is cancelled with the last."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "frames", FrameSet.of(self.frames))

    @property
    def units(self) -> range:
        return range(1, 1 + -(-len(self.frames) // self.group))

    def frames_of(self, unit: int) -> Sequence[int]:
        """Return the source frames of a unit, or none if there is no such unit."""
        if self.window is not None:
            frames = FrameSet.of(self.frames)
            return frames[frames.before(unit - self.window) : frames.before(unit + self.window + 1)]
        return self.frames[(unit - 1) * self.group : unit * self.group] if unit > 0 else ()

    def units_reading(self, frame: int) -> Sequence[int]:
        """The inverse of `frames_of`. With a `window`, the job need not have all of these units."""
        if frame not in self.frames:
            return ()
        if self.window is not None:
            return self.frames_of(frame)
        return (FrameSet.of(self.frames).before(frame) // self.group + 1,)

    def fits(self, units: Sequence[int]) -> bool:
        """Return whether a job with these frames can read these inputs."""
        if self.window is None:
            return tuple(units) == tuple(self.units)
        return all(unit in self.frames for unit in units)

    def inherited(self, requests: Iterable[Rerender]) -> tuple[Rerender, ...]:
        """Translate the source's rerender requests into requests for the units that read those frames."""
        found = ((self._units_of(few_ranges(one.frames)), one.epoch) for one in requests)
        return tuple(Rerender(units, epoch) for units, epoch in found if units)

    def _units_of(self, ranges: Iterable[range]) -> str:
        frames, units = FrameSet.of(self.frames), set[int]()
        for each in ranges:
            for row in [each] if each.step == 1 else (range(frame, frame + 1) for frame in each):
                margin = self.window or 0
                start, stop = frames.before(row.start - margin), frames.before(row.stop + margin)
                if self.window is not None:
                    units.update(frames[start:stop])
                elif start < stop:
                    units.update(range(start // self.group + 1, (stop - 1) // self.group + 2))
        named = FrameSet.of(units)
        # A set that is too scattered would be read as empty. Redoing the units in between is harmless.
        return format_frames(named) if are_few(named.ranges()) else f"{named[0]}-{named[-1]}"
