"""The time that each node spent on a job before it could render. Only the job's history uses it."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.wire.ledger import SceneFact


@dataclass(frozen=True, slots=True)
class NodePhases:
    """In seconds."""

    queued: float | None = None
    transfer: float = 0.0
    load: float = 0.0

    def plus(self, fact: SceneFact | NodePhases) -> NodePhases:
        """The result does not depend on the order of the facts."""
        queued = min((seconds for seconds in (self.queued, fact.queued) if seconds is not None), default=None)
        return NodePhases(queued, self.transfer + fact.transfer, self.load + fact.load)
