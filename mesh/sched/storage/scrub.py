"""Checks that the results that this node should hold are on its disk, and records those that are lost.

After a start, and whenever the disk turns out to be damaged, every copy is fetched. A fetch ends at once if
the data is here, and otherwise gets it from another holder. If that fails, this node records the loss in the
ledger. A result without holders does not count, and is rendered again. `availability.py` handles results
whose holders are all offline.
"""

from __future__ import annotations

from collections import deque

from mesh.model.ids import Digest, JobId
from mesh.sched.notifications import PixelsLost
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.storage.copies import Copies
from mesh.sched.sync.recorder import Recorder
from mesh.wire.effects import Fetch
from mesh.wire.ledger import Entry, HolderFact

_MAX_RUNNING = 8


class Scrub:
    def __init__(self, core: Core, recorder: Recorder, copies: Copies) -> None:
        self._core = core
        self._recorder = recorder
        self._copies = copies
        self._waiting: deque[tuple[JobId, Digest]] = deque()
        self._running: dict[Digest, JobId] = {}
        self._lost: dict[JobId, int] = {}

    def begin(self) -> None:
        """Queue a check of each copy that should be on this disk, unless it is queued already or its job is cancelled."""
        waiting = {*self._waiting, *((job, pixels) for pixels, job in self._running.items())}
        for job in self._core.jobs.values():
            if not job.cancelled:
                fresh = ((job.id, pixels) for pixels in job.stored.copies if self._is_expected(job, pixels))
                self._waiting.extend(key for key in fresh if key not in waiting)
        self._start_checks()

    def _is_expected(self, job: Job, pixels: Digest) -> bool:
        """Return whether the copy needs a check. An evictable copy is checked only to contradict a node that
        has found it missing."""
        return not job.stored.copies[pixels].is_evictable or job.facts.holders.has_lost(self._core.me, pixels)

    def on_blob(self, root: Digest, *, here: bool) -> None:
        """Handle the end of a check: record a lost copy, or correct the ledger if it lists an intact one as lost."""
        job_id = self._running.pop(root, None)
        if job_id is None:
            return
        job = self._core.jobs.get(job_id)
        if job is not None and root in job.stored.copies:
            if not here:
                self._record_loss(job, root)
            else:
                if job.facts.holders.has_lost(self._core.me, root):
                    self._recorder.append(job, Entry(holder=job.facts.holders.statement(self._core.me, root)))
                self._copies.check_other_holder(job, root)
        self._start_checks()

    def _record_loss(self, job: Job, pixels: Digest) -> None:
        """Drop a copy that could not be read or fetched, and record the loss in the ledger."""
        if not job.stored.copies[pixels].is_evictable:
            self._lost[job.id] = self._lost.get(job.id, 0) + 1
        self._copies.on_lost_here(job, pixels)
        if not (pixels in job.stored.copies and job.facts.holders.has_lost(self._core.me, pixels)):
            self._recorder.append(job, Entry(holder=HolderFact(pixels, held=False)))

    def _start_checks(self) -> None:
        """Start queued checks, a few at a time. When all have ended, report how many results each job has lost."""
        core = self._core
        while self._waiting and len(self._running) < _MAX_RUNNING:
            job_id, pixels = self._waiting.popleft()
            job = core.jobs.get(job_id)
            if job is None or pixels not in job.stored.copies or pixels in self._running:
                continue
            self._running[pixels] = job_id
            copy = job.stored.copies[pixels]
            others = () if copy.is_evictable else sorted(node for node in copy.others if node in core.peers)
            core.effects.append(Fetch(pixels, tuple(others)))
        if not self._waiting and not self._running:
            for lost, count in self._lost.items():
                core.notify(PixelsLost(lost, count))
            self._lost.clear()
