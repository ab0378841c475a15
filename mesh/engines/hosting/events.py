"""The events that an engine host reports to the node about its units."""

from __future__ import annotations

from dataclasses import field
from pathlib import Path

from mesh.engines.hosting.unit_output import UnitOutput
from mesh.engines.reuse import FindEarlier
from mesh.lazy.dataclasses import dataclass
from mesh.model.previews import NO_PHASES, UnitPhases
from mesh.model.reuse import FrameReuse
from mesh.model.units import Unit
from mesh.wire.effects import Attempt


@dataclass(frozen=True, slots=True)
class EngineProgress:
    attempt: Attempt
    fraction: float


@dataclass(frozen=True, slots=True)
class EngineWorking:
    """The unit's renderer is not asleep. The fields are those of `RenderWorking`."""

    attempt: Attempt
    kernel_seconds: float = 0.0
    is_progress: bool = False


@dataclass(frozen=True, slots=True)
class EngineDone:
    """A unit is finished. `payload` holds its bytes if it is small, or else a file that the receiver now
    owns."""

    attempt: Attempt
    unit: Unit
    payload: Path | bytes
    seconds: float
    load_seconds: float = 0.0
    """For the first unit after the scene was opened: the time spent starting the renderer and opening it."""
    log: bytes = b""
    phases: UnitPhases = NO_PHASES
    lineage: bytes = b""
    reuse: FrameReuse | None = None
    card: int = 0
    """The number of the graphics card, if the job uses several separately."""
    output: UnitOutput | None = field(default=None, compare=False, repr=False)
    """All that the renderer has printed for it. The end may still be on its way."""


@dataclass(frozen=True, slots=True)
class EngineFailed:
    attempt: Attempt
    reason: str
    log: str
    retryable: bool
    scene_needs: int = 0
    """The minimum memory in bytes that the scene needs, if opening it ran out of memory."""
    unit_needs: int = 0
    """The minimum memory in bytes that the unit needs, if rendering it ran out of memory."""
    missing: tuple[str, ...] = ()
    """Files that the scene needs and that were not uploaded, if that is why."""
    card_full: bool = False
    """It ran out of memory on a graphics card, on which no idle renderer and no earlier unit had left anything."""
    card: int = 0
    """As in `EngineDone`."""
    no_room: bool = False
    """This machine has too little disk space to open the scene."""
    timeout: int = 0
    """The frame timeout in seconds, if the unit was ended for exceeding it."""
    output: UnitOutput | None = field(default=None, compare=False, repr=False)
    """As in `EngineDone`."""


@dataclass(frozen=True, slots=True)
class EngineWarned:
    """A warning for users about a unit or the scene. Scene warnings are sent once each time it is opened."""

    attempt: Attempt
    sentence: str
    of_unit: bool = False
    """It arose while rendering, so the submitter cannot know of it yet."""


@dataclass(frozen=True, slots=True)
class EngineAsked:
    """The renderer waits for `EngineHost.offer_earlier`."""

    attempt: Attempt
    question: FindEarlier


EngineEvent = EngineAsked | EngineProgress | EngineWorking | EngineDone | EngineFailed | EngineWarned
