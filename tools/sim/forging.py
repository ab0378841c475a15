"""A member that forges ledger entries in the names of other nodes.

It receives their entries like any keeper and broadcasts forged variants at once, so a forgery may
arrive before the original. Its own entries are honest, so any failure is due to the forgeries.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import replace

from mesh.model.ids import Boot, JobId, NodeId
from mesh.model.units import Unit
from mesh.node.machines.core import NodeCore
from mesh.sched.ledger.logs import decode_entry, digests_of, last_digest
from mesh.sched.rights import Rights
from mesh.wire.codec import encode_record
from mesh.wire.effects import Effect, MessageReceived, Send
from mesh.wire.ledger import Entry, FailureFact, HolderFact, LedgerDelta, LogHead, LogRun
from tools.sim.disks import Disk
from tools.sim.whole import WholeNode

_REMEMBERED = 200


class ForgingNode(WholeNode):
    def __init__(
        self, core: NodeCore, disk: Disk, me: NodeId, others: list[NodeId], rights: Rights, rng: random.Random
    ) -> None:
        super().__init__(core, disk)
        self._me = me
        self._others = others
        self._rights = rights
        self._rng = rng
        self._received: list[tuple[JobId, LogRun]] = []
        self._forgeries: tuple[Callable[[JobId, LogRun], tuple[JobId, LogRun]], ...] = (
            self._add,
            self._change,
            self._cut,
            self._reorder,
            self._of_another_boot,
            self._of_another_job,
            self._signed_here,
            self._replay,
        )

    def handle(self, event: object, now: float) -> list[Effect]:
        effects = super().handle(event, now)
        if isinstance(event, MessageReceived) and isinstance(event.message, LedgerDelta):
            for run in event.message.runs:
                if run.author != self._me:
                    effects = [*self._spread(event.message.job, run), *effects]
        return effects

    def _spread(self, job: JobId, run: LogRun) -> list[Effect]:
        """Forge a variant of `run`, and send it to all other nodes except its author."""
        self._received = [*self._received[-_REMEMBERED:], (job, run)]
        forged_job, forged = self._rng.choice(self._forgeries)(job, run)
        return [
            Send(node, LedgerDelta(forged_job, (forged,), ())) for node in self._others if node != run.author
        ]

    def _lie(self, run: LogRun) -> bytes:
        """Return a false entry, which states that a frame has failed or that a result is gone."""
        result = decode_entry(self._rng.choice(run.entries)).result
        if result is not None and self._rng.random() < 0.5:
            return encode_record(Entry(holder=HolderFact(result.pixels, held=False)))
        unit = Unit(self._rng.randint(1, 20), 0, 1)
        return encode_record(Entry(failure=FailureFact(unit, "a lie", None, retryable=False, epoch=0)))

    def _add(self, job: JobId, run: LogRun) -> tuple[JobId, LogRun]:
        return job, replace(run, entries=(*run.entries, self._lie(run)))

    def _change(self, job: JobId, run: LogRun) -> tuple[JobId, LogRun]:
        return job, replace(run, entries=(*run.entries[:-1], self._lie(run)))

    def _cut(self, job: JobId, run: LogRun) -> tuple[JobId, LogRun]:
        return job, replace(run, entries=run.entries[:-1])

    def _reorder(self, job: JobId, run: LogRun) -> tuple[JobId, LogRun]:
        return job, replace(run, entries=run.entries[::-1])

    def _of_another_boot(self, job: JobId, run: LogRun) -> tuple[JobId, LogRun]:
        return job, replace(run, boot=Boot(run.boot + 1))

    def _of_another_job(self, _job: JobId, run: LogRun) -> tuple[JobId, LogRun]:
        return self._rng.choice(self._received)[0], run

    def _signed_here(self, job: JobId, run: LogRun) -> tuple[JobId, LogRun]:
        """Return the best possible forgery: a log that is valid except for who signed it."""
        _, lying = self._add(job, run)
        head = LogHead(job, run.boot, run.first - 1 + len(lying.entries), last_digest(digests_of(lying)))
        return job, replace(lying, proof=self._rights.sign_log(head))

    def _replay(self, _job: JobId, _run: LogRun) -> tuple[JobId, LogRun]:
        return self._rng.choice(self._received)
