"""Keeps results that cross a slow link from holding up their job (docs/design/pace.md).

A result normally enters the ledger when a second node has it (`copies.py`). While a link is slow:

- The submitter publishes its own results at once, because they already are where they are needed.
- Any other node lists its unsent results in its claim, so that idle nodes can render them again (`stealing/speculation.py`).
  It pauses rendering while its link has enough to send, and drops a waiting result if another node has delivered that unit.
"""

from __future__ import annotations

from mesh.model.ids import JobId
from mesh.sched.ledger.intervals import IntervalSet
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.links import SLOW_SECONDS, CopyKey, Link
from mesh.sched.state.timer import SchedTimer
from mesh.sched.storage.copies import Copies
from mesh.wire.fields import MAX_SECONDS
from mesh.wire.ledger import Upload

_REVIEW_SECONDS = 0.5
_UNITS_AHEAD = 2
"""Rendering pauses while the backlog would outlast this many units. The link then stays busy even if a unit takes longer."""


class SlowUploads:
    def __init__(self, core: Core, copies: Copies) -> None:
        self._core = core
        self._copies = copies
        self._delayed: list[JobId] = []
        """The jobs that had slow uploads at the last review."""

    def update(self, job: Job) -> None:
        """Drop the job's redundant uploads, and review the slow links if their transfers have changed. Call
        this whenever a job has changed."""
        if job.stored.uploads:
            self.drop_redundant(job, job.work.stored if job.complete else job.facts.done)
        if self._copies.take_changed() and (self._delayed or self._slow_links()):
            self.review()
        self._plan_review()

    def drop_redundant(self, job: Job, done: IntervalSet) -> None:
        """Drop the results that wait for a slow link, if their positions are `done` already."""
        if job.stored.uploads and (redundant := done.intersection(job.work.stored)):
            self._copies.drop_unsent(job, redundant)

    def review(self) -> None:
        """Estimate when each unpublished result on a slow link will arrive, and list it in this node's claim.

        The submitter publishes its own results at once instead. A job whose results would wait for too long
        is marked as backlogged, which pauses its rendering here.
        """
        core = self._core
        self._copies.start_copies()
        uploads: dict[JobId, list[Upload]] = {job_id: [] for job_id in self._delayed}
        backlogged = set()
        for link in self._slow_links():
            for key, seconds in self._arrivals(link):
                job = core.jobs[key[0]]
                if job.submitter == core.me:
                    self._copies.publish_now(job, key[1])
                    continue
                for record in self._copies.waiting_for(key):
                    upload = Upload(record.unit, min(seconds, MAX_SECONDS), round(link.rate(core.now)))
                    uploads.setdefault(job.id, []).append(upload)
                    if key in link.parked and seconds > SLOW_SECONDS + _UNITS_AHEAD * record.seconds:
                        backlogged.add(job.id)
        for job in filter(None, map(core.jobs.get, uploads)):
            job.stored.uploads = tuple(uploads[job.id])
            job.stored.is_backlogged = job.id in backlogged
            core.claims_changed(job)
        self._delayed = [job_id for job_id in uploads if uploads[job_id]]
        self._plan_review()

    def _plan_review(self) -> None:
        if self._copies.busy_links():
            self._core.set_timer((SchedTimer.UPLOADS,), self._core.now + _REVIEW_SECONDS)

    def _slow_links(self) -> list[Link]:
        now = self._core.now
        return [link for link in self._copies.busy_links() if link.is_slow(now)]

    def _arrivals(self, link: Link) -> list[tuple[CopyKey, float]]:
        """Return the link's unpublished results, each with the seconds until it has arrived."""
        now = self._core.now
        seconds = link.busy_for(now)
        arrivals = [(key, seconds) for key in link.active if self._copies.waiting_for(key)]
        for key, size in link.parked.items():
            seconds += link.seconds_for(size, now)
            arrivals.append((key, seconds))
        return arrivals
