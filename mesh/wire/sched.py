"""The type numbers of all messages between schedulers.

The messages are defined in `jobs.py`, `ledger.py`, `stealing.py`, `copies.py` and `trust.py`, by topic.
"""

from __future__ import annotations

from mesh.wire.base import Message
from mesh.wire.copies import (
    CopyParts,
    CopyPixels,
    CopyProgress,
    CopyScene,
    EvictionAllowed,
    EvictionRequest,
    PixelsCopied,
    SceneCopied,
)
from mesh.wire.jobs import JobEdits, JobForgotten, JobOffer, JobsChecksum, JobsKnown, JobWanted
from mesh.wire.ledger import JobSummary, LedgerDelta, LedgerPulse, LedgerVector
from mesh.wire.stealing import (
    AssignSeat,
    FinishFrame,
    GrantTaken,
    StealGrant,
    StealRefused,
    StealRequest,
    WorkAdopted,
    WorkHint,
    WorkReturned,
)
from mesh.wire.trust import Convictions

SCHED_MESSAGES: dict[int, type[Message]] = {
    40: JobOffer,
    41: JobEdits,
    42: JobsKnown,
    43: JobWanted,
    44: LedgerDelta,
    45: LedgerPulse,
    46: LedgerVector,
    47: JobSummary,
    48: StealRequest,
    49: StealGrant,
    50: StealRefused,
    51: GrantTaken,
    52: WorkReturned,
    53: CopyPixels,
    54: PixelsCopied,
    55: CopyScene,
    56: SceneCopied,
    57: WorkAdopted,
    60: Convictions,
    61: WorkHint,
    62: JobForgotten,
    63: FinishFrame,
    64: CopyParts,
    65: AssignSeat,
    66: EvictionRequest,
    67: EvictionAllowed,
    72: JobsChecksum,
    73: CopyProgress,
}
"""The scheduler has the numbers 40 to 79. They are never reused: 58 once notified a banned node, and 59
shared samples."""
