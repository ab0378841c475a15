"""What a node of 0.1.0 may be sent.

That release drops unknown fields, which breaks signatures, and closes the connection at an unknown enum value. So it is
told nothing about jobs that need a feature, and only the edits and convictions that it could have written itself.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from mesh.model.extensible import features_of
from mesh.model.ids import JobId
from mesh.sched.state.job import Job
from mesh.wire.base import Message
from mesh.wire.jobs import JobEdits, JobOffer
from mesh.wire.trust import Convictions


def without_extensions(message: Message, jobs: Mapping[JobId, Job]) -> Message | None:
    """The part of `message` that 0.1.0 can read, or None if there is none."""
    match message:
        case JobOffer() | JobEdits():
            if message.job in jobs and jobs[message.job].features:
                return None
            return replace(message, edits=tuple(edit for edit in message.edits if not features_of(edit)))
        case Convictions():
            readable = tuple(one for one in message.convictions if not features_of(one))
            return Convictions(readable)
        case _:
            return message
