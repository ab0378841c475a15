"""Frames that are rendered, and whose pixels are not on this machine: on their way to it, not to be had at the moment, or none."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from mesh.control.errors import DownloadBroken, RefusedByNode
from mesh.engines.writer_client import PayloadUseless
from mesh.errors import MeshError
from mesh.model.frames import frames_in_words

_AT_ONCE = 4
"""Frames that are on their way at one time."""


@dataclass(slots=True)
class Outstanding:
    coming: dict[int, MeshError] = field(default_factory=dict)
    """From where each is on its way."""
    held: dict[int, MeshError] = field(default_factory=dict)
    """Why each could not be had when it was last asked for."""

    def turns(self, frames: Iterable[int]) -> Iterator[int]:
        """In which order to ask for `frames`: those last that could not be had, and no more while enough are on their way."""
        for frame in sorted(frames, key=lambda frame: (frame in self.held, frame not in self.coming, frame)):
            if frame in self.coming or len(self.coming) < _AT_ONCE:
                yield frame

    def note(self, frame: int, error: MeshError) -> None:
        """What came of asking for it. Raises `error` where it is about something else."""
        self.forget(frame)
        if isinstance(error, RefusedByNode) and error.details["kind"] in (
            "BlobOnItsWay",
            "BlobWaitsForHours",
        ):
            self.coming[frame] = error
        elif isinstance(error, DownloadBroken | PayloadUseless) or error.details["kind"] == "BlobUnavailable":
            self.held[frame] = error
        else:
            raise error

    def forget(self, frame: int) -> None:
        self.coming.pop(frame, None)
        self.held.pop(frame, None)

    def words(self, left: float | None) -> str:
        """What is waited for, and from whom; empty where nothing is. `left`: seconds after which it is given up."""
        if not self.held:
            return str(next(iter(self.coming.values()), ""))
        (_, reason), *others = self.held.items()
        same = f" The same goes for {frames_in_words(frame for frame, _ in others)}." if others else ""
        until = "" if left is None else f" This is tried for {max(0.0, left):.0f} s more."
        return f"{reason}{same}{until}"
