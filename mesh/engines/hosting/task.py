"""A host's record of a unit that waits for a renderer or for its result."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from mesh.engines.hosting.open_jobs import OpenJob
from mesh.engines.hosting.unit_output import UnitOutput
from mesh.engines.reuse import MAX_QUESTIONS, FindEarlier
from mesh.engines.work import SampleWork
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.model.manifest import Manifest
from mesh.model.units import Unit
from mesh.wire.effects import Attempt


@dataclass(eq=False, slots=True)
class Task:
    """A unit that was requested and has no result yet."""

    attempt: Attempt
    unit: Unit
    manifest: Manifest
    scene_dir: Path
    limit: int
    """The unit's stop, lowered by Shorten."""
    pieces: Sequence[Path]
    """Only for a post-processing unit: the files with the frame's pieces. They are deleted with the task."""
    submitter: NodeId | None = None
    """The node that signed the job."""
    work: SampleWork | None = None
    divisor: int = 1
    """As in `Sharing`."""
    job: OpenJob | None = None
    """The open job whose process has this task, or None while the task waits for one."""
    fraction: float | None = None
    """The completed fraction, or None if the renderer has not reported any progress."""
    patience: float | None = None
    """Set when the task is cancelled: the seconds that the renderer has to stop working on it."""
    question: FindEarlier | None = None
    """The renderer's request for an earlier result, while it is unanswered."""
    earlier: tuple[str, ...] = ()
    """For each answer, the name of the file that the renderer may have got with it."""
    kernel_seconds: float = 0.0
    """The time spent compiling kernels. Later units do without it, so it is not part of this one's time."""
    output: UnitOutput | None = None

    @property
    def may_ask(self) -> bool:
        return self.manifest.traits.reuses and not self.question and len(self.earlier) < MAX_QUESTIONS

    @property
    def silent(self) -> bool:
        """Whether the renderer may report no progress for a long time, as in an uncut frame, a sample or post-processing."""
        if self.work is not None:
            return True
        picture = self.manifest.picture
        done = self.unit.start + round((self.fraction or 0.0) * self.unit.size)
        if picture.has_last_step and done >= picture.grid.count:
            return True
        return not picture.bucket and self.fraction is None

    def accepts(self, done: Unit) -> bool:
        """Whether a result may cover `done`, which must be the beginning of the unit."""
        same_start = (done.frame, done.start) == (self.unit.frame, self.unit.start)
        return same_start and self.unit.start < done.stop <= self.unit.stop

    @property
    def stopping(self) -> bool:
        return self.patience is not None

    @property
    def target(self) -> str:
        """The name of the file that receives the rendered result."""
        return f"{self.attempt}.pixels"
