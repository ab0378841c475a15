"""The state machine that tracks whether a job is over on this node. `lifecycle.py` advances it after each change to
the job."""

from __future__ import annotations

from dataclasses import field
from enum import Enum

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId


class EndState(Enum):
    OPEN = "open"
    AWAY = "away"
    """Everything is rendered, but some results are only on offline nodes and may have to be rendered again."""
    COMPLETE = "complete"
    CANCELLED = "cancelled"


class JobCondition(Enum):
    """The input of the state machine: the job's current condition, according to the ledger and edits or to a keeper's
    summary."""

    MISSING = "something is missing"
    OUT_OF_REACH = "a part is out of reach"
    COMPLETE = "all is there"
    CANCELLED = "cancelled"


_S, _F = EndState, JobCondition
TRANSITIONS: dict[tuple[EndState, JobCondition], EndState] = {
    (_S.OPEN, _F.MISSING): _S.OPEN,
    (_S.OPEN, _F.OUT_OF_REACH): _S.AWAY,
    (_S.OPEN, _F.COMPLETE): _S.COMPLETE,
    (_S.OPEN, _F.CANCELLED): _S.CANCELLED,
    (_S.AWAY, _F.MISSING): _S.OPEN,
    (_S.AWAY, _F.OUT_OF_REACH): _S.AWAY,
    (_S.AWAY, _F.COMPLETE): _S.COMPLETE,
    (_S.AWAY, _F.CANCELLED): _S.CANCELLED,
    (_S.COMPLETE, _F.MISSING): _S.OPEN,  # after a retry, or if results were rejected or lost
    (_S.COMPLETE, _F.OUT_OF_REACH): _S.COMPLETE,  # the holders may have been switched off
    (_S.COMPLETE, _F.COMPLETE): _S.COMPLETE,
    (_S.COMPLETE, _F.CANCELLED): _S.CANCELLED,
    (_S.CANCELLED, _F.MISSING): _S.OPEN,
    (_S.CANCELLED, _F.OUT_OF_REACH): _S.AWAY,
    (_S.CANCELLED, _F.COMPLETE): _S.COMPLETE,
    (_S.CANCELLED, _F.CANCELLED): _S.CANCELLED,
}


@dataclass(slots=True)
class JobEndRecord:
    """Whether and when the job ended. Written by `lifecycle`."""

    state: EndState = EndState.OPEN
    unix_ms: int | None = None
    """When the job ended, as stored on disk. While the state is OPEN, it is a time that an earlier process run stored
    and that nothing has contradicted yet."""
    forgotten: bool = False
    """Other nodes report that the job ended while this node was offline, and that they have forgotten it. The work
    that seems missing here is not rendered unless a user retries the job."""
    forgotten_by: dict[NodeId, None] = field(default_factory=dict)
    """The nodes that have reported that."""

    def restore(self, unix_ms: int, *, forgotten: bool = False) -> None:
        self.unix_ms, self.forgotten = unix_ms, forgotten
