"""The nodes that are barred from a job because of failed units or incorrect results."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId


@dataclass(slots=True)
class Barred:
    """Written by `trust`."""

    blocked: frozenset[NodeId] = frozenset()
    """Too many of the job's units failed on them."""
    banned: frozenset[NodeId] = frozenset()
    """They published incorrect results, of this job or another."""
