"""Converts this node's part of a format 1 ledger: what it rendered, what it failed at, and what it holds.

Logs are signed now, and no node can sign for another. So each node starts a new log with its own entries, and the ledger
is complete again once the nodes have exchanged them. In case a node does not return, the holders of its pixels get an
`ImportedRecord`, which lets them publish the result instead.
"""

from __future__ import annotations

from collections.abc import Iterator

from mesh.blocks.errors import BadRecipe, BadTree
from mesh.blocks.records import Key
from mesh.blocks.store import BlockStore
from mesh.migration import format1_job_records as old
from mesh.migration.format1_blocks import convert_payload
from mesh.model.ids import Boot, Digest, JobId, NodeId
from mesh.sched.ledger.audit_votes import AuditVotes
from mesh.sched.ledger.logs import Logs
from mesh.sched.recovery.imports import imported_key
from mesh.sched.sync.recorder import log_key
from mesh.wire.codec import encode_record
from mesh.wire.ledger import AuditFact, Entry, FailureFact, HolderFact, ResultFact, SceneFact
from mesh.wire.records import CopyRecord, ImportedRecord

_INCLUDED = 2
"""The number in an `excluded` edit that pardons a node."""


class LedgerConversion:
    """Converts one job. It stores the converted payloads, and pins what the job needs under its new id."""

    def __init__(self, job: old.Job, new_id: JobId, me: NodeId, store: BlockStore) -> None:
        self._job, self._new_id, self._me, self._store = job, new_id, me, store
        self._payloads: dict[Digest, tuple[Digest, int] | None] = {}
        runs = sorted(job.runs, key=lambda run: (run.author, run.boot, run.first))
        self._entries = [(run.author, entry) for run in runs for entry in run.entries]
        self._verdicts = self._judge()

    def records(self) -> Iterator[tuple[Key, object]]:
        """Raises DiskFault."""
        entries = [*self._scene(), *self._failures()]
        holders = {copy.pixels: copy.holders for copy in self._job.copies}
        rendered: set[Digest] = set()
        for author, result in self._results():
            if not self._is_true(author, result) or (payload := self._payload(result.pixels)) is None:
                continue
            if author == self._me:
                rendered.add(result.pixels)
                entries.append(
                    Entry(result=ResultFact(result.unit, *payload, result.seconds, result.holders))
                )
            else:
                holders.setdefault(result.pixels, (author,))
                imported = ImportedRecord(result.unit, *payload, result.seconds)
                yield imported_key(imported), imported
        for pixels, others in holders.items():
            if pixels not in rendered and (payload := self._payload(pixels)) is not None:
                entries.append(Entry(holder=HolderFact(payload[0], held=True)))
                yield ("copy", payload[0].hex()), CopyRecord(*payload, others)
        yield from self._log(entries)

    def _log(self, entries: list[Entry]) -> Iterator[tuple[Key, object]]:
        """The log is named after a past run of this node. The scheduler signs it when it first sends it."""
        boot = max((run.boot for run in self._job.runs if run.author == self._me), default=Boot(1))
        logs = Logs()
        for entry in entries:
            logs.append((self._me, boot), encode_record(entry))
        return ((log_key(run), run) for run in logs.runs_from((self._me, boot), 1))

    def _scene(self) -> Iterator[Entry]:
        if self._pin_if_present(self._job.record.manifest.scene_root):
            yield Entry(scene=SceneFact(held=True))

    def _failures(self) -> Iterator[Entry]:
        """This node's failures since the last retry. The submitter also keeps its copies of other nodes' logs."""
        epoch = self._job.number("retry")
        for author, entry in self._entries:
            failure = entry.failure
            if failure is None or failure.epoch < epoch:
                continue
            if failure.log is not None:
                self._pin_if_present(failure.log)
            if author == self._me:
                fact = FailureFact(
                    failure.unit, failure.reason, failure.log, failure.retryable, 0, failure.memory
                )
                yield Entry(failure=fact)

    def _results(self) -> Iterator[tuple[NodeId, old.Result]]:
        """Results with their authors. Release b57ee70 checked each author's signature before it stored the entry."""
        yield from ((author, entry.result) for author, entry in self._entries if entry.result is not None)
        if not self._job.number("cancelled"):
            for one in self._job.stored:
                yield self._me, old.Result(one.unit, one.pixels, one.size, one.seconds, (), b"", one.parts)

    def _judge(self) -> AuditVotes:
        audits = [(author, entry.audit) for author, entry in self._entries if entry.audit is not None]
        verdicts = AuditVotes()
        for auditor, audit in (*audits, *((one.auditor, one.fact) for one in self._job.findings)):
            verdicts.learn(auditor, AuditFact(audit.renderer, audit.pixels, audit.unit, audit.equal))
        pardoned = (node for node in verdicts.banned if self._job.number("excluded", node) == _INCLUDED)
        verdicts.pardon(frozenset(pardoned))
        return verdicts

    def _is_true(self, author: NodeId, result: old.Result) -> bool:
        counts = self._verdicts.counts
        return counts(author, result.pixels) and all(counts(part.helper, part.sums) for part in result.parts)

    def _payload(self, pixels: Digest) -> tuple[Digest, int] | None:
        """The root and size of the converted payload, or None if this node does not hold it."""
        if pixels not in self._payloads:
            payload = self._payloads[pixels] = convert_payload(self._store, pixels)
            if payload is not None:
                self._store.pin(self._new_id, payload[0])
        return self._payloads[pixels]

    def _pin_if_present(self, root: Digest) -> bool:
        try:
            present = not self._store.missing(root)
        except (BadRecipe, BadTree):
            return False
        if present:
            self._store.pin(self._new_id, root)
        return present
