"""Frames that are rendered, and whose pixels are not on this machine: on their way to it, not to be had at the moment, or none."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import field

from mesh.api.errors import DownloadBroken, RefusedByNode
from mesh.engines.output.writer_client import FileInUse, PayloadUseless
from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.model.frames import frames_in_words

_AT_ONCE = 4
"""Frames that are on their way at one time."""


@dataclass(slots=True)
class Outstanding:
    coming: dict[int, MeshError] = field(default_factory=dict)
    """From where each is on its way."""
    off_hours: dict[int, MeshError] = field(default_factory=dict)
    """Where each waits for the hours of a link, which may be all day: it takes no other's turn."""
    held: dict[int, MeshError] = field(default_factory=dict)
    """Why each could not be had, or its file not be replaced, when it was last tried."""
    lost: dict[int, None] = field(default_factory=dict)
    """Those that could not be had, and that no longer count as rendered."""
    _put_off: dict[int, int] = field(default_factory=dict)
    """When each that is held or waits was asked for, by the count of `_asked`."""
    _asked: int = 0

    @property
    def expected(self) -> bool:
        """Whether any will come by itself."""
        return bool(self.coming or self.off_hours)

    def turns(self, frames: Iterable[int]) -> Iterator[int]:
        """In which order to ask for `frames`: those last and by turns that could not be had, and no more while enough are on
        their way."""
        for frame in sorted(
            frames, key=lambda frame: (self._put_off.get(frame, 0), frame not in self.coming, frame)
        ):
            if frame in self.coming or len(self.coming) < _AT_ONCE:
                yield frame

    def note(self, frame: int, error: MeshError) -> None:
        """What came of asking for it. Raises `error` where it is about something else."""
        self.forget(frame)
        kind = error.details["kind"] if isinstance(error, RefusedByNode) else ""
        if kind == "BlobOnItsWay":
            self.coming[frame] = error
            return
        if kind == "BlobWaitsForHours":
            self.off_hours[frame] = error
        elif kind == "BlobUnavailable" or isinstance(error, DownloadBroken | PayloadUseless | FileInUse):
            self.held[frame] = error
        else:
            raise error
        self._asked += 1
        self._put_off[frame] = self._asked

    def file_in_use(self) -> FileInUse | None:
        return next((error for error in self.held.values() if isinstance(error, FileInUse)), None)

    def withdraw(self, frame: int) -> None:
        """The frame has no complete results any more."""
        was_missed = frame in self.held or frame in self.lost
        self.forget(frame)
        if was_missed:
            self.lost[frame] = None

    def forget(self, frame: int) -> None:
        for frames in (self.coming, self.off_hours, self.held, self.lost, self._put_off):
            frames.pop(frame, None)

    @property
    def cause(self) -> str:
        """Changes when `words` reports something else, but not when its figures change."""
        if self.lost:
            return "lost"
        if self.held:
            return f"held {min(self.held)}"
        if self.coming:
            return "coming"
        return "off-hours" if self.off_hours else ""

    def words(self, left: float | None) -> str:
        """What is waited for, and from whom; empty where nothing is. `left`: seconds after which it is given up."""
        if self.lost:
            return f"No online machine has {frames_in_words(self.lost)} in its cache or as unchanged files, so that is rendered again."
        if not self.held:
            waiting = self.off_hours[min(self.off_hours)] if self.off_hours else ""
            return str(next(iter(self.coming.values()), waiting))
        (_, reason), *others = self.held.items()
        same = f" The same applies to {frames_in_words(frame for frame, _ in others)}." if others else ""
        until = "" if left is None else f" Retrying for another {max(0.0, left):.0f} s."
        return f"{reason}{same}{until}"
