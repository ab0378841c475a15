"""The messages that spread bans of nodes that have returned incorrect results.

A ban (`Conviction`) carries its own evidence: the findings of the auditors that rendered the result again,
each signed by its auditor. Every receiver evaluates them itself (`mesh/sched/ledger/audit_votes.py`), and
need not trust the node that forwarded them.
"""

from __future__ import annotations

from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost
from mesh.model.ids import JobId, NodeId
from mesh.wire.base import Message
from mesh.wire.jobs import Edit
from mesh.wire.ledger import AuditFact

MAX_FINDINGS = 8
MAX_CONVICTIONS = 128
"""How many bans a node remembers, and sends in one message. Each takes at most about 2 KB."""


@dataclass(frozen=True, slots=True)
class Finding:
    auditor: NodeId
    fact: AuditFact


@dataclass(frozen=True, slots=True)
class Conviction:
    """All findings about one result, including those in the renderer's favour."""

    job: JobId
    submitter: NodeId
    """The job's submitter, who may lift the ban. The auditors' signatures cover it."""
    findings: Annotated[tuple[Finding, ...], AtMost(MAX_FINDINGS)]
    pardon: Edit | None = None
    """The edit with which a user has included the node in that job again. This lifts the ban for all
    jobs."""


@dataclass(frozen=True, slots=True)
class Convictions(Message):
    """All bans that the sender knows. The receiver verifies each one."""

    convictions: Annotated[tuple[Conviction, ...], AtMost(MAX_CONVICTIONS)]
