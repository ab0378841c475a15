"""Completes the import of jobs that `mesh.migration` converted from data format 1.

A converted job and its edits are `UNSIGNED`. Each node trusts its own converted copy, which was verified when it first
arrived, but never sends it (`Core.send`). Nothing that arrives from the network is exempt from today's checks.

- The submitter signs the job again, and the other nodes take that signature over. From then on it is an ordinary job.
- The author of an edit signs it again. The submitter also signs the edits of others, in case they do not return.
- Results are in the logs of the nodes that rendered them. If one is still missing from the ledger after a while, a node
  that holds its pixels publishes it under its own name.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from mesh.model.ids import JobId
from mesh.sched.events import RestoredRecord
from mesh.sched.rights import Rights
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.sync.dissemination import Dissemination
from mesh.sched.sync.recorder import Recorder
from mesh.sched.sync.replication import Replication
from mesh.wire.jobs import UNSIGNED, Edit
from mesh.wire.ledger import Entry, ResultFact
from mesh.wire.records import ImportedRecord

COUNTER_STEP = 3
"""The distance between the counters of converted edits. The submitter's signed version adds 1, and the author's adds 2."""


def imported_key(record: ImportedRecord) -> tuple[str, ...]:
    return "imported", f"{record.unit.frame}-{record.unit.start}-{record.unit.stop}", record.pixels.hex()


class Imports:
    def __init__(
        self,
        core: Core,
        recorder: Recorder,
        dissemination: Dissemination,
        replication: Replication,
        rights: Rights,
    ) -> None:
        self._core = core
        self._recorder = recorder
        self._dissemination = dissemination
        self._replication = replication
        self._rights = rights
        self._open: dict[JobId, list[ImportedRecord]] = {}
        """The jobs whose import is incomplete, with the results that this node may have to publish."""

    @property
    def records(self) -> Iterator[RestoredRecord]:
        """The records that are still on disk."""
        return (
            RestoredRecord(job, imported_key(record), record)
            for job, held in self._open.items()
            for record in held
        )

    def restore(self, job: Job, records: list[object]) -> None:
        """Notes a job from the disk if its import is incomplete."""
        held = [record for record in records if isinstance(record, ImportedRecord)]
        if held or _has_unsigned(job):
            self._open[job.id] = held
            self._sign_edits(job)

    def review(self) -> None:
        """Advance every incomplete import, and forget those that are complete. This runs every few seconds.

        For the first seconds after a start, the node mainly gathers what others know. After that it signs its
        own jobs and publishes the results that the ledger lacks.
        """
        core = self._core
        settled = core.now >= core.woke_at + core.config.recopy_seconds
        for job_id, held in list(self._open.items()):
            job = core.jobs.get(job_id)
            if job is not None:
                self._sign_edits(job)
                if settled:
                    self._sign_job(job)
                    self._publish_missing(job, held)
                elif held:
                    self._replication.watch(job)  # only keepers and watchers learn what the ledger has
                self._ask_for_signature(job)
            if job is None or not (held or _has_unsigned(job)):
                del self._open[job_id]

    def _sign_job(self, job: Job) -> None:
        """Sign a converted job that this node submitted.

        The caller waits until the node has settled, because the signature includes its warrant. A member
        renews its warrant when it first meets an upgraded admin, and nodes of 0.1.0 accept only the renewed
        one.
        """
        if job.signature == UNSIGNED and job.submitter == self._core.me:
            record = replace(job.record(), signature=self._rights.sign_job(job.id, job.policy))
            if self._rights.may_submit(job.id, record):
                self._recorder.accept_signed(job, record)

    def _sign_edits(self, job: Job) -> None:
        """Sign the converted edits that this node may sign. An edit stays unsigned if its author has lost the
        right to make it."""
        signed = [self._rights.sign_edit(job.id, edit) for edit in self._edits_to_sign(job)]
        self._recorder.merge_edits(job, signed, partial(self._rights.may_edit, job.id, job.submitter))

    def _edits_to_sign(self, job: Job) -> Iterator[Edit]:
        me = self._core.me
        for edit in job.edits.all():
            if edit.proof == UNSIGNED and me in (edit.author, job.submitter):
                yield replace(edit, author=me, counter=edit.counter + (2 if edit.author == me else 1))

    def _ask_for_signature(self, job: Job) -> None:
        """Ask the submitter for the signed job. If it is offline, ask a random peer, which may have received it."""
        core = self._core
        if job.signature == UNSIGNED and job.submitter != core.me:
            for node in [job.submitter] if job.submitter in core.peers else core.peers.sample(core.rng, 1):
                self._dissemination.ask_for(node, job.id)

    def _publish_missing(self, job: Job, held: list[ImportedRecord]) -> None:
        """Publish the imported results that this node holds and the ledger lacks, and delete all records in `held`."""
        core = self._core
        while held:
            record = held.pop(0)
            missing = job.layout.has(record.unit) and not job.facts.done.covers(*job.layout.span(record.unit))
            if missing and record.pixels in job.stored.copies:
                self._recorder.append(
                    job, Entry(result=ResultFact(record.unit, record.pixels, record.size, record.seconds))
                )
            core.persist(job.id, imported_key(record), None)


def _has_unsigned(job: Job) -> bool:
    return job.signature == UNSIGNED or any(edit.proof == UNSIGNED for edit in job.edits.all())
