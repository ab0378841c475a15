"""Reads and writes the VERDICT register, in which a job's submitter reports what its receipts say about the job.

The register's number is 1 if the job has lost files. Its words are the next version of the shot, and the cause and the name of
the job that outdates it. Each may be empty. Without a cause, the last word is a `Doubt`. Releases up to 0.5.0 ignore it there, and
would refuse a fourth word.
"""

from __future__ import annotations

import re
from enum import StrEnum
from functools import lru_cache
from typing import NamedTuple

from mesh.model.ids import JobId, NodeId
from mesh.model.verdict import Doubt
from mesh.sched.ledger.edits import Edits
from mesh.wire.jobs import EditName


class Cause(StrEnum):
    REPLACED = "replaced"
    """The job whose results it reads was resubmitted."""
    CHANGED = "changed"
    """A job whose files it has read, or that it comes after, was rendered again."""
    INHERITED = "inherited"
    """Such a job is outdated."""


class SubmitterFindings(NamedTuple):
    lost_files: bool = False
    newer: JobId | None = None
    cause: Cause | None = None
    name: str = ""
    doubt: Doubt | None = None

    @property
    def words(self) -> tuple[str, str, str]:
        last = self.name if self.cause else str(self.doubt or "")
        return self.newer.hex() if self.newer else "", str(self.cause or ""), last


_NOTHING = SubmitterFindings()


def findings_in(edits: Edits, submitter: NodeId) -> SubmitterFindings:
    edit = edits.get(EditName.VERDICT)
    return _read(edit.number, edit.words) if edit is not None and edit.author == submitter else _NOTHING


@lru_cache(maxsize=4096)
def _read(number: int, words: tuple[str, ...]) -> SubmitterFindings:
    """Decode the register. An unknown cause from a later release is read as CHANGED, so that the job still counts as
    outdated."""
    newer, cause, name = (*words, "", "", "")[:3]
    return SubmitterFindings(
        bool(number),
        JobId(bytes.fromhex(newer)) if re.fullmatch("[0-9a-f]{64}", newer) else None,
        (Cause.INHERITED if cause == Cause.INHERITED else Cause.CHANGED) if cause else None,
        name if cause else "",
        Doubt(name) if not cause and name in tuple(Doubt) else None,
    )
