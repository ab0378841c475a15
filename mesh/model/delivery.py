"""Where a job's frames are written, and how far that has come.

A frame is *rendered* when a node has its result, and *delivered* when its files are on the submitter's disk.
"""

from __future__ import annotations

from enum import StrEnum

from mesh.lazy.dataclasses import dataclass
from mesh.model.look import Look


class DeliveryState(StrEnum):
    NONE = "none"
    """No frame has been written, and the submitter's node is not going to write any."""
    PENDING = "pending"
    """The submitter's node writes the frames as they are rendered."""
    HELD = "held"
    """The submitter's node cannot write to the destination, and keeps trying."""
    PARTIAL = "partial"
    """Some frames have been written, and the node has no more to write."""
    REPLACED = "replaced"
    """Another job writes the remaining frames to the same files."""
    DELIVERED = "delivered"
    """Every frame has been written."""


UNDER_WAY = (DeliveryState.PENDING, DeliveryState.HELD)
"""The states in which the submitter's node still has frames to write."""


@dataclass(frozen=True, slots=True)
class Destination:
    """Where and how the frames of a job are written. It is stored on the submitting machine and never sent to other nodes."""

    output: str
    """An absolute path: a folder, or a file name pattern such as `/work/out/shot.####.exr`."""
    formats: tuple[str, ...] = ()
    """`exr`, `png` or both. Empty selects the default."""
    look: Look = Look()
    overwrite: bool = False
    """Replace files that already exist."""
    skip_existing: bool = False
    """Keep files that already exist, and count their frames as delivered."""
    deliver: bool = True
    """Whether the node writes the frames. If not, it only remembers the place."""
    frames: str = ""
    """The frames to write, as a frame set. Empty selects all."""
    within: str = ""
    """If set, nothing is written while a symbolic link in the output leads out of this folder."""
    beside: tuple[str, ...] = ()
    """The further files without which a frame is not complete, as in `Plan.beside`."""
    update: bool = False
    """Replace only the files that a version of the same shot has written, and that nobody has changed since."""


@dataclass(frozen=True, slots=True)
class Delivery:
    """What the submitter's node last reported to the other nodes about a job's delivery."""

    state: DeliveryState = DeliveryState.NONE
    frames: int = 0
    """The number of frames written."""
    unix_ms: int = 0
    """The time of the report."""
