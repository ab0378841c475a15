"""The state of every frame of a job, as a stream of changes that any number of clients follow with a cursor.

A sheet stores no tiles and nothing about its clients. The ledger lists the frames that have changed, the sheet lists those
whose flags have changed, and a cursor is a position in both lists. A request therefore costs as much as the changes that
it returns.
"""

from __future__ import annotations

import re
import secrets
from collections.abc import Callable, Iterator, Mapping, Sequence

from mesh.lazy.dataclasses import dataclass
from mesh.model.frames import FrameSet, format_frames
from mesh.model.ids import NodeId
from mesh.model.job_machines import BuildFrames
from mesh.model.previews import FrameFlag, FrameTile, ImageStatistics, TileState
from mesh.node.previews.flags import colour_flag, flags_around
from mesh.sched.frame_ledger import FinishedFrame, FrameLedger
from mesh.wire.ledger import ThumbnailFact

MAX_CHANGES = 1000
"""The changes of each list that one response covers."""


@dataclass(frozen=True, slots=True)
class SheetChanges:
    cursor: str
    reset: bool
    more: bool
    tiles: tuple[FrameTile, ...]


class Sheet:
    def __init__(
        self, ledger: FrameLedger, frames: Sequence[int], name: Callable[[NodeId], str], build: str = ""
    ) -> None:
        """`name` returns a node's name. `build` is the job's own build if it mixes builds, and otherwise empty."""
        self.ledger = ledger
        self._frames = FrameSet.of(frames)
        self._name = name
        self._token = secrets.token_hex(4)
        """Tells this sheet's cursors from those of an earlier run of the node."""
        self._thumbnails: dict[int, tuple[NodeId, ThumbnailFact]] = {}
        self._statistics: dict[int, ImageStatistics] = {}
        """By the frame's index in the job."""
        self._flags: dict[int, FrameFlag] = {}
        self._reflagged: list[int] = []
        self._thumbnails_read = 0
        self._rerenders = ledger.rerenders
        self._latest: tuple[int, tuple[int, str] | None] = (0, None)
        self._build = build
        self._frames_by_build: dict[str, set[int]] = {}
        self._builds: tuple[int, tuple[BuildFrames, ...]] = (0, ())

    @property
    def flags(self) -> Mapping[int, FrameFlag]:
        """The flagged frames."""
        self._update()
        return self._flags

    def plain_frames(self) -> Iterator[int]:
        """Yield the frames that were measured, and are neither black nor magenta."""
        self._update()
        return (frame for frame, (_, fact) in self._thumbnails.items() if not colour_flag(fact.statistics))

    def latest(self) -> tuple[int, str] | None:
        """Return the number and version of the frame that was finished last."""
        seen, latest = self._latest
        if seen != len(self.ledger.changes):
            frame = self.ledger.last_done()
            if frame is None and latest is not None:
                frame = latest[0]
            finished = None if frame is None else self.ledger.finished(frame)
            latest = None if finished is None else (finished.frame, finished.version)
            self._latest = len(self.ledger.changes), latest
        return latest

    def builds(self) -> tuple[BuildFrames, ...]:
        """Return the frames that each build has rendered, if the job mixes builds."""
        seen, builds = self._builds
        if self._build and (changed := set(self.ledger.changes[seen:])):
            for frames in self._frames_by_build.values():
                frames.difference_update(changed)
            for frame in changed:
                for build in self._builds_of(frame):
                    self._frames_by_build.setdefault(build, set()).add(frame)
            builds = tuple(
                BuildFrames(build, format_frames(sorted(frames)), len(frames))
                for build, frames in sorted(self._frames_by_build.items())
                if frames
            )
            self._builds = len(self.ledger.changes), builds
        return builds

    def _builds_of(self, frame: int) -> tuple[str, ...]:
        return tuple(sorted({one or self._build for one in self.ledger.builds(frame)})) if self._build else ()

    def thumbnail(self, frame: FinishedFrame) -> tuple[NodeId, ThumbnailFact] | None:
        """Return the ledger's entry about the frame's thumbnail with its author, if it is of this version."""
        self._update()
        found = self._thumbnails.get(frame.frame)
        return found if found and found[1].version == frame.version else None

    def changes(self, cursor: str) -> SheetChanges:
        """Return the tiles that have changed since `cursor`. A cursor that this sheet did not issue starts over."""
        self._update()
        match = re.fullmatch(rf"{self._token}-([0-9]{{1,12}})-([0-9]{{1,12}})", cursor)
        # Tiles carry their current flags, so a new client can skip the earlier changes of flags.
        state_at, flag_at = (int(match[1]), int(match[2])) if match else (0, len(self._reflagged))
        states = self.ledger.changes[state_at : state_at + MAX_CHANGES]
        flags = self._reflagged[flag_at : flag_at + MAX_CHANGES]
        state_at, flag_at = state_at + len(states), flag_at + len(flags)
        tiles = map(self._tile, dict.fromkeys((*states, *flags)))
        return SheetChanges(
            cursor=f"{self._token}-{state_at}-{flag_at}",
            reset=not match,
            more=state_at < len(self.ledger.changes) or flag_at < len(self._reflagged),
            tiles=tuple(tile for tile in tiles if match or tile.state is not TileState.WAITING),
        )

    def _tile(self, frame: int) -> FrameTile:
        finished = self.ledger.finished(frame)
        if finished is None:
            state = TileState.FAILED if self.ledger.has_failed(frame) else TileState.WAITING
            return FrameTile(frame, state, "", (), (), 0.0, ())
        flags = (self._flags[frame],) if frame in self._flags else ()
        nodes = tuple(map(self._name, finished.nodes))
        phases = tuple(round(seconds, 3) for seconds in finished.phases)
        unchanged, change = self.ledger.reuse(frame)
        return FrameTile(
            frame,
            TileState.DONE,
            finished.version,
            flags,
            nodes,
            sum(phases),
            phases,
            builds=self._builds_of(frame),
            unchanged=unchanged,
            change=change,
        )

    def _update(self) -> None:
        """Read the ledger's new thumbnails, and drop those of frames that are being rendered again."""
        ledger, changed = self.ledger, []
        if self._rerenders is not ledger.rerenders:
            self._rerenders = ledger.rerenders
            for frame, (_, fact) in list(self._thumbnails.items()):
                if fact.epoch < ledger.rerenders.epoch(frame):
                    changed.append(self._frames.place(frame))
                    del self._thumbnails[frame], self._statistics[changed[-1]]
        for entry in ledger.thumbnails[self._thumbnails_read :]:
            fact = entry[1]
            if fact.frame in self._frames and fact.epoch >= ledger.rerenders.epoch(fact.frame):
                changed.append(self._frames.place(fact.frame))
                self._thumbnails[fact.frame], self._statistics[changed[-1]] = entry, fact.statistics
        self._thumbnails_read = len(ledger.thumbnails)
        if changed:
            self._reflag(changed)

    def _reflag(self, changed: list[int]) -> None:
        for index, flag in flags_around(self._statistics, changed).items():
            if 0 <= index < len(self._frames) and self._flags.get(frame := self._frames[index]) is not flag:
                self._reflagged.append(frame)
                if flag is None:
                    del self._flags[frame]
                else:
                    self._flags[frame] = flag
