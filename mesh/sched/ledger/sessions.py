"""Reads and writes the registers that stop and continue a progressive still.

A *session* lasts from the submission, a rerender or `mesh continue` until the still stops. Each is an epoch of the frame
(`mesh/model/rerenders.py`), so a new session discounts the finished frame. Only a rerender discounts the sums too.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from mesh.lazy.dataclasses import dataclass
from mesh.model.manifest import Manifest
from mesh.model.progressive import MAX_TIME_LIMIT, Progressive, StopReason
from mesh.model.rerenders import Rerender
from mesh.sched.ledger.edits import Edits
from mesh.wire.jobs import EditName


@dataclass(frozen=True, slots=True)
class SamplingSession:
    limits: Progressive
    epoch: int = 0
    sums_epoch: int = 0
    """Sums from earlier epochs do not count."""
    stopped_by: StopReason = StopReason.NONE


def continue_words(time_limit: float, noise_limit: float) -> tuple[str, str]:
    return repr(time_limit), repr(noise_limit)


def limit_words(reason: StopReason, epoch: int) -> tuple[str, str]:
    """The epoch keeps a keeper that has not heard of a new session from stopping it."""
    return reason.value, str(epoch)


def continuations(edits: Edits, manifest: Manifest) -> tuple[Rerender, ...]:
    """Return the latest `mesh continue`, if any, as a request for a new epoch."""
    edit = edits.get(EditName.CONTINUE) if manifest.is_progressive else None
    return () if edit is None else (Rerender(str(manifest.frames[0]), edit.counter),)


def current_session(edits: Edits, frame: int, submitted: Progressive) -> SamplingSession:
    """Derive the still's current session from its edits: the epoch, the limits, and what has stopped it, if anything."""
    epoch = sums_epoch = edits.rerenders().epoch(frame)
    limits, continued = submitted, edits.get(EditName.CONTINUE)
    if continued is not None and continued.counter > epoch:
        epoch, limits = continued.counter, _with_limits(submitted, continued.words)
    stopped_by = StopReason.USER if edits.written_since((EditName.FINISH,), epoch) else StopReason.NONE
    # Any member may write this register, so it can stop a still only at a limit that the user has set.
    reached = edits.get(EditName.LIMIT_REACHED)
    for reason, limit in ((StopReason.TIME, limits.time_limit), (StopReason.NOISE, limits.noise_limit)):
        if limit and reached is not None and reached.words == limit_words(reason, epoch):
            stopped_by = reason
    return SamplingSession(limits, epoch, sums_epoch, stopped_by)


def _with_limits(submitted: Progressive, words: tuple[str, ...]) -> Progressive:
    """Return `submitted` with the time and noise limits of a CONTINUE edit. Invalid words mean no limits."""
    with suppress(ValueError):
        time_limit, noise_limit = map(float, words)
        if 0 <= time_limit <= MAX_TIME_LIMIT and 0 <= noise_limit <= 1:
            return replace(submitted, time_limit=time_limit, noise_limit=noise_limit)
    return replace(submitted, time_limit=0.0, noise_limit=0.0)
