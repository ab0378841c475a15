"""The state of one attempt to render a unit on this node."""

from __future__ import annotations

from functools import partial

from mesh.engines.hosting.hosts import ALONE, Sharing
from mesh.engines.work import FinishSums, SumSamples
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, JobId
from mesh.model.units import Unit
from mesh.wire.effects import Attempt, RenderFailed


@dataclass(slots=True)
class RunningAttempt:
    attempt: Attempt
    job: JobId
    unit: Unit
    scene: Digest
    limit: int
    """The end of the unit, which a Shorten effect can lower."""
    of_frame: int
    """The number of positions in a whole frame."""
    started: bool = False
    """Whether the engine has the unit. Until then, its scene is being unpacked."""
    sharing: Sharing = ALONE
    card_count: int = 0
    """As in `EngineHosts.device_count`, or 0 if it has fallen back to the processor."""
    may_fall_back: bool = False
    """It is on a graphics card, but its job also allows the processor."""
    may_share_card: bool = False
    """A live view may have been on its graphics card too."""
    is_rendered: bool = False
    unpack_seconds: float = 0.0
    log: Digest | None = None
    has_all_parts: bool = True
    work: SumSamples | FinishSums | None = None
    build: str = ""
    """The build that renders it, if that is not the manifest's."""
    parts: Digest | None = None
    """As in `FrameReuse`."""

    @property
    def failed(self) -> partial[RenderFailed]:
        return partial(RenderFailed, self.job, self.unit, self.attempt)
