"""Looks whether the pixels that this node is said to hold are on its disk, and says so where they are not.

After a start, and whenever the disk turned out to be damaged, every copy is asked for as if it were to be fetched. What is
here is found at once, what is not comes from another holder, and where nobody has it this node writes into the ledger that
it has lost it. A result that nobody holds any more does not count, and is rendered again. For results whose holders are all
away see `availability.py`.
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

_AT_ONCE = 8


class Scrub:
    def __init__(self, core: Core, recorder: Recorder, copies: Copies) -> None:
        self._core = core
        self._recorder = recorder
        self._copies = copies
        self._waiting: deque[tuple[JobId, Digest]] = deque()
        self._asked: dict[Digest, JobId] = {}
        self._lost: dict[JobId, int] = {}

    def begin(self) -> None:
        """Looks at everything; what is waiting to be looked at already stays."""
        waiting = {*self._waiting, *((job, pixels) for pixels, job in self._asked.items())}
        for job in self._core.jobs.values():
            if not job.cancelled:
                fresh = ((job.id, pixels) for pixels in job.stored.copies if self._is_expected(job, pixels))
                self._waiting.extend(one for one in fresh if one not in waiting)
        self._pump()

    def _is_expected(self, job: Job, pixels: Digest) -> bool:
        """An evictable copy is checked only to contradict a node that has found it missing."""
        return not job.stored.copies[pixels].is_evictable or job.facts.holders.has_lost(self._core.me, pixels)

    def on_blob(self, root: Digest, *, here: bool) -> None:
        job_id = self._asked.pop(root, None)
        if job_id is None:
            return
        job = self._core.jobs.get(job_id)
        if job is not None and root in job.stored.copies:
            if not here:
                self._lose(job, root)
            else:
                if job.facts.holders.has_lost(self._core.me, root):
                    self._recorder.append(job, Entry(holder=job.facts.holders.statement(self._core.me, root)))
                self._copies.confirm(job, root)
        self._pump()

    def _lose(self, job: Job, pixels: Digest) -> None:
        if not job.stored.copies[pixels].is_evictable:
            self._lost[job.id] = self._lost.get(job.id, 0) + 1
        self._copies.lost(job, pixels)
        if not (pixels in job.stored.copies and job.facts.holders.has_lost(self._core.me, pixels)):
            self._recorder.append(job, Entry(holder=HolderFact(pixels, held=False)))

    def _pump(self) -> None:
        core = self._core
        while self._waiting and len(self._asked) < _AT_ONCE:
            job_id, pixels = self._waiting.popleft()
            job = core.jobs.get(job_id)
            if job is None or pixels not in job.stored.copies or pixels in self._asked:
                continue
            self._asked[pixels] = job_id
            copy = job.stored.copies[pixels]
            others = () if copy.is_evictable else sorted(node for node in copy.others if node in core.peers)
            core.out.append(Fetch(pixels, tuple(others)))
        if not self._waiting and not self._asked:
            for lost, count in self._lost.items():
                core.notify(PixelsLost(lost, count))
            self._lost.clear()
