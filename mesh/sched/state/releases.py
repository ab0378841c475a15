"""Filters outgoing messages, so that they contain only what the receiver's release accepts.

Release 0.1.0 drops unknown fields, which breaks signatures, and closes the connection at an unknown enum value. It
is therefore sent nothing about jobs that need a feature, and only the edits and bans that it could have written
itself.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from mesh.model.extensible import features_of
from mesh.model.ids import JobId
from mesh.sched.state.job import Job
from mesh.wire.base import Message
from mesh.wire.jobs import UNSIGNED, JobEdits, JobOffer
from mesh.wire.trust import Convictions


def without_extensions(message: Message, jobs: Mapping[JobId, Job]) -> Message | None:
    """The part of `message` that 0.1.0 can read, or None if there is none."""
    match message:
        case JobOffer() | JobEdits():
            if message.job in jobs and jobs[message.job].features:
                return None
            return replace(message, edits=tuple(edit for edit in message.edits if not features_of(edit)))
        case Convictions():
            readable = tuple(ban for ban in message.convictions if not features_of(ban))
            return Convictions(readable)
        case _:
            return message


def without_unsigned(message: Message) -> Message | None:
    """Withholds jobs and edits that were migrated from data format 1 and are not signed yet. Any node would refuse them."""
    if isinstance(message, JobOffer) and message.signature == UNSIGNED:
        return None
    if isinstance(message, JobOffer | JobEdits):
        return replace(message, edits=tuple(edit for edit in message.edits if edit.proof != UNSIGNED))
    return message
