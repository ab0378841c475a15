"""What a folder's watcher and its node tell each other about the shots of a job file that have to wait."""

from __future__ import annotations

from mesh.api.bodies.core import PendingRequest
from mesh.api.bodies.edits import RequestEdits
from mesh.lazy.dataclasses import dataclass
from mesh.model.requests import BlockerKind


@dataclass(frozen=True, slots=True)
class HeldShot:
    key: str
    """Identifies the shot within its job file."""
    request: PendingRequest
    """It is only listed. The node never plans it."""
    blocker: BlockerKind
    message: str
    cause: str = ""
    """Refines `blocker`, as in `absent-drive`. The node ignores one that it does not know."""
    mount: str = ""
    """The mount point of the drive that is the cause."""


@dataclass(frozen=True, slots=True)
class ReleasedShot:
    key: str
    jobs: tuple[str, ...]
    """The IDs of the jobs that write its files. There are none if it is up to date."""


@dataclass(frozen=True, slots=True)
class WatchReport:
    """The result of an attempt at a job file. The node forgets the file's other waiting shots."""

    file: str
    held: tuple[HeldShot, ...] = ()
    released: tuple[ReleasedShot, ...] = ()
    starts_afresh: bool = False
    """The file has been saved again or taken over, so the node also forgets the shots that were cancelled or deleted."""
    is_refused: bool = False
    """The file has errors. Its shots stay listed with their edits until it is fixed."""
    is_missing: bool = False
    """The file has gone, perhaps only for a moment. The shots that were edited, cancelled or deleted are remembered."""


@dataclass(frozen=True, slots=True)
class WatchedShot:
    file: str
    key: str
    request: PendingRequest
    edits: RequestEdits
    is_stopped: bool
    """Whether it was cancelled or deleted."""


@dataclass(frozen=True, slots=True)
class WatchedShots:
    shots: tuple[WatchedShot, ...]
